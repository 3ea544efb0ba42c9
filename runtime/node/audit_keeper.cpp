#include "runtime/node/audit_keeper.hpp"

namespace custos::runtime {

gateway::audit_copy_ports audit_keeper::ports() {
  using answer = gateway::callback<std::string>;
  gateway::audit_copy_ports out;
  out.list = [this](const std::string& log, answer done) {
    (log.empty() ? reader_ : writer_).answer(std::move(done), [this, log]() -> result<std::string> {
      CUSTOS_TRY(auto copies, store_.list(log));
      return audit::document_of(audit::copy_list{node_, std::move(copies)});
    });
  };
  out.append = [this](const std::string& log, std::uint32_t copy, bool continues,
                      crypto::wiped_text lines, answer done) {
    writer_.answer(std::move(done),
                   [this, log, copy, continues, lines = std::move(lines)]() -> result<std::string> {
                     CUSTOS_TRY(const auto stored, store_.append(log, copy, lines, continues));
                     return audit::document_of(audit::copy_list{node_, {stored}});
                   });
  };
  out.records = [this](const std::string& log, std::uint32_t copy, const audit::record_query& query,
                       answer done) {
    reader_.answer(std::move(done), [this, log, copy, query]() -> result<std::string> {
      CUSTOS_TRY(const auto page, store_.read(log, copy, query));
      return audit::document_of(page);
    });
  };
  return out;
}

void audit_keeper::stop() {
  for (auto* const one : {&writer_, &reader_}) {
    one->stop();
    one->clear();
  }
}

} // namespace custos::runtime
