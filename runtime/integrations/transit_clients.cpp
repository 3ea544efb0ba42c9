#include "runtime/integrations/transit_clients.hpp"

#include "actors/integrations/keyring.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/files/files.hpp"
#include "adapters/files/output_file.hpp"
#include "adapters/files/secret_file.hpp"
#include "adapters/octets/fields.hpp"
#include "adapters/process/consent.hpp"

#include <algorithm>
#include <iostream>
#include <sys/stat.h>
#include <unistd.h>

namespace custos::integrations {

namespace {

namespace fs = std::filesystem;

fs::path client_file(const fs::path& folder, std::string_view name) {
  return folder / std::string(name).append(".json");
}

/// The record of a removed program stays here, so that its data opens if it is added again.
fs::path removed_clients(const fs::path& folder) {
  return folder / ".removed";
}

/// Returns the sources of keys that a program has had, apart from its current one.
std::vector<std::string> earlier_sources(const new_client& wanted, const client_record& current,
                                         const result<client_record>& before) {
  std::set<std::string> all(wanted.also_open.begin(), wanted.also_open.end());
  if (before) {
    all.insert(key_source_name(before->provider, before->host_group));
    if (wanted.also_open.empty())
      all.insert(before->also_open.begin(), before->also_open.end());
  }
  all.erase(key_source_name(current.provider, current.host_group));
  return {all.begin(), all.end()};
}

std::string client_summary(const client_record& record) {
  std::string out = "provider ";
  out.append(record.provider).append(", keys belong to ");
  return out.append(record.host_group.empty() ? "this host" : "host group " + record.host_group);
}

/// A private file keeps its owner and mode, so that its program can still read it.
result<void> replace_token_file(const std::string& file, byte_view content) {
  CUSTOS_TRY(const auto target, files::find_output(file));
  struct stat existing {};
  if (target.is_stream || ::stat(target.path.c_str(), &existing) != 0 ||
      (existing.st_mode & S_IROTH) != 0)
    return files::write_output(file, content, 0600);
  return files::replace_file_as_it_is(target.path, content);
}

result<void> write_client_token(const new_client& wanted, const crypto::secret_bytes& token) {
  const auto line = concatenate_secret({token.reveal_secret(), as_bytes("\n")});
  const auto content = line.reveal_secret();
  if (!wanted.token_file.empty())
    return wanted.replace ? replace_token_file(wanted.token_file, content)
                          : files::write_new_output(wanted.token_file, {&content, 1}, 0600);
  if (!files::write_all(STDOUT_FILENO, content))
    return files::disk_error("cannot write the token to", "standard output");
  return {};
}

/// Returns whether the program has the given settings, and the given file has its token.
bool is_added_already(const new_client& wanted, const client_record& record) {
  const auto is_opened = [&record](const std::string& source) {
    return std::ranges::count(record.also_open, source) != 0 ||
           source == key_source_name(record.provider, record.host_group);
  };
  std::error_code unreadable;
  if ((!wanted.provider.empty() && wanted.provider != record.provider) ||
      (!wanted.host_group.empty() && wanted.host_group != record.host_group) ||
      !std::ranges::all_of(wanted.also_open, is_opened) ||
      !fs::is_regular_file(wanted.token_file, unreadable))
    return false;
  auto line = files::read_text_file(wanted.token_file, client_record_bytes_max);
  if (!line)
    return false;
  const auto digest = crypto::sha256(as_bytes(std::string_view(*line).substr(0, line->find('\n'))));
  crypto::wipe(line->data(), line->size());
  return crypto::equal(record.token_sha256, digest);
}

} // namespace

result<client_record> read_client(const fs::path& folder, std::string_view name) {
  const auto file = client_file(folder, name);
  CUSTOS_TRY(const auto text, files::read_file(file, client_record_bytes_max, "program record"));
  auto record = decode_client_record(as_text(text));
  if (!record)
    return field_error(errc::corrupted, file.string(),
                       "the record is damaged; remove the program and add it again");
  return record;
}

result<void> add_client(const fs::path& folder, const new_client& wanted) {
  ::umask(022); // The service runs as another user, and must be able to enter the folder.
  if (const auto failed = files::make_folders(folder))
    return files::disk_error("cannot create", folder, failed.message());
  const auto lock = files::open_file(folder / ".lock", O_WRONLY | O_CREAT, 0600);
  if (!lock || !files::wait_for_lock(lock))
    return files::disk_error("cannot write to", folder);
  auto existing = read_client(folder, wanted.name);
  if (!existing && existing.failure().code != errc::not_found)
    return existing.failure();
  if (existing && !wanted.replace && is_added_already(wanted, *existing)) {
    std::cerr << wanted.name << " is already added: " << client_summary(*existing) << ".\n";
    return {};
  }
  if (existing && !wanted.replace)
    return field_error(errc::already_exists, wanted.name,
                       "this program already has a token; use --replace to create a new one");
  auto record = existing ? *existing : client_record{"transit", "", {}};
  if (!wanted.provider.empty())
    record.provider = wanted.provider;
  if (!wanted.host_group.empty())
    record.host_group = wanted.host_group;
  record.also_open = earlier_sources(
      wanted, record, existing ? existing : read_client(removed_clients(folder), wanted.name));
  if (record.also_open.size() > key_sources_max)
    return field_error(errc::too_large, "--also-open",
                       "expected at most " + std::to_string(key_sources_max) +
                           " sources. Name those that are still needed");
  if (existing)
    CUSTOS_CHECK(
        runtime::require_consent(wanted.yes, "This ends the current token of " + wanted.name));
  const auto token = new_client_token(wanted.name);
  record.token_sha256 = crypto::digest(crypto::hash_alg::sha256, {token.reveal_secret()});
  CUSTOS_CHECK(write_client_token(wanted, token));
  CUSTOS_CHECK(files::replace_file(client_file(folder, wanted.name),
                                   as_bytes(encode_client_record(record)), 0644));
  std::cerr << "Added " << wanted.name << ": " << client_summary(record) << ".\n";
  return {};
}

result<void> remove_client(const fs::path& folder, const std::string& name, bool yes) {
  const auto file = client_file(folder, name);
  if (::access(file.c_str(), F_OK) != 0 && errno == ENOENT) {
    std::cerr << "There is no program " << name << ". See `custos-transit list`.\n";
    return {};
  }
  CUSTOS_CHECK(runtime::require_consent(yes, "This ends the token of " + name));
  ::mkdir(removed_clients(folder).c_str(), 0700); // A failure shows in the next step.
  if (::rename(file.c_str(), client_file(removed_clients(folder), name).c_str()) != 0)
    return files::disk_error("cannot delete", file);
  CUSTOS_CHECK(files::sync_folder(folder));
  std::cerr << "Removed " << name << ". To decrypt its data, add it again under the same name.\n";
  return {};
}

result<std::set<std::string>> client_names(const fs::path& folder) {
  std::set<std::string> names;
  std::error_code failed;
  for (fs::directory_iterator at(folder, failed); at != fs::end(at); at.increment(failed))
    if (at->path().extension() == ".json")
      names.insert(at->path().stem());
  if (failed && failed != std::errc::no_such_file_or_directory)
    return files::disk_error("cannot read", folder, failed.message());
  return names;
}

result<void> list_clients(const fs::path& folder) {
  CUSTOS_TRY(const auto names, client_names(folder));
  if (names.empty())
    std::cerr << "No program has a token. Create one with `custos-transit add NAME`.\n";
  result<void> outcome;
  for (const auto& name : names)
    if (const auto record = read_client(folder, name)) {
      std::cout << name << ": " << client_summary(*record) << "\n";
      for (const auto& source : record->also_open)
        std::cerr << "  also opens keys of "
                  << (source == registered_key_sources ? "the sources that this host has used"
                                                       : source)
                  << "\n";
    } else {
      outcome = record.failure();
    }
  return outcome;
}

} // namespace custos::integrations
