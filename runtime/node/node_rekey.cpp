// A node's part in replacing the cluster's own keys (docs/decisions/0053).

#include "cluster/config/common_version.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "cluster/rekey/rekey_record.hpp"
#include "runtime/node/node_cluster.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

async<> node_cluster::begin_rekey(const protocol::rekey_order& order) {
  CUSTOS_CO_TRY(const auto before, co_await status());
  // The key of the log is derived from the cluster's keys, so it can change only between eras.
  if (before.log_era % 2 == 1)
    co_return make_error(errc::invalid_argument,
                         "the log is in etcd. Use `custos cluster rekey`, which moves it");
  {
    const std::lock_guard guard(mutex_);
    for (const auto& m : members_)
      if (m.info.certificates.size() != 1)
        co_return make_error(errc::unavailable,
                             m.info.name + " has not given up its former key yet. Try again");
  }
  auto config = deps_.config->load();
  CUSTOS_CO_TRY(const auto current, cluster::keys_to_pass_on(*deps_.store));
  const auto make = [&] {
    return cluster::make_rekey_record(current, *deps_.store->seals(), *config, order, deps_.now());
  };
  CUSTOS_CO_TRY(auto record, make());
  CUSTOS_CO_CHECK(cluster::check_common_version(record, config->version.number));
  while (config->token_keys.size() != 0) {
    const auto erase = cluster::erase_token_key_command(config->token_keys.begin()->first);
    CUSTOS_CO_TRY(const auto erased, co_await call<config_applied>(erase));
    const await_configuration seen{.revision = erased.revision};
    CUSTOS_CO_CHECK(co_await call<config_status>(seen));
    config = deps_.config->load();
    CUSTOS_CO_TRY(record, make());
  }
  const auto command = cluster::rekey_command(record, *config);
  CUSTOS_CO_CHECK(co_await call<config_applied>(command));
  co_return result<void>();
}

async<> node_cluster::finish_rekey() {
  const auto config = deps_.config->load();
  CUSTOS_CO_TRY(const auto record, cluster::finished_rekey_record(*config));
  const auto command = cluster::rekey_command(record, *config);
  CUSTOS_CO_CHECK(co_await call<config_applied>(command));
  co_return result<void>();
}

void node_cluster::follow_rekey(const config_snapshot& state) {
  auto next = cluster::newer_keys(*deps_.store->keys(), *deps_.store->seals(), state);
  if (!next)
    log_error("cluster.rekey", {{"detail", next.failure().message}});
  else if (*next)
    deps_.keys_changed(**std::move(next));
}

} // namespace custos::runtime
