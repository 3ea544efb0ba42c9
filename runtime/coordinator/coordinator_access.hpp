#pragma once
// Who may call a coordinator, put together: its users, their sessions, and the issuers of tokens,
// whose keys are read again from time to time. Checks of passwords have threads of their own.

#include "actors/coordinator/people/callers.hpp"
#include "adapters/http/http.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "adapters/worker/worker.hpp"
#include "messages/clock.hpp"
#include "runtime/coordinator/provider_client.hpp"

#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace custos::runtime {

struct access_options {
  std::vector<std::string>
      issuer_files; ///< one document each (actors/coordinator/people/token_issuers)
  coordinator::session_limits sessions;
  coordinator::administrators::roles_by_name certified; ///< by common name of their certificates
  coordinator::factor_seals seals;
};

class coordinator_access {
public:
  /// Errors name the file of an issuer that cannot be used. `pool` is for calls to issuers.
  static result<std::unique_ptr<coordinator_access>> open(const access_options& options,
                                                          std::shared_ptr<rocksdb::kv_store> store,
                                                          http::io_pool& pool, clock_source now);
  ~coordinator_access();
  coordinator_access(const coordinator_access&) = delete;
  coordinator_access& operator=(const coordinator_access&) = delete;

  [[nodiscard]] coordinator::access_control control();
  /// Idempotent. Before the pool stops.
  void stop();

private:
  /// Where the keys of one issuer come from.
  struct source {
    std::shared_ptr<http::client> client; ///< of those with a URL
    std::shared_ptr<void> timer;          ///< of the next time; guarded by timer_mutex_
  };

  coordinator_access(http::io_pool& pool, clock_source now);
  result<void> read_issuers(const std::vector<std::string>& files);
  result<void> prepare_source(std::size_t which);
  void read_again(std::size_t which);
  void read_keys(std::size_t which);
  void have_read(std::size_t which, result<coordinator::token_keys> keys);

  http::io_pool& calls_;
  clock_source now_;
  worker slow_;
  provider_client provider_;
  std::shared_ptr<coordinator::administrators> certified_;
  std::shared_ptr<coordinator::accounts> users_;
  std::shared_ptr<coordinator::session_table> sessions_;
  std::shared_ptr<coordinator::token_issuers> issuers_;
  std::vector<source> sources_; ///< as issuers_->all()
  std::mutex timer_mutex_;
  bool stopped_ = false; ///< guarded by timer_mutex_
};

} // namespace custos::runtime
