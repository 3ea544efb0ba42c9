// custos restore: turns a new machine into the first server of a site from a backup.

#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/later_records.hpp"
#include "cli/disaster/restore_plan.hpp"
#include "cli/disaster/set_aside.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"
#include "cluster/backup/restore.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/key_list.hpp"
#include "runtime/program/last_backup.hpp"

namespace custos::cli {

namespace {

std::string description_of(const restore_plan& plan) {
  return "backup " + plan.about.id + " for " + text::joined(plan.node.dns_names) + " " +
         text::joined(plan.node.ip_addresses) +
         (plan.cluster.keys.cluster_name == plan.about.name ? "\n" : " as a trial\n") +
         crypto::hex(crypto::sha256(as_bytes(text::joined(plan.later.repeated)))) + "\n";
}

/// Fails unless the machine is new, or has data from the same plan.
result<void> check_new_or_repeated(const restore_plan& plan) {
  const auto earlier = files::read_text_file(restored_from_file, files::pem_file_bytes_max);
  if (earlier && *earlier == description_of(plan))
    return {};
  auto is_new = check_machine_is_new();
  if (!is_new)
    is_new.failure().message += earlier ? ". That is also the way to replace an earlier restore. "
                                          "To finish one, use its arguments. If its services run "
                                          "and have made a newer backup, `custos login --local` "
                                          "and `custos server token` finish it"
                                        : ". If this server has survived, use `custos recover`";
  return is_new;
}

/// Shows what is about to be restored, and fails unless it is a trial or may replace the site.
result<void> agree_on_restore(session& s, const site_restore_arguments& a, const restore_plan& plan,
                              const std::vector<std::string>& answering) {
  if (plan.backups_found > 1)
    s.say("Of " + std::to_string(plan.backups_found) + " backups, the newest that is complete is " +
          text::printable(plan.backup_name) + ".");
  if (unix_time_of(plan.about.created).value_or(0) > runtime::system_clock_source()() + 3600)
    warn("The backup is dated " + plan.about.created +
         ", which is later than this machine's "
         "clock. Check that with `timedatectl status`.");
  const auto question = "This restores " + plan.about.name + " as of " + plan.about.created;
  if (answering.empty())
    return a.purpose.require(s,
                             question + ". Its earlier servers stop for good if they ever return.");
  return a.purpose.require(s, "The site still answers at " + text::joined(answering) + ". " +
                                  question +
                                  ", stops those servers for good, and loses their later changes. "
                                  "To keep one, run `custos recover` on it.");
}

/// Creates the node's data, and returns whether servers of the site have answered.
result<bool> restore_local_node(session& s, const site_restore_arguments& a,
                                const restore_plan& plan) {
  auto earlier = plan.earlier_eras;
  std::vector<std::string> answering;
  if (!a.purpose.is_trial) {
    add_eras_seen_here(plan.cluster.keys, earlier);
    CUSTOS_TRY(answering, answering_servers(plan.cluster.keys, plan.earlier_urls, earlier));
  }
  CUSTOS_CHECK(agree_on_restore(s, a, plan, answering));
  if (plan.ended.has_stored_login) {
    CUSTOS_TRY(const auto moved, set_login_aside());
    s.say("The stored login ends with the server for which it was made, and is now in " + moved +
          ".");
  }
  CUSTOS_CHECK(files::replace_file(restored_from_file, as_bytes(description_of(plan)), 0644));
  s.say("Restoring " + plan.about.name + " as of " + plan.about.created + "...");
  CUSTOS_TRY(const auto node_key, prepare_node_key(a.server));
  const auto era = era_following(earlier);
  CUSTOS_CHECK(backup::restore_cluster({node_data_folder, plan.node, node_key, era,
                                        records_of_repetitions(plan.later.originals, era.number)},
                                       plan.cluster));
  note_key_file(s, node_data_folder, node_key.choice);
  return !answering.empty();
}

result<void> stop_earlier_servers(const restore_plan& plan) {
  eras_by_id eras;
  CUSTOS_TRY(const auto running,
             answering_servers(plan.cluster.keys, plan.earlier_urls, eras, proof_of_local_era()));
  if (!running.empty())
    warn("The servers at " + text::joined(running) +
         " have not stopped. They have an earlier "
         "release, or were rekeyed after this backup. Switch off the ones that must not go on.");
  return {};
}

/// The store comes last, so a coordinator that has one is never written again.
result<void> restore_local_coordinator(const server_arguments& server, const restore_plan& plan,
                                       bool is_trial) {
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
  auto entries = plan.inventory.entries;
  // Each attempt of a trial plans with a new CA, and the node has that of the first.
  if (is_trial)
    CUSTOS_CHECK(trust_restored_node(entries, plan.inventory.cluster, issued.ca_pem));
  // A trial must not add to the backups of the site that goes on.
  if (is_trial) {
    CUSTOS_TRY(const auto url, leave_backups_to_site(entries));
    if (!url.empty())
      warn("This copy writes no backups to " + text::printable(url) + ".");
  }
  return restore_coordinator(coordinator_data_folder, {std::move(entries), {}, {}});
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
         "go back to the backup, run `custos server set-aside` first.");
  for (const auto& sentence : plan.later.repeated)
    s.say("Repeated: " + text::printable(sentence));
  for (const auto& sentence : plan.later.lost)
    s.say("Lost: " + text::printable(sentence));
  for (const auto& host : plan.later.without_tpm)
    warn("The records do not identify the TPM of " + text::printable(host) +
         ", so its quarantine may cover only that name. If that machine had keys, end them with "
         "`custos key revoke`.");
  warn(std::string(has_audit ? "Any other changes" : "All changes") + " after " +
       plan.accounts_created + (is_repeated ? " and before that restore" : "") +
       " are lost, including quarantines, revocations and removed administrators. Hosts that "
       "joined later must join again.");
  for (const auto& warning : is_repeated ? std::vector<std::string>() : plan.ended.warnings)
    warn(warning);
  if (!is_repeated && !protocol::key_policy_of(*plan.cluster.state.snapshot()).closed)
    warn("The backup has no closed list of accepted keys, so keys of the lost servers and logins "
         "from after the backup may still work. Run `custos admin close-list`.");
  if (plan.cluster.key_register.empty())
    warn("The backup has no register of keys. It fills again as hosts use their keys.");
  if (plan.later.ends_sign_in)
    warn("The sign-in provider was changed after the backup, so it is off now. To use one, run "
         "`custos sign-in set`.");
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
  CUSTOS_CHECK(check_new_or_repeated(plan));
  CUSTOS_CHECK(a.server.check_node_key());
  const bool is_repeated = cluster::is_initialized(node_data_folder);
  if (is_repeated && !a.purpose.is_trial && !has_local_era_ended(plan.about.cluster_id))
    return make_error(errc::already_exists, "this server was restored beside the running site. To "
                                            "stop that site, run `custos cluster end-era " +
                                                plan.about.cluster_id + "` here");
  CUSTOS_TRY(const bool may_run, is_repeated ? result<bool>(true) : restore_local_node(s, a, plan));
  if (may_run && !a.purpose.is_trial)
    CUSTOS_CHECK(stop_earlier_servers(plan));
  CUSTOS_CHECK(restore_local_coordinator(a.server, plan, a.purpose.is_trial));
  record_backup_time(plan.about.created);
  s.say("Starting the server and its console...");
  CUSTOS_CHECK(enable_node());
  CUSTOS_CHECK(give_to_user(coordinator_data_folder, "custos-coordinator"));
  CUSTOS_CHECK(enable_coordinator(a.server));
  if (a.purpose.is_trial)
    warn_of_trial();
  else
    describe_restore(s, plan, !a.audit.empty(), is_repeated);
  auto options = s.options();
  options.cluster = plan.inventory.cluster;
  session named(options);
  if (!a.purpose.is_trial)
    warn_of_lost_disks();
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
  a.backup.add_to(c)->required();
  a.with.add_to(c);
  add_file(
      c, "--audit", a.audit,
      "Audit logs, copies or exports, from which later quarantines and revocations are repeated");
  add_file(c, "--coordinator-backup", a.coordinator_backup,
           "The coordinator's backup, or none; default: the file beside the cluster's");
  c->add_option("--old-names", a.old_names, "More names under which hosts know the servers")
      ->delimiter(',');
  a.purpose.add_to(c);
  a.server.add_to(c);
}

} // namespace custos::cli
