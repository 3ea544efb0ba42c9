#include "runtime/host/refusal_log.hpp"

#include "runtime/program/log.hpp"

namespace custos::runtime {

void refusal_log::note(const std::string& remote, const std::string& path, const std::string& why) {
  audit_record line;
  line.actor = audit::nobody;
  line.remote = remote;
  line.action = event_;
  line.object = path;
  line.detail = why;
  const std::lock_guard guard(mutex_);
  const bool is_first = tally_.empty();
  if (const auto shown = tally_.note(std::move(line), now_(), true))
    write(*shown);
  if (is_first)
    await_end_of_interval();
}

void refusal_log::write(const audit_record& line) const {
  log_warning(event_, {{"remote", line.remote}, {"path", line.object}, {"detail", line.detail}});
}

void refusal_log::tell() {
  const std::lock_guard guard(mutex_);
  for (const auto& line : tally_.tell(now_()))
    write(line);
  if (!tally_.empty())
    await_end_of_interval();
}

void refusal_log::await_end_of_interval() {
  interval_ = pool_.after(std::chrono::seconds(audit::stranger_interval_s), [this] { tell(); });
}

} // namespace custos::runtime
