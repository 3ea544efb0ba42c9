#pragma once
// Log lines of callers who are refused, and who may be anybody: a few of each address as they are,
// the rest counted and told together after a minute. Thread-safe.

#include "actors/audit/strangers.hpp"
#include "adapters/http/http.hpp"
#include "messages/clock.hpp"

#include <memory>
#include <mutex>
#include <string>

namespace custos::runtime {

class refusal_log {
public:
  /// `event` is the name of the lines. The pool is stopped before this is destroyed.
  refusal_log(std::string event, http::io_pool& pool, clock_source now)
      : event_(std::move(event)), pool_(pool), now_(std::move(now)) {}

  /// `remote` as "address:port".
  void note(const std::string& remote, const std::string& path, const std::string& why);

private:
  void write(const audit_record& line) const;
  void tell();
  void await_end_of_interval();

  const std::string event_;
  http::io_pool& pool_;
  const clock_source now_;
  std::mutex mutex_; ///< guards what follows
  audit::stranger_tally tally_;
  std::shared_ptr<void> interval_;
};

} // namespace custos::runtime
