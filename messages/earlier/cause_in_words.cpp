#include "messages/earlier/cause_in_words.hpp"

#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <optional>
#include <string>
#include <utility>

namespace custos {

namespace {

bool has_words(std::string_view message, std::string_view words) {
  return message.find(words) != std::string_view::npos;
}

std::optional<std::string> words_after(std::string_view message, std::string_view words) {
  const auto at = message.find(words);
  if (at == std::string_view::npos)
    return std::nullopt;
  return std::string(message.substr(at + words.size()));
}

/// Returns one of the causes that only a certain code has.
cause cause_by_code(const error& e) {
  if (e.code == errc::forbidden && has_words(e.message, "expected the privilege"))
    return cause::missing_privilege;
  if (e.code == errc::invalid_argument && has_words(e.message, "/url"))
    return cause::url_refused;
  if (e.code != errc::not_found)
    return cause::none;
  if (e.message.ends_with("is accepted already, so there is nothing to approve"))
    return cause::boot_already_accepted;
  if (has_words(e.message, "there is no") || has_words(e.message, "has seen that host"))
    return cause::no_such_object;
  return cause::none;
}

cause cause_without_facts(const error& e) {
  if (const auto found = cause_by_code(e); found != cause::none)
    return found;
  if (e.check == checks::host_binding && has_words(e.message, "endorsement key"))
    return cause::other_tpm;
  if (has_words(e.message, " is denied by "))
    return cause::denied;
  if (e.message.ends_with("--tpm-endorsement-password-file"))
    return cause::needs_endorsement_password;
  if (has_words(e.message, "/owners"))
    return cause::owners_refused;
  return has_words(e.message, "quarantined") ? cause::quarantined : cause::none;
}

} // namespace

error with_cause_in_words(error e) {
  if (const auto rest = words_after(e.message, "the endorsement key is bound to host "))
    return caused_by(has_words(*rest, ", which is in quarantine") ? cause::tpm_of_quarantined_host
                                                                  : cause::tpm_of_other_host,
                     std::move(e), {.host = rest->substr(0, rest->find_first_of(":,"))});
  if (const auto rest = words_after(e.message, " was withdrawn from the image ");
      rest && has_words(*rest, ". "))
    return caused_by(cause::firmware_withdrawn, std::move(e),
                     {.image = rest->substr(0, rest->find(". "))});
  const auto found = cause_without_facts(e);
  return caused_by(found, std::move(e));
}

bool words_show_failed_attestation(std::string_view message) {
  return message.starts_with("the host is not attested");
}

bool words_show_unknown_image_member(std::string_view message) {
  return has_words(message, "expected audit_only or updates");
}

bool words_show_awaited_backup(std::string_view message) {
  return has_words(message, "waits for a backup");
}

} // namespace custos
