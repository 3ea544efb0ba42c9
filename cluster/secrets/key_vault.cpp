#include "cluster/secrets/key_vault.hpp"

#include "adapters/files/files.hpp"
#include "adapters/octets/fields.hpp"
#include "adapters/text/text.hpp"
#include "cluster/secrets/node_key_detail.hpp"

namespace custos::cluster {

namespace {

constexpr std::string_view protected_key_mark = "custos protected key 1 ";
constexpr std::size_t vault_name_chars = 16;

error vault_failure(const std::filesystem::path& path, std::error_code failed) {
  return field_error(errc::storage_failure, path, failed.message());
}

} // namespace

result<key_vault> key_vault::open(const std::filesystem::path& folder,
                                  const node_key_access& access) {
  key_vault out;
  out.folder_ = folder;
  std::error_code failed;
  for (std::filesystem::directory_iterator at(folder, failed), end; !failed && at != end;
       at.increment(failed)) {
    const std::string name = at->path().filename();
    if (name == "current") {
      CUSTOS_TRY(out.current_, files::read_octet_file(at->path(), vault_name_chars));
    } else if (name.size() == vault_name_chars) {
      // The files belong to the coordinator's user, and root's commands need them too.
      CUSTOS_TRY(const auto described, node_key_detail::read_record(at->path(), true));
      auto key = node_key_detail::key_of_record(at->path(), described, access);
      if (!key && key.failure().code == errc::tpm_failure && key.failure().retryable)
        key.failure().code = errc::unavailable;
      CUSTOS_CHECK(key);
      out.node_keys_[name] = key->key;
    }
  }
  if (failed && failed != std::errc::no_such_file_or_directory)
    return vault_failure(folder, failed);
  if (out.protects() && !out.node_keys_.contains(out.current_))
    return field_error(errc::corrupted, folder, "it lacks its current key. Restore the folder");
  return out;
}

result<void> key_vault::change_source(const node_key_request& next) {
  if (const auto failed = files::make_folders(folder_))
    return vault_failure(folder_, failed);
  std::string name;
  if (next.choice.source != node_key_source::file) {
    name = crypto::hex(crypto::random_bytes(vault_name_chars / 2));
    files::temporary_folder unfinished;
    if (!unfinished.make(folder_ / ".new-"))
      return vault_failure(folder_, {errno, std::generic_category()});
    CUSTOS_TRY(const auto made, make_node_key(unfinished.path(), next));
    if (!unfinished.keep_as(folder_ / name))
      return vault_failure(folder_, {errno, std::generic_category()});
    CUSTOS_CHECK(files::sync_folder(folder_));
    node_keys_[name] = made.key;
  }
  CUSTOS_CHECK(files::replace_file(folder_ / "current", as_bytes(name), 0644));
  current_ = name;
  return {};
}

result<void> key_vault::drop_former_sources() {
  for (const auto& [name, key] : node_keys_) {
    if (name == current_)
      continue;
    // A folder that is half deleted must not look like a node key.
    const auto doomed = folder_ / (".old-" + name);
    std::error_code failed;
    std::filesystem::rename(folder_ / name, doomed, failed);
    if (!failed)
      std::filesystem::remove_all(doomed, failed);
    if (failed)
      return vault_failure(doomed, failed);
  }
  std::erase_if(node_keys_, [this](const auto& one) { return one.first != current_; });
  return {};
}

result<crypto::secret_bytes> key_vault::encode(const crypto::key& key) const {
  if (!protects())
    return key.pkcs8_der();
  CUSTOS_TRY(const auto wrapped, wrap_secret(*node_keys_.at(current_), key.pkcs8_der()));
  return concatenate_secret({as_bytes(protected_key_mark), as_bytes(current_ + "\n"), wrapped});
}

result<crypto::key> key_vault::decode(byte_view stored) const {
  const auto text = as_text(stored);
  const auto head_bytes = protected_key_mark.size() + vault_name_chars + 1;
  if (!text.starts_with(protected_key_mark) || text.size() < head_bytes) {
    if (auto der = crypto::private_key_from_pkcs8(stored))
      return der;
    CUSTOS_TRY(const auto pem, text::to_utf8(text));
    return crypto::private_key_from_pem(as_bytes(pem.view()));
  }
  const auto under = node_keys_.find(text.substr(protected_key_mark.size(), vault_name_chars));
  if (under == node_keys_.end())
    return make_error(errc::not_found, "the key is protected by one that is missing from " +
                                           folder_.string() + ". Restore that folder");
  const auto der = unwrap_secret(*under->second, stored.subspan(head_bytes));
  if (!der)
    return make_error(errc::crypto_failure,
                      "the protected key does not open. Check the passphrase or the credential");
  return crypto::private_key_from_pkcs8(der->reveal_secret());
}

result<void> key_vault::write(const std::filesystem::path& file, const crypto::key& key) const {
  CUSTOS_TRY(const auto stored, encode(key));
  return files::replace_file(file, stored.reveal_secret(), 0600);
}

result<crypto::key> key_vault::read(const std::filesystem::path& file) const {
  CUSTOS_TRY(auto stored, files::read_octet_file(file, files::pem_file_bytes_max));
  auto key = decode(as_bytes(stored));
  crypto::wipe(stored.data(), stored.size());
  return key ? std::move(key) : field_error(errc::invalid_argument, file, key.failure().message);
}

} // namespace custos::cluster
