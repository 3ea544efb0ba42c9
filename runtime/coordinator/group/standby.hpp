#pragma once
// A coordinator while another one is active: it forwards connections, and serves its own metrics.

#include "runtime/coordinator/coordinator_process.hpp"
#include "runtime/coordinator/group/forwarder.hpp"
#include "runtime/coordinator/group/group_runner.hpp"
#include "runtime/server/metrics.hpp"

namespace custos::runtime {

void add_group_metrics(std::vector<metric_sample>& out, const coordinator::group_status& group,
                       bool is_active);

class standby {
public:
  /// `group` and `runner` must outlive the standby. Errors name the option.
  static result<std::unique_ptr<standby>> start(const coordinator_options& options,
                                                const coordinator_identities& identities,
                                                const coordinator::coordinator_group& group,
                                                const group_runner& runner);
  ~standby();

  /// The URL is empty while no coordinator is active. One thread at a time may call this.
  /// `note_key` is null unless the active coordinator accepts forwarding notes.
  void follow(const std::string& active_url, crypto::secret_ptr note_key);

private:
  standby() = default;

  http::io_pool pool_{1};
  std::unique_ptr<forwarder> forwarder_;
  metrics measured_;
  std::unique_ptr<http::server> ops_;
  std::string active_url_;
  std::atomic<bool> has_active_ = false;
};

/// Adds the expiry dates of a coordinator's certificates to its metrics.
void add_own_certificates(std::vector<metric_sample>& out, const crypto::certificate& server,
                          const crypto::certificate& client);

} // namespace custos::runtime
