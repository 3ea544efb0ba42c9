#include "cli/next_step.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/known_names.hpp"
#include "cli/readable.hpp"
#include "cli/setup/context.hpp"
#include "cli/setup/local_server.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <iostream>
#include <unistd.h>

namespace custos::cli {

namespace {

/// A server ends a connection without a word about the certificate that it did not take.
std::string about_expired(const std::string& file, std::int64_t now) {
  const auto pem = files::read_text_file(file, files::pem_file_bytes_max);
  const auto chain = pem ? crypto::certificates_from_pem(as_bytes(*pem))
                         : result<std::vector<crypto::certificate>>(pem.failure());
  if (!chain || chain->empty() || chain->front().not_after() >= now)
    return "";
  const auto name = chain->front().common_name();
  return file +
         " has expired. Another administrator makes a new certificate: `custos cluster "
         "certificate --name " +
         text::shell_word(name) +
         " --node URL`; without one, `custos cluster "
         "recover` does it on a stopped node.";
}

std::string about_unknown(const unknown_name& name) {
  auto out = "there is no " + (name.kind == "inventory" ? "cluster" : name.kind) + " " + name.typed;
  if (name.meant)
    return out + ": did you mean " + *name.meant + "?";
  out += ". `custos " + name.kind + " list` shows those that exist";
  if (name.kind == "provider")
    out += ", and `custos provider create " + text::shell_operand(name.typed) +
           " --native` creates it";
  return out;
}

/// Returns the whole message for a person without a login.
std::string about_missing_login() {
  if (!selected_site().empty())
    return "custos: you are not logged in to the site " + text::printable(selected_site()) +
           ". `custos login --list` shows your logins, and the first one needs no --site.";
  return std::string("custos: you are not logged in. ") +
         (is_root_on_server()
              ? "On this server, run `custos login --local`."
              : "Run `custos login` with the token of an invitation. For a new site, "
                "run `custos init NAME` on its first server.");
}

/// Returns a message that replaces the error at a terminal, or an empty text.
std::string plain_complaint(const error& e, const global_options& given) {
  if (e.field == "--coordinator" && given.coordinator.empty())
    return about_missing_login();
  // A login has one of the three roles, so the name of a privilege would not help.
  if (e.reason == cause::missing_privilege && given.user.empty())
    return "custos: your role does not allow this. Ask an administrator.";
  return "";
}

} // namespace

std::string next_step(const error& e, const global_options& given, std::int64_t now) {
  // What is said of a vCenter is nothing about the coordinator, and complete.
  if (e.field.starts_with("--from"))
    return "";
  if (e.field == "--local" || e.field == "passphrase")
    return "";
  // An error about the connection names the URL, one that a server answered does not.
  if (e.code == errc::forbidden && e.field.starts_with("https://"))
    return "--ca has to hold the CA that issued it: the ca.crt of `custos cluster init`, and the "
           "coordinator's own certificate if it made that itself. After a `custos cluster rekey`, "
           "you need a new login.";
  if (e.field == "--coordinator" && given.coordinator.empty())
    return "No login is stored for this site. Run `custos login TOKEN`, or see `custos login "
           "--list`. The default site needs no --site.";
  if (e.code == errc::forbidden && e.reason == cause::missing_privilege)
    return "Your role does not allow this. Ask an administrator.";
  if (e.check == checks::cluster_outcome_unknown)
    return "Changes need a majority of the nodes. Check `custos cluster status`, start the missing "
           "nodes, and repeat the command.";
  const bool unanswered = e.code == errc::unavailable || e.code == errc::timeout;
  const bool is_about_backup =
      e.field == "passphrase" || e.field == "recipient-key" || e.field.ends_with(".custos-backup");
  const bool unknown =
      (e.code == errc::unauthenticated || e.code == errc::forbidden) && !is_about_backup;
  if ((unanswered || unknown) && !given.certificate.empty())
    if (auto expired = about_expired(given.certificate, now); !expired.empty())
      return expired;
  if (unanswered && !given.coordinator.empty() && e.field.starts_with(given.coordinator))
    return "Is custos-coordinator running there? If it is elsewhere, change --coordinator.";
  if (unknown && given.certificate.empty() && given.user.empty())
    return "Log in with `custos login` and a new token, or add --cert and --key, or --user.";
  return "";
}

namespace {

/// Returns the error and the next step, as one or two lines.
std::string failure_text(const error& e, session& s, const CLI::App& command) {
  const bool is_at_terminal = ::isatty(STDERR_FILENO) != 0 && s.options().output != "json";
  if (e.check == cancelled_check)
    return e.message;
  if (auto plain = is_at_terminal ? plain_complaint(e, s.options()) : ""; !plain.empty())
    return plain;
  auto complaint = complaint_of(is_at_terminal ? readable_error(e) : e);
  auto next = next_step(e, s.options(), runtime::system_clock_source()());
  const auto& name = command.get_name();
  if (e.code == errc::unauthenticated && name == "join")
    next = "Ask an administrator for a new token from `custos server token`.";
  else if ((name == "join" || name == "init" || name == "login") &&
           (e.code == errc::unauthenticated || e.code == errc::forbidden))
    next.clear(); // These commands need no login, and their errors name the next step.
  else if (next.empty() && e.code == errc::unavailable &&
           (s.uses_nodes() || e.reason == cause::connection_refused))
    next = "Check that most servers are running, and that this machine can reach them.";
  if (e.code == errc::not_found && s.refused_by_server()) {
    const auto unknown = find_unknown_name(s, command);
    if (unknown && is_at_terminal && e.reason == cause::no_such_object)
      complaint = complaint_of(make_error(e.code, about_unknown(*unknown)));
    else if (unknown && unknown->meant)
      next = "There is no " + unknown->typed + ": did you mean " + *unknown->meant + "?";
  }
  return next.empty() ? complaint : complaint + "\n" + next;
}

} // namespace

void explain_failure(const error& e, session& s, const CLI::App& command) {
  std::cerr << failure_text(e, s, command) << "\n";
}

} // namespace custos::cli
