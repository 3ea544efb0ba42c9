#include "runtime/server/audit_reader.hpp"

#include "actors/audit/reading.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace {

constexpr std::size_t questions_waiting_max = 16;
/// After this time, a reader stops waiting for a slow disk and gets the records that are written.
constexpr std::chrono::milliseconds pending_records_timeout{500};

} // namespace

audit_reader::audit_reader(std::filesystem::path directory,
                           std::shared_ptr<const audit::audit_gauges> gauges,
                           std::shared_ptr<audit::inbox> pending)
    : directory_(std::move(directory)), gauges_(std::move(gauges)), pending_(std::move(pending)),
      worker_(1, questions_waiting_max, "the audit log") {}

gateway::audit_source audit_reader::source() {
  gateway::audit_source out;
  out.records = [this](audit::record_query query, std::function<void(result<std::string>)> done) {
    const auto deadline = std::chrono::steady_clock::now() + pending_records_timeout;
    worker_.answer(std::move(done),
                   [this, deadline, query = std::move(query)]() -> result<std::string> {
                     // Callers expect to see the change that they have just made. Only the first
                     // page waits for its record, so that a busy log does not slow down a long
                     // export.
                     if (query.after == 0)
                       pending_->await_flush(deadline);
                     CUSTOS_TRY(const auto page,
                                audit::read_page(directory_, query, gauges_->sequence.load()));
                     return audit::document_of(page);
                   });
  };
  out.state = [this](std::function<void(result<std::string>)> done) {
    worker_.answer(std::move(done), [this]() -> result<std::string> {
      CUSTOS_TRY(const auto newest, audit::newest_checkpoint(directory_));
      return boost::json::serialize(
          boost::json::object{{"sequence", gauges_->sequence.load()}, {"checkpoint", newest}});
    });
  };
  return out;
}

} // namespace custos::runtime
