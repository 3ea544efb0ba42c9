#include "runtime/coordinator/group/standby.hpp"

#include "adapters/crypto/undated.hpp"
#include "runtime/coordinator/group/standby_scrapers.hpp"
#include "runtime/program/log.hpp"
#include "runtime/server/ops_server.hpp"

namespace custos::runtime {

void add_own_certificates(std::vector<metric_sample>& out, const crypto::certificate& server,
                          const crypto::certificate& client) {
  add_certificate_end(out, "coordinator", server.common_name(), crypto::expiry_of(server));
  add_certificate_end(out, "coordinator-client", client.common_name(), client.not_after());
}

void add_group_metrics(std::vector<metric_sample>& out, const coordinator::group_status& group,
                       bool is_active) {
  const auto silent =
      std::ranges::count(group.coordinators, false, &coordinator::group_coordinator::answers);
  add_sample(out, "custos_coordinator_active", "1 on the active coordinator, 0 on a standby", false,
             is_active ? 1 : 0);
  add_sample(out, "custos_coordinators_silent", "Other coordinators that do not answer this one",
             false, silent);
  add_sample(out, "custos_coordinator_etcd_failing",
             "1 if the coordinators' log is in etcd, which fails or is refused", false,
             group.problem.empty() ? 0 : 1);
}

result<std::unique_ptr<standby>> standby::start(const coordinator_options& options,
                                                const coordinator_identities& identities,
                                                const coordinator::coordinator_group& group,
                                                const group_runner& runner) {
  std::unique_ptr<standby> out(new standby);
  CUSTOS_TRY(auto proxies, http::trusted_proxies::read(options.trusted_proxies));
  CUSTOS_TRY(out->forwarder_,
             forwarder::listen(out->pool_, parse_listen(options.listen).value_or(host_port()),
                               std::move(proxies)));
  const auto backed_up = std::make_shared<const last_backup>(options.data_dir);
  out->measured_.add([&group, backed_up, server = identities.server_certificate,
                      client = identities.client_certificate](std::vector<metric_sample>& samples) {
    add_own_certificates(samples, server, client);
    add_last_backup(samples, "coordinator", *backed_up);
    add_group_metrics(samples, group.status(), false);
  });
  const auto ready = [self = out.get(), name = options.name, &group] {
    readiness state{self->has_active_, {{"name", name}, {"role", "standby"}}};
    if (auto problem = group.status().problem; !problem.empty())
      state.details.emplace_back("etcd", std::move(problem));
    return state;
  };
  CUSTOS_TRY(auto check_client, check_for_standby(out->pool_, runner, identities));
  CUSTOS_TRY(out->ops_, start_ops_server(out->pool_, options.common, identities.own, out->measured_,
                                         ready, std::move(check_client),
                                         identities.towards_members.certificate_chain_pem));
  log_info("coordinator.standby");
  return out;
}

standby::~standby() {
  if (ops_)
    ops_->drain(std::chrono::milliseconds(100));
  pool_.stop();
  forwarder_.reset();
  ops_.reset();
  pool_.clear();
}

void standby::follow(const std::string& active_url, crypto::secret_ptr note_key) {
  forwarder_->use_notes(std::move(note_key));
  if (std::exchange(active_url_, active_url) == active_url)
    return;
  forwarder_->forward_to(active_url);
  has_active_ = !active_url.empty();
  if (active_url.empty())
    log_warning("coordinator.none_active");
  else
    log_info("coordinator.forwarding", {{"to", active_url}});
}

} // namespace custos::runtime
