#include "cli/rekey/rekey_secret.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/disaster/recovery_setup.hpp"

namespace custos::cli {

namespace {

std::filesystem::path rekey_recipient_file(const std::filesystem::path& login) {
  return login / "rekey-recipient.pub";
}

bool is_made_by_this_rekey(const session& s, const crypto::key& key) {
  const auto noted =
      files::read_text_file(rekey_recipient_file(s.options().context), files::pem_file_bytes_max);
  return noted && *noted == key.public_pem();
}

} // namespace

result<std::optional<secret_replacement>> plan_rekey_secret(session& s, const secret_arguments& a,
                                                            bool has_passphrase) {
  CUSTOS_TRY(const auto site_key, read_recovery_key(s));
  CUSTOS_TRY(const auto servers, servers_with_secret(s, site_key));
  const bool is_exposed = site_key && !servers.empty();
  if (!a.given() && !is_exposed && (site_key || has_passphrase))
    return std::optional<secret_replacement>();
  const auto where = text::printable(text::joined(servers));
  auto secret = new_secret::prepare(s, a);
  if (!secret && !a.given())
    secret.failure().message.insert(
        0, is_exposed ? "the recovery secret was stored on " + where + ", so a rekey replaces it: "
                      : "the site has no recovery secret for the backup of its new keys. Add "
                        "--passphrase-file, or ");
  CUSTOS_CHECK(secret);
  const bool is_current = site_key && site_key.public_pem() == secret->key().public_pem();
  if (secret->is_reused() && !is_made_by_this_rekey(s, secret->key()))
    return secret_file_is_taken(a.file);
  if (is_current && is_exposed)
    return field_error(errc::invalid_argument,
                       a.recipient.empty() ? "--secret-file" : "--recovery-recipient",
                       "this is the secret that was stored on " + where + ". Name a new one");
  if (is_current)
    return std::optional<secret_replacement>();
  std::string effect = "The site gets its first recovery secret, which turns on daily backups.";
  if (site_key)
    effect = "The recovery secret is replaced" +
             (is_exposed ? ", because it was stored on " + where : "") +
             ". Earlier backups still need the old one.";
  return std::optional(secret_replacement{*std::move(secret), std::move(effect)});
}

result<void> replace_rekey_secret(session& s, const secret_replacement& planned) {
  CUSTOS_CHECK(files::replace_file(rekey_recipient_file(s.options().context),
                                   as_bytes(planned.secret.key().public_pem()), 0644));
  return install_secret(s, planned.secret);
}

result<void> forget_rekey_secret(const std::filesystem::path& login) {
  const auto file = rekey_recipient_file(login);
  if (std::error_code failed; std::filesystem::remove(file, failed), failed)
    return field_error(errc::storage_failure, file, failed.message());
  return {};
}

} // namespace custos::cli
