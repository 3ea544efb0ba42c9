// custos backup rehearse: does all of a restore that changes nothing, and opens every registered
// key.

#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "cli/disaster/backup_plan.hpp"
#include "cli/disaster/chosen_backup.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/disaster/offline_key.hpp"
#include "cli/disaster/restored_inventory.hpp"
#include "cli/readable.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/since.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <sstream>

namespace custos::cli {

namespace {

constexpr std::size_t rehearsal_failures_shown_max = 20;

struct rehearsal_arguments {
  backup_place backup;
  opener_arguments with;
};

struct unopened_key {
  std::string host, id, reason;
};
BOOST_DESCRIBE_STRUCT(unopened_key, (), (host, id, reason))

struct rehearsal {
  std::string backup, created;
  std::int64_t opened = 0;
  std::int64_t on_key_servers = 0;     ///< They were not tried.
  std::int64_t without_ciphertext = 0; ///< The register has no copy of them.
  std::vector<unopened_key> failed = {};
};
BOOST_DESCRIBE_STRUCT(rehearsal, (),
                      (backup, created, opened, on_key_servers, without_ciphertext, failed))

/// Returns the place where this server's backups end up.
result<backup_place> place_of_site(session& s) {
  auto options = as_local_coordinator(s, "");
  if (!options)
    return field_error(errc::invalid_argument, "BACKUP",
                       "name a backup, a folder or a URL, or run this as root on a server");
  session local(*options);
  CUSTOS_TRY(auto plan, ask_for_plan(local));
  if (!plan.destination_problem.empty())
    return make_error(errc::corrupted, "the credentials of the destination do not open. Run "
                                       "`custos backup destination set` again");
  if (!plan.destination)
    s.warn("the site has no destination for backups, so this uses the copy on this server");
  return backup_place{
      plan.destination ? plan.destination->url : server_backup_folder, {}, plan.destination};
}

result<void> try_registered_key(const backup::cluster_content& content,
                                const keyprovider::register_entry& entry) {
  CUSTOS_TRY(const auto ciphertext, crypto::from_base64url(entry.ciphertext));
  CUSTOS_TRY(const auto context, crypto::from_base64url(entry.context));
  CUSTOS_CHECK(open_with_backup(content, ciphertext, context));
  return {};
}

result<void> try_all_keys(const backup::cluster_content& content, rehearsal& out) {
  std::istringstream lines(content.key_register);
  for (std::string line; std::getline(lines, line);) {
    CUSTOS_TRY(const auto document, json::parse_any(line));
    const auto entry = protocol::decode<keyprovider::register_entry>(json::object_in(document));
    if (entry.is_forgotten() || entry.is_given_up())
      continue;
    if (entry.ciphertext.empty())
      ++out.without_ciphertext;
    else if (const auto opened = try_registered_key(content, entry))
      ++out.opened;
    else if (opened.failure().code == errc::unsupported)
      ++out.on_key_servers;
    else
      out.failed.push_back({entry.host, entry.id, opened.failure().message});
  }
  return {};
}

std::string describe_rehearsal(const rehearsal& done) {
  const auto all =
      done.opened + done.on_key_servers + done.without_ciphertext + std::ssize(done.failed);
  auto out = "The backup of " + done.created + " opens " + std::to_string(done.opened) +
             " of the " + std::to_string(all) +
             " keys in its register. Nothing was changed.\nIt is " + text::printable(done.backup);
  if (done.on_key_servers != 0)
    out +=
        "\nNot tried, because they need their key servers: " + std::to_string(done.on_key_servers);
  if (done.without_ciphertext != 0)
    out +=
        "\nNot tried, because the register has no copy: " + std::to_string(done.without_ciphertext);
  for (std::size_t i = 0; i < std::min(done.failed.size(), rehearsal_failures_shown_max); ++i)
    out += "\nFAILED: " + text::printable("key " + done.failed[i].id + " of " +
                                          done.failed[i].host + ": " + done.failed[i].reason);
  if (done.failed.size() > rehearsal_failures_shown_max)
    out += "\nAdd --json to see all " + std::to_string(done.failed.size()) + " failures.";
  return out;
}

/// Lets the console show the outcome. It only warns if the site cannot record it.
void report_rehearsal(const session& s, const protocol::backup_rehearsal& outcome,
                      const std::string& ca_pem) {
  if (s.options().coordinator.empty())
    return s.say("The console will not show this rehearsal, because you are not logged in here.");
  auto body = protocol::encode(outcome);
  body["ca"] = ca_pem;
  session reporting(s.options()); // The exit code of a failure depends on the last call of `s`.
  if (const auto sent =
          reporting.ask("POST", std::string("/api/custos/v1/backup/rehearsals"), body);
      !sent)
    warn("the console will not show this rehearsal: " + sent.failure().message);
}

result<boost::json::value> try_backup(session& s, const rehearsal_arguments& a) {
  if (a.backup.given.empty())
    CUSTOS_CHECK(a.backup.store.check_none_given());
  CUSTOS_TRY(const auto place, a.backup.given.empty() ? place_of_site(s) : a.backup);
  auto with = a.with;
  CUSTOS_CHECK(with.take_passphrase());
  CUSTOS_TRY(const auto chosen, choose_backup(place, with, true));
  if (!chosen.coordinator)
    return field_error(
        errc::not_found, chosen.name,
        "the coordinator's backup is not beside it, so all hosts would have to join again");
  warn_of_older_half(chosen.about.created, chosen.coordinator_created);
  const auto& keys = chosen.cluster.keys;
  CUSTOS_CHECK(
      adapt_inventory(chosen.coordinator->entries, keys,
                      {"rehearsal", "https://rehearsal.invalid", keys.ca_certificate.pem()}, {},
                      runtime::system_clock_source()()));
  rehearsal done{chosen.name, chosen.about.created};
  CUSTOS_CHECK(try_all_keys(chosen.cluster, done));
  // A real restore would lose the changes in a newer backup that it has to pass over, and it may
  // take the wrong one of two rivals.
  s.set_exit_code(done.failed.empty() && !chosen.has_newer && !chosen.has_rivals ? 0 : 1);
  report_rehearsal(s,
                   {.backup_created = unix_time_of(done.created).value_or(0),
                    .opened = done.opened,
                    .failed = std::ssize(done.failed),
                    .not_tried = done.on_key_servers + done.without_ciphertext,
                    .is_remote = protocol::is_store_url(done.backup),
                    .has_passed = s.exit_code() == 0},
                   keys.ca_certificate.pem());
  return is_for_people(s) ? boost::json::value(describe_rehearsal(done)) : protocol::encode(done);
}

result<boost::json::value> rehearse_restore(session& s, const rehearsal_arguments& a) {
  auto tried = try_backup(s, a);
  // A wrong command line says nothing about the backup.
  if (!tried && tried.failure().field != "BACKUP" &&
      exit_code_of(tried.failure(), false) != runtime::exit_usage)
    report_rehearsal(
        s, {.problem = text::printable(tried.failure().message, protocol::night_problem_bytes_max)},
        "");
  return tried;
}

} // namespace

void add_rehearse_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "rehearse", "Open every registered key with the newest backup, and change nothing",
      rehearse_restore);
  auto* const place = a.backup.add_to(c);
  place->description(place->get_description() + "; default on a server: the site's destination");
  a.with.add_to(c);
}

} // namespace custos::cli
