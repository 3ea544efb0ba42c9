#include "cluster/rekey/pending_keys.hpp"

#include "adapters/files/files.hpp"
#include "adapters/http/send_all.hpp"
#include "messages/protocol/client_certificate.hpp"

namespace custos::cluster {

namespace {

constexpr std::chrono::seconds grant_timeout{3};

std::filesystem::path grant_file_of(std::filesystem::path key_file) {
  return key_file.replace_extension(".grant");
}

/// Fails unless the document has a certificate for this key.
result<protocol::granted_access> read_grant(std::string_view text, const crypto::key& key) {
  CUSTOS_TRY(const auto document, json::parse_any(text));
  auto access = protocol::decode<protocol::granted_access>(json::object_in(document));
  CUSTOS_TRY(const auto issued, crypto::certificate_from_pem(as_bytes(access.certificate)));
  if (!issued.public_key().same_public(key))
    return make_error(errc::malformed, "the certificate of the rekey is for another key");
  return access;
}

} // namespace

result<crypto::key> pending_keys::key_for(const std::string& attempt) const {
  if (attempt.empty() || !crypto::from_hex(attempt))
    return field_error(errc::invalid_argument, "/attempt", "expected hexadecimal digits");
  const auto file = folder_ / (attempt + ".key");
  std::error_code failed;
  if (std::filesystem::exists(file, failed))
    return vault_.read(file);
  if (!failed)
    failed = files::make_folders(folder_);
  if (failed)
    return field_error(errc::storage_failure, folder_, failed.message());
  CUSTOS_TRY(auto key, crypto::generate_p256());
  CUSTOS_CHECK(vault_.write(file, key));
  return key;
}

result<std::vector<std::filesystem::path>> pending_keys::files() const {
  std::vector<std::filesystem::path> out;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder_, failed), end; !failed && at != end;
       at.increment(failed))
    if (at->path().extension() == ".key")
      out.push_back(at->path());
  if (failed && failed != std::errc::no_such_file_or_directory)
    return field_error(errc::storage_failure, folder_, failed.message());
  return out;
}

result<bool> pending_keys::fetch_grant(const std::vector<std::string>& node_urls,
                                       const std::string& trusted_pem) const {
  CUSTOS_TRY(const auto all, files());
  http::io_pool pool(1);
  http::client_options options;
  options.trusted_pem = trusted_pem;
  CUSTOS_TRY(const auto client, http::client::create(pool, std::move(options)));
  for (const auto& file : all) {
    CUSTOS_TRY(const auto key, vault_.read(file));
    http::call get("GET", protocol::rekey_grants_path + protocol::key_id_of(key));
    get.timeout = grant_timeout;
    result<void> answered = make_error(errc::unavailable, "no node is known");
    for (const auto& answer : http::send_to_all(*client, node_urls, get)) {
      if (answer && answer->status == 200) {
        CUSTOS_CHECK(read_grant(answer->body, key));
        CUSTOS_CHECK(files::replace_file(grant_file_of(file), as_bytes(answer->body), 0600));
        return true;
      }
      if (answer && answer->status == http_status_of(errc::not_found))
        answered = {};
      else if (!answered)
        answered = answer ? http::error_of(*answer) : answer.failure();
    }
    CUSTOS_CHECK(answered);
  }
  return false;
}

result<std::optional<received_grant>> pending_keys::stored_grant() const {
  CUSTOS_TRY(const auto all, files());
  for (const auto& file : all) {
    if (std::error_code unreadable; !std::filesystem::exists(grant_file_of(file), unreadable))
      continue;
    CUSTOS_TRY(const auto text,
               files::read_octet_file(grant_file_of(file), json::document_bytes_max));
    CUSTOS_TRY(auto key, vault_.read(file));
    CUSTOS_TRY(auto access, read_grant(text, key));
    return std::optional(received_grant{std::move(key), std::move(access)});
  }
  return std::optional<received_grant>();
}

result<void> pending_keys::clear() const {
  // A key that outlived its grant would fetch that grant again.
  CUSTOS_TRY(auto all, files());
  all.push_back(folder_);
  for (const auto& one : all)
    if (std::error_code failed; std::filesystem::remove_all(one, failed), failed)
      return field_error(errc::storage_failure, one, failed.message());
  return files::sync_folder(folder_.parent_path());
}

} // namespace custos::cluster
