#include "cli/cluster/backup_files.hpp"

#include "actors/coordinator/inventory/inventory.hpp"
#include "actors/coordinator/people/accounts.hpp"
#include "adapters/files/files.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/process/private_key_file.hpp"
#include "adapters/text/text.hpp"
#include "cli/inputs.hpp"
#include "cli/session.hpp"
#include "cluster/backup/recovery_secret.hpp"
#include "runtime/program/identity.hpp"

#include <boost/json.hpp>
#include <filesystem>
#include <unistd.h>

namespace custos::cli {

namespace bj = boost::json;
namespace fs = std::filesystem;

namespace {

/// "ab:cd:..." is for people; this is for comparing, too.
std::string fingerprint_of(const crypto::certificate& c) {
  return crypto::hex(c.fingerprint());
}

rocksdb::write_batch batch_of(const backup::coordinator_content& content) {
  rocksdb::write_batch out;
  for (const auto& entry : content.entries)
    out.put(entry.key, entry.value);
  return out;
}

/// The coordinator must be able to read what it will find.
result<void> check_entries(const backup::coordinator_content& content) {
  const auto store = rocksdb::make_memory_store();
  if (!content.entries.empty())
    CUSTOS_CHECK(store->write(batch_of(content)));
  if (auto opened = coordinator::inventory::open(store); !opened)
    return opened.failure();
  if (auto opened = coordinator::accounts::open(store); !opened)
    return opened.failure();
  return {};
}

} // namespace

void opener_arguments::add_to(CLI::App* command) {
  add_file(command, "--passphrase-file", passphrase_file,
           "File with the passphrase or the recovery secret");
  add_file(command, "--recipient-key", recipient_key,
           "PEM file: private key of the recipient, P-256");
}

namespace {

/// The text is wiped.
crypto::secret_ptr passphrase_of(std::string& text) {
  std::string_view phrase(text);
  for (const char end : {'\n', '\r'})
    if (phrase.ends_with(end))
      phrase.remove_suffix(1);
  auto out = std::make_shared<const crypto::secret_bytes>(as_bytes(phrase));
  crypto::wipe(text.data(), text.size());
  return out;
}

/// Tries a passphrase as it is, as a recovery secret, and without the blanks around it.
result<crypto::secret_bytes> content_key_by(const backup::header& head,
                                            const backup::opener& with) {
  auto key = backup::content_key_of(head, with);
  const auto* const passphrase = std::get_if<crypto::secret_ptr>(&with);
  if (key || passphrase == nullptr || key.failure().code != errc::forbidden)
    return key;
  key.failure().message = "the backup does not open with this passphrase or recovery secret. Check "
                          "its spelling, or try an earlier one or --recipient-key";
  const auto words = without_blanks(**passphrase);
  if (const auto derived = backup::recovery_key_of(*words))
    if (auto recovered = backup::content_key_of(head, *derived))
      return recovered;
  if (words->size() != (*passphrase)->size())
    if (auto trimmed = backup::content_key_of(head, words))
      return trimmed;
  return key;
}

/// Backups of 0.1 may be sealed under a passphrase with the byte order mark of its file.
result<crypto::secret_bytes> content_key_of(const backup::header& head,
                                            const opener_arguments& with) {
  CUSTOS_TRY(const auto opener, with.read());
  auto key = content_key_by(head, opener);
  if (key || with.passphrase_file.empty())
    return key;
  auto octets = files::read_octet_file(with.passphrase_file, backup::passphrase_bytes_max + 2);
  if (!octets || text::to_utf8(*octets)->view() == *octets)
    return key;
  auto as_it_was = backup::content_key_of(head, backup::opener(passphrase_of(*octets)));
  return as_it_was ? std::move(as_it_was) : std::move(key);
}

} // namespace

result<crypto::secret_ptr> read_passphrase(const std::string& file) {
  CUSTOS_TRY(auto text, files::read_text_file(file, backup::passphrase_bytes_max + 2));
  return passphrase_of(text);
}

crypto::secret_ptr without_blanks(const crypto::secret_bytes& passphrase) {
  constexpr std::string_view blanks = " \t\r\n";
  auto words = as_text(passphrase.reveal_secret());
  words.remove_prefix(std::min(words.size(), words.find_first_not_of(blanks)));
  words = words.substr(0, words.find_last_not_of(blanks) + 1);
  return std::make_shared<const crypto::secret_bytes>(as_bytes(words));
}

result<void> opener_arguments::take_passphrase() {
  if (!given() && ::isatty(STDIN_FILENO) == 1) {
    CUSTOS_TRY(auto typed, runtime::read_password("", "the backup (the recovery secret)", false));
    passphrase = std::make_shared<const crypto::secret_bytes>(std::move(typed));
  } else if (!passphrase_file.empty() && recipient_key.empty()) {
    CUSTOS_TRY(passphrase, read_passphrase(passphrase_file));
  }
  return {};
}

result<backup::opener> opener_arguments::read() const {
  if (passphrase)
    return backup::opener(passphrase);
  if (passphrase_file.empty() == recipient_key.empty())
    return field_error(errc::invalid_argument, "--passphrase-file",
                       "expected either --passphrase-file or --recipient-key");
  if (!recipient_key.empty()) {
    CUSTOS_TRY(auto key, runtime::read_private_key(recipient_key));
    return backup::opener(std::move(key));
  }
  CUSTOS_TRY(auto phrase, read_passphrase(passphrase_file));
  return backup::opener(std::move(phrase));
}

result<std::unique_ptr<backup_file>> read_backup(const std::string& file) {
  auto out = std::make_unique<backup_file>();
  CUSTOS_TRY(out->octets, files::read_text_file(file, backup::file_bytes_max));
  auto parts = backup::read_file(as_bytes(out->octets));
  if (!parts) {
    auto e = std::move(parts).failure();
    e.message = (e.field.empty() ? "" : e.field + ": ") + e.message;
    e.field = file;
    return e;
  }
  out->parts = *std::move(parts);
  return out;
}

bj::object summary_of(const backup::header& head) {
  const auto& about = head.about;
  bj::object objects;
  for (const auto& [kind, count] : about.objects)
    objects[kind] = count;
  bj::array recipients;
  for (const auto& r : head.recipients)
    recipients.push_back(r.how == backup::recipient::way::passphrase
                             ? bj::object{{"type", "passphrase"}}
                             : bj::object{{"type", "p256"}, {"thumbprint", r.thumbprint}});
  bj::object out{{"kind", std::string(to_string(about.kind))},
                 {"id", about.id},
                 {"name", about.name},
                 {"created", about.created},
                 {"program", about.program}};
  if (about.kind == backup::content_kind::cluster) {
    out["cluster_id"] = about.cluster_id;
    out["revision"] = about.revision;
  }
  if (about.history)
    out["era"] = about.history->era.number;
  out["fingerprint"] = about.fingerprint;
  out["objects"] = std::move(objects);
  out["signer"] =
      bj::object{{"subject", about.signer.subject()}, {"sha256", fingerprint_of(about.signer)}};
  out["recipients"] = std::move(recipients);
  out["sealed_bytes"] = head.sealed.bytes;
  return out;
}

result<backup_content> open_backup(const backup::opened_file& file,
                                   const crypto::secret_bytes& content_key) {
  CUSTOS_TRY(const auto octets, backup::open_content(file, content_key));
  if (file.head.about.kind == backup::content_kind::cluster) {
    CUSTOS_TRY(auto content, backup::read_cluster_content(file.head.about, octets));
    return backup_content(std::move(content));
  }
  CUSTOS_TRY(auto content, backup::read_coordinator_content(file.head.about, octets));
  CUSTOS_CHECK(check_entries(content));
  return backup_content(std::move(content));
}

result<opened_backup> open_backup(const std::string& file, const opener_arguments& with) {
  CUSTOS_TRY(const auto read, read_backup(file));
  CUSTOS_TRY(const auto key, content_key_of(read->parts.head, with));
  CUSTOS_TRY(auto content, open_backup(read->parts, key));
  return opened_backup{read->parts.head, std::move(content)};
}

result<const backup::cluster_content*> cluster_content_of(const opened_backup& backup,
                                                          const std::string& file) {
  if (const auto* const content = std::get_if<backup::cluster_content>(&backup.content))
    return content;
  return field_error(errc::invalid_argument, file,
                     "expected the backup of a trust authority cluster");
}

result<void> restore_coordinator(const std::string& data_dir,
                                 const backup::coordinator_content& content) {
  CUSTOS_CHECK(check_entries(content));
  std::error_code failed;
  if (fs::create_directories(data_dir, failed))
    fs::permissions(data_dir, fs::perms::owner_all, failed);
  if (failed)
    return field_error(errc::storage_failure, "--data-dir", failed.message());
  const auto folder = data_dir + "/";
  for (const std::string name : {"db", "group", "coordinator.crt", "coordinator.key"})
    if ((!name.starts_with("coordinator.") || !content.certificate_pem.empty()) &&
        fs::exists(folder + name, failed))
      return field_error(errc::already_exists, folder + name,
                         "the data directory holds a coordinator already");
  files::temporary_folder fresh;
  if (!fresh.make(folder + ".restore-"))
    return field_error(errc::storage_failure, data_dir, "no folder can be made there");
  {
    CUSTOS_TRY(const auto store, rocksdb::open_store(fresh.path() / "db", {true}));
    if (!content.entries.empty())
      CUSTOS_CHECK(store->write(batch_of(content)));
  }
  CUSTOS_CHECK(files::sync_folder(fresh.path() / "db"));
  if (!content.certificate_pem.empty()) {
    const std::array key{content.private_key.reveal_secret()};
    CUSTOS_CHECK(files::write_new_file(folder + "coordinator.key", key, 0600));
    const std::array certificate{as_bytes(content.certificate_pem)};
    CUSTOS_CHECK(files::write_new_file(folder + "coordinator.crt", certificate, 0644));
  }
  if (!content.principal_pem.empty() && !fs::exists(folder + "principal.crt", failed)) {
    CUSTOS_CHECK(
        files::replace_file(folder + "principal.key", content.principal_key.reveal_secret(), 0600));
    CUSTOS_CHECK(
        files::replace_file(folder + "principal.crt", as_bytes(content.principal_pem), 0644));
  }
  fs::rename(fresh.path() / "db", folder + "db", failed);
  if (failed)
    return field_error(errc::storage_failure, data_dir, failed.message());
  return files::sync_folder(data_dir);
}

} // namespace custos::cli
