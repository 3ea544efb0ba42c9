#include "runtime/coordinator/group/standby.hpp"

#include "actors/coordinator/people/administrators.hpp"
#include "actors/coordinator/people/key_lists.hpp"
#include "actors/gateway/serving/call_record.hpp"
#include "adapters/crypto/undated.hpp"
#include "runtime/program/log.hpp"
#include "runtime/server/ops_server.hpp"

namespace custos::runtime {

namespace {

/// Fails for a certificate of the site that the active coordinator would refuse for its metrics.
result<void> check_scraper(const group_runner& runner,
                           const std::vector<crypto::certificate>& anchors,
                           const crypto::certificate& peer) {
  const auto now = system_clock_source()();
  const auto name = peer.common_name();
  if (gateway::proved_name(peer, anchors, now) != name)
    return {};
  const auto part = rocksdb::make_memory_store();
  for (const auto* const prefix : {"administrator/", "withdrawal/"})
    CUSTOS_CHECK(runner.copy_entries("db", prefix + name, *part));
  CUSTOS_CHECK(runner.copy_entries("tasks", coordinator::key_list_prefix, *part));
  CUSTOS_TRY(const auto people, coordinator::administrators::open(part, {}));
  CUSTOS_CHECK(people->check_not_ended(peer));
  CUSTOS_TRY(const auto lists, coordinator::key_lists::open(part));
  return lists->check(peer, now);
}

} // namespace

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
  const auto check_client = [&runner, anchors = identities.anchors](const auto& peer) {
    return check_scraper(runner, anchors, peer);
  };
  CUSTOS_TRY(out->ops_, start_ops_server(out->pool_, options.common, identities.own, out->measured_,
                                         ready, check_client));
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
