#include "cli/rekey/rekey_command.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/cluster/site_backup.hpp"
#include "cli/confirm.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/rekey/key_switch.hpp"
#include "cli/rekey/rekey_secret.hpp"
#include "cli/setup/context.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"
#include "messages/protocol/rekey/rekey_wire.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// A server that is down delays the new primary keys no longer than this.
constexpr std::chrono::seconds server_restart_patience{20};

struct rekey_arguments {
  bool shows = false;
  bool finishes = false;
  bool now = false;
  secret_arguments secret;
  backup_request backup;
};

result<protocol::rekey_progress> read_rekey_progress(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", std::string("/api/custos/v1/rekey")));
  return protocol::decode<protocol::rekey_progress>(json::object_in(answer));
}

result<protocol::rekey_state> read_nodes_rekey(session& s) {
  CUSTOS_TRY(const auto node, chosen_node(s, ""));
  CUSTOS_TRY(const auto answer, s.ask_node(node, "GET", protocol::rekey_path, {},
                                           {{"Custos-Consistency", "linearizable"}}));
  return protocol::decode<protocol::rekey_state>(json::object_in(answer));
}

void show_rekey_progress(const session& s, const protocol::rekey_progress& progress) {
  const auto name = "Rekey " + std::to_string(progress.number);
  if (s.options().output != "text")
    return s.show(protocol::encode(progress));
  if (progress.number == 0)
    return s.show("The cluster has its first keys.");
  if (progress.finished)
    return s.show(bj::value(name + " is finished."));
  if (progress.left.empty())
    return s.show(bj::value(name + ": everything has moved. When the old keys have been unused for "
                                   "30 days, run `custos cluster rekey --finish`."));
  s.show(bj::value(name + ": the servers refuse the old keys. These have not moved yet:"));
  for (const auto& one : progress.left)
    s.show(bj::value("  " + one.kind + " " + one.name + ": " + one.problem));
}

/// A failure names the keys that are gone already.
result<void> delete_old_primary_keys(session& s, const protocol::rekey_state& state, bool at_once) {
  std::vector<std::string> deleted;
  for (const auto& provider : state.providers)
    for (const auto& key : provider.old_keys) {
      auto done = s.ask("DELETE",
                        below(own_providers(s), "/" + segment(provider.name) + "/primary-keys/" +
                                                    segment(key) + (at_once ? "?force=true" : "")));
      if (!done && !deleted.empty())
        done.failure().message += ". These old keys are deleted: " + text::joined(deleted);
      CUSTOS_CHECK(done);
      deleted.push_back(key + " of " + provider.name);
    }
  return {};
}

result<void> finish_rekey(session& s, const rekey_arguments& a) {
  CUSTOS_TRY(auto progress, read_rekey_progress(s));
  if (!progress.left.empty()) {
    show_rekey_progress(s, progress);
    auto not_yet = make_error(errc::revision_conflict, "the old keys are still needed");
    not_yet.check = keyprovider::not_yet_check;
    return not_yet;
  }
  if (!progress.finished) {
    CUSTOS_CHECK(require_consent(
        s,
        "This deletes the old primary keys. Older copies of ciphertexts and headers, as in backups "
        "of hosts, then open only with an earlier backup of the site."));
    s.remarks().has_consent = true;
    CUSTOS_TRY(const auto state, read_nodes_rekey(s));
    CUSTOS_CHECK(delete_old_primary_keys(s, state, a.now));
    CUSTOS_TRY(const auto node, chosen_node(s, ""));
    const auto post = [&] {
      return s.ask_node(node, "POST", protocol::rekey_finish_path, bj::object());
    };
    CUSTOS_CHECK(keep_trying(s, post, may_pass_at_restart));
    progress.finished = true;
  }
  show_rekey_progress(s, progress);
  return {};
}

/// Asks for consent to `effect` and to a new recovery secret if one is due, and installs that.
/// Returns whether the secret was the command's JSON answer.
result<bool> agree_and_replace_secret(session& s, const rekey_arguments& a, std::string effect) {
  CUSTOS_TRY(const auto planned, plan_rekey_secret(s, a.secret, !a.backup.passphrase_file.empty()));
  if (planned)
    effect += (effect.empty() ? "" : " ") + planned->effect;
  if (!effect.empty())
    CUSTOS_CHECK(require_consent(s, effect));
  s.remarks().has_consent = true; // That was the question for all steps of the rekey.
  if (!planned)
    return false;
  CUSTOS_CHECK(replace_rekey_secret(s, *planned));
  return planned->secret.is_in_answer(s);
}

/// Switches the servers to new keys, and installs the new login.
result<void> switch_site(session& s) {
  const auto switched = switch_keys(s);
  // The answer can be lost although the rekey was committed.
  const auto install = [&]() -> result<void> {
    CUSTOS_TRY(const bool is_installed, install_new_login(s.options().context));
    if (is_installed)
      return {};
    return switched ? make_error(errc::unavailable, "no node has the new login") : switched;
  };
  return switched ? keep_trying(s, install, may_pass_at_restart) : install();
}

/// Servers that still have their old keys refuse the new login in many ways, so any error may pass.
result<void> await_rekeyed_servers(const session& s) {
  s.say("Waiting for the servers to restart with the new keys.");
  const auto until = std::chrono::steady_clock::now() + server_restart_patience;
  const auto are_ready = [&s, until]() -> result<void> {
    session fresh(s.options());
    CUSTOS_TRY(const auto progress, read_rekey_progress(fresh));
    for (const auto& one : progress.left)
      if ((one.kind == "node" || one.kind == "coordinator") &&
          std::chrono::steady_clock::now() < until)
        return make_error(errc::unavailable, one.kind + " " + one.name + ": " + one.problem);
    CUSTOS_CHECK(read_nodes_rekey(fresh));
    return {};
  };
  return keep_trying(s, are_ready, [](const error&) { return true; });
}

/// A backup puts the new primary keys into use, but itself still has the old ones as current. So a
/// second backup takes its place.
result<void> back_up_after_rekey(session& s, const backup_request& backup) {
  CUSTOS_TRY(const auto first, write_site_backup(s, backup));
  CUSTOS_CHECK(back_up_site(s, backup));
  for (const auto* const part : {"cluster", "coordinator"})
    if (std::error_code failed; std::filesystem::remove(json::text_of(first, part), failed), failed)
      return field_error(errc::storage_failure, json::text_of(first, part), failed.message());
  return {};
}

/// Does whatever remains of the steps after the switch.
result<protocol::rekey_progress> continue_rekey(session& s, const backup_request& backup) {
  CUSTOS_TRY(const auto state, read_nodes_rekey(s));
  CUSTOS_CHECK(add_former_signers(s.options().context, state.former_signers));
  for (const auto& provider : state.providers)
    if (!provider.has_new_key) {
      s.say("Replacing the primary key of the provider " + provider.name + ".");
      CUSTOS_CHECK(
          s.ask("POST", below(own_providers(s), "/" + segment(provider.name) + "/primary-key")));
    }
  s.say("Making a backup, because hosts will not trust a site from an earlier one.");
  CUSTOS_CHECK(back_up_after_rekey(s, backup));
  CUSTOS_CHECK(restore_settings(s));
  s.say("The others in `custos admin list` need new logins. See \"Recover from a theft\" in the "
        "manual for that, and for the passwords and certificates that only you can replace.");
  const auto read = [&s] { return read_rekey_progress(s); };
  CUSTOS_TRY(const auto progress, keep_trying(s, read, may_pass_at_restart));
  CUSTOS_CHECK(forget_rekey_secret(s.options().context));
  CUSTOS_CHECK(forget_interrupted_rekey(s.options().context));
  return progress;
}

result<void> run_rekey(const session& s, rekey_arguments a) {
  CUSTOS_TRY(a.backup, checked_site_backup(std::move(a.backup)));
  const bool continues = has_interrupted_rekey(s.options().context);
  bool has_answered = false;
  if (continues) {
    warn("this only continues the interrupted rekey. If something was "
         "stolen after it began, run the command once more.");
  } else {
    session before(s.options());
    CUSTOS_CHECK(check_servers_for_rekey(before));
    CUSTOS_TRY(has_answered,
               agree_and_replace_secret(
                   before, a,
                   "This replaces the site's keys. All other logins and all tokens stop "
                   "working, and hosts with a bound root disk need a new initramfs. Passwords "
                   "and second factors keep working until you replace them."));
    CUSTOS_CHECK(switch_site(before));
  }
  CUSTOS_CHECK(await_rekeyed_servers(s));
  session after(s.options());
  if (continues) {
    CUSTOS_TRY(has_answered, agree_and_replace_secret(after, a, ""));
  }
  after.remarks().has_consent = true;
  CUSTOS_TRY(const auto progress, continue_rekey(after, a.backup));
  if (!has_answered)
    show_rekey_progress(after, progress);
  return {};
}

result<void> rekey_site(session& s, const rekey_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  if (a.finishes)
    return finish_rekey(s, a);
  if (a.shows) {
    CUSTOS_TRY(const auto progress, read_rekey_progress(s));
    show_rekey_progress(s, progress);
    return {};
  }
  const std::filesystem::path login = s.options().context;
  if (login.empty() || s.options().certificate != login / "admin.crt" ||
      s.options().ca != login / "ca.crt")
    return make_error(errc::invalid_argument,
                      "this needs a stored login, which it replaces. Get one with `custos admin "
                      "token` or `custos login --local`, and leave out --ca, --cert and --user");
  CUSTOS_CHECK(install_new_login(login));
  auto done = run_rekey(s, a);
  if (!done && may_pass_at_restart(done.failure()))
    done.failure().message += ". Then run `custos cluster rekey` again";
  return done;
}

} // namespace

std::optional<status_line> rekey_status_line(session& s) {
  constexpr std::size_t named_max = 3;
  // An earlier release has no such route, and the other lines report nodes that are away.
  const auto progress = read_rekey_progress(s);
  if (!progress || progress->finished)
    return std::nullopt;
  const auto& left = progress->left;
  if (left.empty())
    return status_line{"Rekey", "everything has moved", false, "custos cluster rekey --finish"};
  std::string names;
  for (const auto& one : std::span(left).first(std::min(left.size(), named_max)))
    names += (names.empty() ? "" : ", ") + one.kind + " " + text::printable(one.name);
  if (left.size() > named_max)
    names += " and " + std::to_string(left.size() - named_max) + " more";
  return status_line{"Rekey", "waits for " + names, false, "custos cluster rekey --show"};
}

void add_rekey_command(command_set& commands, CLI::App* cluster) {
  const auto [c, a] = commands.command(
      cluster, "rekey",
      "Replace the site's keys after a theft, or continue a rekey that was interrupted",
      rekey_site);
  c->add_flag("--show", a.shows, "Only show who has not moved to the new keys yet");
  c->add_flag("--finish", a.finishes,
              "Delete the old keys if everything has moved; exit code 75: not yet")
      ->excludes("--show");
  c->add_flag("--now", a.now,
              "With --finish: do not wait until the old keys have been unused for 30 days")
      ->needs("--finish");
  add_yes_flag(c);
  auto of_new_rekey = a.secret.add_to(c);
  of_new_rekey.push_back(
      add_folder(c, "--out", a.backup.out, "Folder for the backup; default: ~/custos-backups"));
  of_new_rekey.push_back(add_file(c, "--passphrase-file", a.backup.passphrase_file,
                                  "File with a passphrase that opens the backup too"));
  for (auto* const option : of_new_rekey)
    option->excludes("--show")->excludes("--finish");
}

} // namespace custos::cli
