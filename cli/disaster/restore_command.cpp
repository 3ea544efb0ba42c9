// custos restore: turns a new machine into the first server of a site from a backup.

#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/commands.hpp"
#include "cli/disaster/chosen_backup.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/later_changes.hpp"
#include "cli/disaster/later_records.hpp"
#include "cli/disaster/restored_inventory.hpp"
#include "cli/disaster/restored_keys.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"
#include "cluster/backup/restore.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/last_backup.hpp"
#include "runtime/program/machine_name.hpp"

namespace custos::cli {

namespace {

/// This names the backup that the machine's data came from, so that a restore can be repeated.
const std::string restored_from_file = runtime::machine_path("/etc/custos/restored-from");

struct site_restore_arguments {
  std::string backup;
  std::string coordinator_backup;
  opener_arguments with;
  std::vector<std::string> audit;
  std::vector<std::string> old_names;
  server_arguments server;
};

/// Everything that is to be written, which has been read and checked.
struct restore_plan {
  backup::description about;
  backup::cluster_content cluster;
  backup::coordinator_content coordinator;
  repeated_changes later;
  restored_inventory inventory;
  cluster::node_request node;
  std::vector<std::string> remaining_logins; ///< A warning about each that a lost server had.
};

result<void> open_site_backup(const site_restore_arguments& a, restore_plan& out) {
  CUSTOS_TRY(auto chosen, choose_backup(a.backup));
  if (!a.coordinator_backup.empty())
    chosen.coordinator = a.coordinator_backup;
  if (chosen.coordinator.empty())
    return field_error(errc::invalid_argument, "--coordinator-backup",
                       "the coordinator's backup is not beside " + chosen.cluster +
                           ". Name it here, or give `none`, after which all hosts must join again");
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  CUSTOS_TRY(auto first, open_backup(chosen.cluster, with));
  CUSTOS_CHECK(cluster_content_of(first, chosen.cluster));
  out.about = first.head.about;
  out.cluster = std::get<backup::cluster_content>(std::move(first.content));
  if (chosen.coordinator == cleared)
    return {};
  CUSTOS_TRY(auto second, open_backup(chosen.coordinator, with));
  auto* const content = std::get_if<backup::coordinator_content>(&second.content);
  if (content == nullptr)
    return field_error(errc::invalid_argument, chosen.coordinator,
                       "expected a coordinator's backup");
  out.coordinator = std::move(*content);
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

result<restore_plan> plan_restore(const site_restore_arguments& a) {
  const auto now = runtime::system_clock_source()();
  const auto address = a.server.own_address();
  restore_plan out;
  CUSTOS_CHECK(open_site_backup(a, out));
  auto& state = out.cluster.state;
  if (state.version() < cluster::cluster_version_newest)
    CUSTOS_CHECK(apply_offline(state, cluster::raise_to(cluster::cluster_version_newest)));
  CUSTOS_TRY(const auto changes, read_later_changes(a.audit, out.about));
  CUSTOS_TRY(out.later, repeat_restrictions(state, changes, out.about.created));
  CUSTOS_CHECK(apply_offline(
      state, cluster::principal_command(coordinator_principal, role::administrator, "restore")));
  CUSTOS_TRY(out.remaining_logins, end_keys_of_lost_servers(out.cluster, out.later));
  CUSTOS_CHECK(confirm_restored_keys(state));
  out.node.name = runtime::machine_name();
  CUSTOS_TRY(out.inventory,
             adapt_inventory(out.coordinator.entries, out.cluster.keys,
                             {out.node.name, first_node_url(address)}, out.later, now));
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

/// Fails unless the machine is new, or has data from the same plan.
result<void> begin_or_repeat_restore(const restore_plan& plan) {
  auto description = "backup " + plan.about.id + " for " + text::joined(plan.node.dns_names) + " " +
                     text::joined(plan.node.ip_addresses) + "\n";
  description += crypto::hex(crypto::sha256(as_bytes(text::joined(plan.later.repeated)))) + "\n";
  const auto earlier = files::read_text_file(restored_from_file, files::pem_file_bytes_max);
  if (earlier && *earlier == description)
    return {};
  if (auto is_new = check_machine_is_new("restore"); !is_new) {
    is_new.failure().message += earlier ? ". To finish an earlier restore, use its arguments"
                                        : ". If this server has survived, use `custos recover`";
    return is_new;
  }
  return files::replace_file(restored_from_file, as_bytes(description), 0644);
}

/// The store comes last, so a coordinator that has one is never written again.
result<void> restore_local_coordinator(const server_arguments& server, const restore_plan& plan) {
  for (const auto* const name : {"db", "group"})
    if (std::error_code unreadable;
        std::filesystem::exists(coordinator_data_folder / name, unreadable))
      return {};
  const auto generation =
      protocol::current_generation(*plan.cluster.state.snapshot(), coordinator_principal);
  CUSTOS_TRY(const auto issued,
             issue_on_local_node({coordinator_principal, "", generation}, "restore"));
  CUSTOS_CHECK(files::replace_file(cluster_ca_file, as_bytes(issued.ca_pem), 0644));
  CUSTOS_CHECK(install_client_certificate(server, issued.certificate_pem, issued.private_key_pem));
  if (const auto failed = files::make_folders(coordinator_data_folder))
    return field_error(errc::storage_failure, coordinator_data_folder, failed.message());
  if (const auto& from = plan.coordinator; !from.certificate_pem.empty()) {
    CUSTOS_TRY(const auto key, crypto::private_key_from_pkcs8(from.private_key.reveal_secret()));
    CUSTOS_CHECK(install_server_identity("coordinator", from.certificate_pem, key));
  }
  if (const auto& from = plan.coordinator; !from.principal_pem.empty()) {
    CUSTOS_TRY(const auto key, crypto::private_key_from_pkcs8(from.principal_key.reveal_secret()));
    CUSTOS_CHECK(install_server_identity("principal", from.principal_pem, key));
  }
  return restore_coordinator(coordinator_data_folder, {plan.inventory.entries, {}, {}});
}

/// Lets `custos status` show the age of the restored backup.
void record_backup_time(const std::string& created) {
  for (const auto& folder : {node_data_folder, coordinator_data_folder})
    if (runtime::last_backup last(folder); last.at() == 0)
      last.stored(unix_time_of(created).value_or(0));
}

void describe_restore(const session& s, const restore_plan& plan, bool has_audit,
                      bool is_repeated) {
  if (is_repeated)
    warn("This server was restored from this backup before, and keeps the changes made since. To "
         "go back to the backup, restore it on a newly installed server.");
  for (const auto& sentence : plan.later.repeated)
    s.say("Repeated: " + text::printable(sentence));
  for (const auto& sentence : plan.later.lost)
    s.say("Lost: " + text::printable(sentence));
  warn(std::string(has_audit ? "Any other changes" : "All changes") + " after " +
       plan.about.created + (is_repeated ? " and before that restore" : "") +
       " are lost, including quarantines, revocations and removed administrators. Hosts that "
       "joined later must join again.");
  for (const auto& warning : is_repeated ? std::vector<std::string>() : plan.remaining_logins)
    warn(warning);
  if (!is_repeated && !protocol::key_policy_of(*plan.cluster.state.snapshot()).closed)
    warn("The backup has no closed list of accepted keys, so keys of the lost servers and logins "
         "from after the backup may still work. Run `custos admin close-list`.");
  if (plan.cluster.key_register.empty())
    warn("The backup has no register of keys. It fills again as hosts use their keys.");
  if (plan.later.undoes_rekey)
    warn("This backup is from before a rekey. It has the keys that were replaced, and hosts that "
         "have moved refuse it. Restore a later one if you can. Otherwise recover from the theft "
         "again.");
  else if (!plan.inventory.old_names.empty())
    s.say("Hosts come back when a name that they know leads to this server. It also answers as " +
          text::joined(plan.inventory.old_names) + ".");
}

result<void> restore_site(session& s, const site_restore_arguments& a) {
  CUSTOS_CHECK(check_installed("node"));
  CUSTOS_CHECK(check_installed("coordinator"));
  CUSTOS_CHECK(check_address(a.server.own_address()));
  CUSTOS_TRY(const auto plan, plan_restore(a));
  CUSTOS_CHECK(begin_or_repeat_restore(plan));
  const bool is_repeated = cluster::is_initialized(node_data_folder);
  if (!is_repeated) {
    s.say("Restoring " + plan.about.name + " as of " + plan.about.created + "...");
    CUSTOS_TRY(const auto node_key, prepare_node_key(a.server));
    CUSTOS_CHECK(backup::restore_cluster({node_data_folder, plan.node, node_key}, plan.cluster));
    warn_of_key_file(s, node_key.choice);
  }
  CUSTOS_CHECK(restore_local_coordinator(a.server, plan));
  record_backup_time(plan.about.created);
  s.say("Starting the node and the coordinator...");
  CUSTOS_CHECK(enable_node());
  CUSTOS_CHECK(give_to_user(coordinator_data_folder, "custos-coordinator"));
  CUSTOS_CHECK(enable_coordinator(a.server));
  describe_restore(s, plan, !a.audit.empty(), is_repeated);
  auto options = s.options();
  options.cluster = plan.inventory.cluster;
  session named(options);
  return finish_comeback(named, "",
                         {{"backup_created", plan.about.created},
                          {"old_names", boost::json::value_from(plan.inventory.old_names)},
                          {"repeated", boost::json::value_from(plan.later.repeated)},
                          {"lost", boost::json::value_from(plan.later.lost)}});
}

} // namespace

void add_restore_command(command_set& commands) {
  const auto [c, a] = commands.command(
      commands.root(), "restore",
      "Restore a site from a backup on this machine, and print the commands for the other servers",
      restore_site);
  add_file(c, "BACKUP", a.backup, chosen_backup_help)->required();
  a.with.add_to(c);
  add_file(
      c, "--audit", a.audit,
      "Audit logs, copies or exports, from which later quarantines and revocations are repeated");
  add_file(c, "--coordinator-backup", a.coordinator_backup,
           "The coordinator's backup, or none; default: the file beside the cluster's");
  c->add_option("--old-names", a.old_names, "More names under which hosts know the servers")
      ->delimiter(',');
  a.server.add_to(c);
}

} // namespace custos::cli
