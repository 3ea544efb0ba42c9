#include "cli/cluster/backup_creation.hpp"

#include "adapters/files/output_file.hpp"
#include "adapters/files/read_back.hpp"
#include "adapters/jose/jose.hpp"
#include "cli/cluster/backup_files.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/inputs.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/backup_night.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// What came must be what was asked for, before it is kept for the day it is needed.
result<void> check_answer(const backup::header& head, const crypto::key& recipient,
                          backup::content_kind kind, std::size_t recipients) {
  CUSTOS_TRY(const auto thumbprint, jose::thumbprint(recipient));
  const bool ours = !head.recipients.empty() && head.recipients.size() <= recipients &&
                    head.recipients.front().thumbprint == thumbprint;
  if (!ours || head.about.kind != kind)
    return make_error(errc::malformed, "the server answered with another backup than asked for");
  return {};
}

/// Returns whether the output is a file that can be read back, unlike a pipe.
bool can_read_back(const std::string& file) {
  const auto target = files::find_output(file);
  return !target || !target->is_stream;
}

/// Writes a backup and reads it back. The server then gets a receipt, which makes the backup count.
result<void> store_backup(session& s, const backup_source& from, const std::string& file,
                          std::span<const byte_view> parts) {
  const bool is_file = can_read_back(file);
  CUSTOS_CHECK(files::write_new_output(file, parts, 0600));
  if (!is_file)
    return {};
  CUSTOS_CHECK(files::check_stored(file, parts));
  if (from.is_daily_coordinator)
    return {};
  std::vector<http::header> headers;
  if (from.is_local)
    headers.push_back({"Custos-Consistency", "local"});
  const auto sent = from.node.empty()
                        ? s.ask_text("POST", "/api/custos/v1/backup/receipts", std::string("{}"))
                        : s.exchange(from.node, "POST", protocol::cluster_receipts_path,
                                     std::string("{}"), headers);
  // An earlier release has no such route, and has counted the backup already.
  if (!sent && sent.failure().code != errc::not_found)
    warn(file + " is stored, but `custos status` will not count it, because its receipt failed: " +
         sent.failure().message);
  return {};
}

result<std::unique_ptr<backup_file>> download_backup(session& s, const backup_source& from,
                                                     const crypto::key& recipient,
                                                     const std::string& file) {
  auto out = std::make_unique<backup_file>();
  auto path = from.path;
  if (from.also_for)
    path += from.node.empty() ? std::string("&") + protocol::with_recovery_parameter + "=1"
                              : std::string("&") + protocol::also_for_parameter + "=" +
                                    crypto::base64url(from.also_for.spki_der());
  if (can_read_back(file))
    path.append("&").append(protocol::sends_receipt_parameter).append("=1");
  CUSTOS_TRY(out->octets,
             s.download(from.node, path, bj::object{{"recipient", recipient.public_pem()}},
                        backup::file_bytes_max, from.is_local));
  CUSTOS_TRY(out->parts, backup::read_file(as_bytes(out->octets)));
  CUSTOS_CHECK(check_answer(out->parts.head, recipient,
                            from.node.empty() ? backup::content_kind::coordinator
                                              : backup::content_kind::cluster,
                            from.also_for ? 2 : 1));
  return out;
}

/// Returns the site's recovery key, or none. A backup must not depend on a coordinator, so a
/// failure is only a warning.
crypto::key recovery_key_if_known(const session& s) {
  constexpr std::uint32_t patience_s = 5;
  auto options = s.options();
  // A second session of a user would ask for the password again.
  if (options.coordinator.empty() || !options.user.empty())
    return {};
  options.timeout_s = std::min(options.timeout_s, patience_s);
  session coordinator(options);
  const auto key = read_recovery_key(coordinator);
  if (!key)
    warn("the recovery secret will not open this backup, because its key cannot be read: " +
         key.failure().message);
  return key ? *key : crypto::key();
}

result<crypto::key> needed_recovery_key(const session& s) {
  if (s.options().coordinator.empty())
    return no_way_to_open_backup();
  session coordinator(s.options());
  auto key = read_recovery_key(coordinator);
  return key && !*key ? no_way_to_open_backup() : key;
}

/// This machine never sees the content.
result<backup::header> save_unopened(session& s, const backup_source& from,
                                     const backup_request& a) {
  CUSTOS_TRY(const auto recipient, read_public_key(a.recipient));
  CUSTOS_TRY(const auto got, download_backup(s, from, recipient, a.out));
  CUSTOS_CHECK(store_backup(s, from, a.out, std::array{as_bytes(got->octets)}));
  return got->parts.head;
}

} // namespace

result<opened_backup> save_backup(session& s, const backup_source& from,
                                  const std::vector<backup::addressee>& to,
                                  const std::string& file) {
  CUSTOS_TRY(const auto transport, crypto::generate_p256());
  CUSTOS_TRY(const auto got, download_backup(s, from, transport, file));
  CUSTOS_TRY(const auto key, backup::content_key_of(got->parts.head, transport));
  CUSTOS_TRY(auto content, open_backup(got->parts, key));
  CUSTOS_TRY(const auto line, backup::readdressed(got->parts.head, key, to));
  const std::array parts{as_bytes(line), got->parts.sealed};
  CUSTOS_CHECK(store_backup(s, from, file, parts));
  CUSTOS_TRY(auto head, backup::parse_header(std::string_view(line).substr(0, line.size() - 1)));
  return opened_backup{std::move(head), std::move(content)};
}

result<std::vector<backup::addressee>> addressees_of_passphrase(const std::string& file) {
  CUSTOS_TRY(const auto passphrase, read_passphrase(file));
  CUSTOS_CHECK(backup::check_passphrase(*passphrase));
  std::vector<backup::addressee> out{passphrase};
  if (const auto words = without_blanks(*passphrase);
      words->size() != passphrase->size() && backup::check_passphrase(*words))
    out.emplace_back(words);
  return out;
}

error no_way_to_open_backup() {
  return field_error(errc::invalid_argument, "--passphrase-file",
                     "no recovery secret of the site is known, so nothing would open the backup. "
                     "Add this option or --recipient, or run `custos backup enable`");
}

result<bj::object> create_backup(session& s, const backup_request& a) {
  if (a.node.empty() != a.from_coordinator)
    return field_error(errc::invalid_argument, "--node",
                       "expected either --node or --from-coordinator");
  if (a.out.empty())
    return field_error(errc::invalid_argument, "--out", "expected the file for the backup");
  if (a.local && a.from_coordinator)
    return field_error(errc::invalid_argument, "--local", "expected only with --node");
  if (!a.passphrase_file.empty() && !a.recipient.empty())
    return field_error(errc::invalid_argument, "--passphrase-file",
                       "expected either --passphrase-file or --recipient");
  CUSTOS_CHECK(files::check_new_output(a.out));
  backup_source from{a.node, a.from_coordinator ? coordinator_backup_path : cluster_backup_path,
                     a.local};
  const bool needs_site_key = a.passphrase_file.empty() && a.recipient.empty();
  CUSTOS_TRY(const auto site_key,
             needs_site_key ? needed_recovery_key(s) : recovery_key_if_known(s));
  backup::header head;
  if (a.recipient.empty()) {
    std::vector<backup::addressee> to;
    if (!needs_site_key) {
      CUSTOS_TRY(to, addressees_of_passphrase(a.passphrase_file));
    }
    if (site_key)
      to.emplace_back(site_key);
    CUSTOS_TRY(const auto saved, save_backup(s, from, to, a.out));
    head = saved.head;
  } else {
    from.also_for = site_key;
    CUSTOS_TRY(head, save_unopened(s, from, a));
  }
  auto shown = summary_of(head);
  shown["file"] = a.out;
  return shown;
}

} // namespace custos::cli
