#include "cli/disaster/restore_plan.hpp"

#include "actors/coordinator/servers/site_history.hpp"
#include "cli/commands.hpp"
#include "cli/disaster/later_records.hpp"
#include "cli/disaster/restored_keys.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/store/bootstrap.hpp"
#include "runtime/program/machine_name.hpp"
#include "runtime/program/program.hpp"

#include <sstream>

namespace custos::cli {

namespace {

result<void> open_site_backup(const site_restore_arguments& a, restore_plan& out) {
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  CUSTOS_TRY(auto chosen, choose_backup(a.backup, with, a.coordinator_backup.empty()));
  if (a.coordinator_backup.empty() && !chosen.coordinator)
    return field_error(errc::invalid_argument, "--coordinator-backup",
                       "the coordinator's backup is not beside " + chosen.name +
                           ". Name it here, or give `none`, after which all hosts must join again");
  if (chosen.coordinator) {
    out.coordinator = *std::move(chosen.coordinator);
  } else if (a.coordinator_backup != cleared) {
    CUSTOS_TRY(auto named, open_coordinator_backup(a.coordinator_backup, with));
    out.coordinator = std::move(named.content);
    chosen.coordinator_created = named.created;
  }
  warn_of_older_half(chosen.about.created, chosen.coordinator_created);
  out.accounts_created = chosen.coordinator_created.empty()
                             ? chosen.about.created
                             : std::min(chosen.about.created, chosen.coordinator_created);
  out.backup_name = chosen.name;
  out.backups_found = chosen.found;
  out.about = chosen.about;
  out.cluster = std::move(chosen.cluster);
  out.earlier_eras = std::move(chosen.eras);
  for (const auto& entries : chosen.other_inventories) {
    CUSTOS_TRY(const auto urls, node_urls_in(entries));
    std::ranges::copy(urls, std::back_inserter(out.earlier_urls));
  }
  return {};
}

/// Gives the copy a CA, a name and identities of its own, so that nothing of the real site trusts
/// it.
result<void> make_trial(restore_plan& plan) {
  CUSTOS_CHECK(make_trial_cluster(plan.cluster));
  std::erase_if(plan.coordinator.entries,
                [](const auto& one) { return one.key == coordinator::latest_rekey_key; });
  plan.coordinator = {std::move(plan.coordinator.entries), {}, {}};
  plan.earlier_eras.clear();
  return {};
}

/// The backup has these keys, although it cannot have its own confirmation.
result<void> confirm_restored_keys(cluster::config_state& state) {
  const auto config = state.snapshot();
  for (const auto& [name, stored] : config->key_providers) {
    auto provider = stored;
    auto& keys = provider.primary_keys;
    if (std::ranges::all_of(keys, &native_key::backed_up))
      continue;
    if (const auto newest = std::ranges::max_element(keys, {}, &native_key::created);
        !newest->backed_up)
      provider.primary_key_id = newest->id;
    for (auto& key : keys)
      key.backed_up = true;
    CUSTOS_CHECK(put_offline(state, name, provider));
  }
  return {};
}

} // namespace

result<restore_plan> plan_restore(const site_restore_arguments& a) {
  const auto now = runtime::system_clock_source()();
  const auto address = a.server.own_address();
  restore_plan out;
  CUSTOS_CHECK(open_site_backup(a, out));
  auto& state = out.cluster.state;
  if (state.version() < cluster::cluster_version_newest)
    CUSTOS_CHECK(apply_offline(state, cluster::raise_to(cluster::cluster_version_newest)));
  const auto site_keys = out.cluster.keys;
  if (a.purpose.is_trial)
    CUSTOS_CHECK(make_trial(out));
  const auto backed_up = state.snapshot();
  CUSTOS_TRY(const auto accounts, accounts_in(out.coordinator.entries, out.accounts_created));
  CUSTOS_TRY(const auto changes, read_later_changes(a.audit, out.about, *backed_up, accounts));
  CUSTOS_TRY(out.later,
             repeat_restrictions(state, changes, out.about.created, out.accounts_created));
  if (out.accounts_created < out.about.created)
    repeat_removals_for_coordinator(*backed_up, out.accounts_created, out.later);
  CUSTOS_CHECK(apply_offline(
      state, cluster::principal_command(coordinator_principal, role::administrator, "restore")));
  CUSTOS_TRY(out.ended, end_keys_of_lost_servers(out.cluster, out.later));
  CUSTOS_CHECK(confirm_restored_keys(state));
  out.node.name = runtime::machine_name();
  CUSTOS_TRY(out.inventory, adapt_inventory(out.coordinator.entries, site_keys,
                                            {out.node.name, first_node_url(address),
                                             out.cluster.keys.ca_certificate.pem()},
                                            out.later, now));
  global_options login;
  apply_stored_context(login);
  std::set<std::string> urls(out.earlier_urls.begin(), out.earlier_urls.end());
  urls.insert(out.inventory.old_urls.begin(), out.inventory.old_urls.end());
  std::istringstream known(login.nodes);
  for (std::string url; std::getline(known, url, ',');)
    urls.insert(url);
  out.earlier_urls.assign(urls.begin(), urls.end());
  auto& old = out.inventory.old_names;
  std::set<std::string> names(old.begin(), old.end());
  names.insert(a.old_names.begin(), a.old_names.end());
  names.erase(address);
  names.erase("127.0.0.1");
  old.assign(names.begin(), names.end());
  std::vector<std::string> all{address, "127.0.0.1"};
  all.insert(all.end(), old.begin(), old.end());
  runtime::sort_addresses(all, out.node.dns_names, out.node.ip_addresses);
  out.node.cluster_address = a.server.link_address();
  CUSTOS_CHECK(cluster::check_node_request(out.node));
  return out;
}

} // namespace custos::cli
