#include "runtime/cli/next_step.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/shell_word.hpp"
#include "runtime/cli/known_names.hpp"
#include "runtime/usage/nearest.hpp"

#include <algorithm>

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
         " --node URL`; without one, `custos cluster recover` does it on a stopped node.";
}

} // namespace

std::string next_step(const error& e, const global_options& given, std::int64_t now) {
  // What is said of a vCenter is nothing about the coordinator, and complete.
  if (e.field.starts_with("--from"))
    return "";
  // An error about the connection names the URL, one that a server answered does not.
  if (e.code == errc::forbidden && e.field.starts_with("https://"))
    return "--ca has to hold the CA that issued it: the ca.crt of `custos cluster init`, and the "
           "coordinator's own certificate if it made that itself.";
  const bool unanswered = e.code == errc::unavailable || e.code == errc::timeout;
  const bool unknown = e.code == errc::unauthenticated || e.code == errc::forbidden;
  if ((unanswered || unknown) && !given.certificate.empty())
    if (auto expired = about_expired(given.certificate, now); !expired.empty())
      return expired;
  if (unanswered && !given.coordinator.empty() && e.field.starts_with(given.coordinator))
    return "Is custos-coordinator running there? If it is elsewhere, change --coordinator.";
  if (unknown && given.certificate.empty() && given.user.empty())
    return "Say who you are: --cert and --key with your client certificate, or --user.";
  return "";
}

std::string meant_name(session& s, const CLI::App& command) {
  const auto path = command.get_parent()->get_name() + " " + command.get_name();
  for (const auto* const o : command.get_options()) {
    if (o->count() != 1 || o->get_type_name() != "TEXT")
      continue;
    const auto typed = o->as<std::string>();
    const auto known = known_names(s, path, o->get_name(o->get_positional()));
    if (std::find(known.begin(), known.end(), typed) != known.end())
      continue;
    if (const auto meant = runtime::usage::nearest(typed, known))
      return "There is no " + typed + ": did you mean " + *meant + "?";
  }
  return "";
}

} // namespace custos::cli
