#include "cluster/secrets/node_key.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/providers.hpp"
#include "adapters/files/secret_file.hpp"
#include "adapters/json/json.hpp"
#include "adapters/octets/fields.hpp"
#include "adapters/tpm/host_tpm.hpp"
#include "cluster/secrets/node_key_detail.hpp"

#include <algorithm>

namespace custos::cluster {

namespace fs = std::filesystem;
using namespace node_key_detail;

namespace {

constexpr std::string_view derivation = "custos-node-key-v1";
constexpr std::uint8_t sealed_file_version = 1;
constexpr std::size_t sealed_file_bytes_max = 4096;
/// In node-key.tpm: append only.
enum sealed_tag : std::uint8_t { tag_public = 1, tag_private, tag_parent_name };

// ---- credential ---------------------------------------------------------------------------------

result<crypto::secret_bytes> from_credential(const record& r, const node_key_access& access) {
  if (access.credentials_dir.empty())
    return key_error(errc::not_found,
                     "the node key comes from the systemd credential " + r.choice.credential +
                         ", and $CREDENTIALS_DIRECTORY is not set: give it to the service with "
                         "LoadCredential= or LoadCredentialEncrypted=");
  CUSTOS_TRY(const auto secret,
             files::read_secret_file(access.credentials_dir / r.choice.credential,
                                     {.field = key_field,
                                      .what = "credential",
                                      .bytes_min = credential_bytes_min,
                                      .bytes_max = credential_bytes_max,
                                      .root_group_may_read = true,
                                      .root_accepts_any_owner = access.is_of_service}));
  return crypto::hkdf_sha256(secret.reveal_secret(), r.salt, as_bytes(derivation), node_key_bytes);
}

// ---- passphrase ---------------------------------------------------------------------------------

result<crypto::secret_bytes> read_passphrase(const node_key_access& access, std::size_t bytes_min) {
  if (access.passphrase_file.empty())
    return key_error(errc::not_found,
                     "the node key comes from a passphrase: give the file with it, "
                     "--node-key-passphrase-file (to rotate-node-key the present one by "
                     "--current-passphrase-file)");
  CUSTOS_TRY(auto text,
             files::read_secret_file(access.passphrase_file,
                                     {.field = key_field,
                                      .what = "passphrase",
                                      .bytes_max = passphrase_bytes_max + 2,
                                      .root_group_may_read = true, // it may be a credential
                                      .may_be_stream = true,
                                      .root_accepts_any_owner = access.is_of_service}));
  const auto is_break = [](std::uint8_t c) { return c == '\n' || c == '\r'; };
  auto size = text.size();
  for (int i = 0; i < 2 && size > 0 && is_break(text.reveal_secret()[size - 1]); ++i)
    --size;
  text.shrink(size);
  if (size < bytes_min || size > passphrase_bytes_max)
    return key_error(errc::invalid_argument, "expected a passphrase of " +
                                                 std::to_string(bytes_min) + " to " +
                                                 std::to_string(passphrase_bytes_max) + " bytes");
  return text;
}

result<crypto::secret_bytes> from_passphrase(const record& r, const node_key_access& access,
                                             std::size_t bytes_min) {
  if (!crypto::has_scrypt())
    return key_error(errc::unsupported,
                     "a node key from a passphrase needs scrypt, which OpenSSL does not offer in "
                     "FIPS mode: use --node-key tpm or credential:NAME. To change the key of an "
                     "existing node, run `custos cluster rotate-node-key` outside FIPS mode");
  CUSTOS_TRY(const auto text, read_passphrase(access, bytes_min));
  return crypto::scrypt(text.reveal_secret(), r.salt, r.cost.n, r.cost.r, r.cost.p, node_key_bytes);
}

// ---- tpm ----------------------------------------------------------------------------------------

/// The TPM's own words, and what to do.
error about_tpm(error e, const record& r) {
  if (e.code == errc::forbidden)
    e.message += ": " + text_of(r.choice) +
                 ". If the machine was changed on purpose, boot it as it was and change the node "
                 "key, or let the node leave and join again";
  else if (e.code == errc::corrupted)
    e.message += ". The node key is lost: let the node leave and join again. On the only "
                 "server, run `custos server set-aside` and `custos restore`";
  else if (e.field == tpm::owner_password_option || e.field == tpm::endorsement_password_option) {
    const std::string hierarchy = e.field == tpm::owner_password_option ? "owner" : "endorsement";
    e.message = "the TPM's " + hierarchy +
                " hierarchy has a password, which no node is told: take " +
                "it away with `tpm2_changeauth -c " + hierarchy + " -p PASSWORD`";
  }
  e.message = "node key: " + e.message;
  e.field = "node_key";
  return e;
}

template <class T>
result<T> with_tpm(result<T> r, const record& of) {
  if (r)
    return r;
  return about_tpm(std::move(r).failure(), of);
}

result<void> seal_by_tpm(const fs::path& folder, const record& r, const node_key_access& access,
                         const crypto::secret_bytes& key) {
  CUSTOS_TRY(const auto tpm, with_tpm(tpm::host_tpm::open(access.tcti), r));
  CUSTOS_TRY(const auto sealed, with_tpm(tpm->seal(key, r.choice.pcrs), r));
  // Found out now, not at the next start.
  CUSTOS_TRY(const auto opened, with_tpm(tpm->unseal(sealed, r.choice.pcrs), r));
  if (!crypto::equal(opened.reveal_secret(), key.reveal_secret()))
    return key_error(errc::tpm_failure, "the TPM gave back another secret than it sealed");
  const auto octets = write_fields(sealed_file_version, {{tag_public, sealed.public_area},
                                                         {tag_private, sealed.private_area},
                                                         {tag_parent_name, sealed.parent_name}});
  return files::create_secret_file(folder / sealed_file, octets.reveal_secret(), key_field);
}

result<tpm::sealed_object> read_sealed_file(const fs::path& file) {
  CUSTOS_TRY(const auto octets, files::read_secret_file(file, {.field = key_field,
                                                               .what = "sealed node key",
                                                               .bytes_max = sealed_file_bytes_max,
                                                               .root_accepts_any_owner = true}));
  const auto fields = read_fields(sealed_file_version, octets.reveal_secret());
  if (!fields)
    return key_error(errc::corrupted, file.string() + ": " + fields.failure().message);
  tpm::sealed_object out;
  for (const auto& [tag, part] :
       {std::pair{tag_public, &out.public_area}, std::pair{tag_private, &out.private_area},
        std::pair{tag_parent_name, &out.parent_name}}) {
    const auto value = one_field(*fields, tag);
    if (!value)
      return key_error(errc::corrupted, file.string() + ": " + value.failure().message);
    *part = to_bytes(*value);
  }
  return out;
}

result<crypto::secret_bytes> from_tpm(const fs::path& folder, const record& r,
                                      const node_key_access& access) {
  CUSTOS_TRY(const auto sealed, read_sealed_file(folder / sealed_file));
  CUSTOS_TRY(const auto tpm, with_tpm(tpm::host_tpm::open(access.tcti), r));
  auto key = tpm->unseal(sealed, r.choice.pcrs);
  // What does not even unmarshal was changed, too.
  if (!key && key.failure().code == errc::malformed)
    key.failure().code = errc::corrupted;
  if (key && key->size() != node_key_bytes)
    return key_error(errc::corrupted, "the TPM unsealed something that is no node key");
  return with_tpm(std::move(key), r);
}

// ---- all of them --------------------------------------------------------------------------------

result<crypto::secret_bytes> make_material(const fs::path& folder, const record& r,
                                           const node_key_access& access) {
  switch (r.choice.source) {
  case node_key_source::file:
    return create_node_key_file(folder / key_file);
  case node_key_source::credential:
    return from_credential(r, access);
  case node_key_source::passphrase:
    return from_passphrase(r, access, passphrase_bytes_min);
  case node_key_source::tpm: {
    auto key = crypto::random_secret(node_key_bytes);
    CUSTOS_CHECK(seal_by_tpm(folder, r, access, key));
    return key;
  }
  }
  return key_error(errc::unsupported, "expected a source of the node key");
}

} // namespace

result<node_key> make_node_key(const fs::path& folder, const node_key_request& request) {
  const auto r = new_record(request.choice);
  CUSTOS_TRY(auto key, make_material(folder, r, request.access));
  CUSTOS_CHECK(
      files::create_secret_file(folder / record_file, as_bytes(write_record(r)), key_field));
  CUSTOS_CHECK(files::sync_secret_folder(folder));
  return node_key{r.id, r.choice, std::make_shared<const crypto::secret_bytes>(std::move(key))};
}

result<node_key> read_node_key(const fs::path& folder, const node_key_access& access) {
  CUSTOS_TRY(const auto r, read_record(folder));
  return key_of_record(folder, r, access);
}

result<node_key> node_key_detail::key_of_record(const fs::path& folder, const record& r,
                                                const node_key_access& access) {
  const auto read = [&]() -> result<crypto::secret_bytes> {
    switch (r.choice.source) {
    case node_key_source::credential:
      return from_credential(r, access);
    case node_key_source::passphrase:
      return from_passphrase(r, access, 1);
    case node_key_source::tpm:
      return from_tpm(folder, r, access);
    case node_key_source::file:
      break;
    }
    return read_node_key_file(folder / key_file);
  };
  CUSTOS_TRY(auto key, read());
  return node_key{r.id, r.choice, std::make_shared<const crypto::secret_bytes>(std::move(key))};
}

error wrong_node_key(const node_key_choice& choice) {
  std::string why;
  switch (choice.source) {
  case node_key_source::file:
    why = "node.key belongs to another node";
    break;
  case node_key_source::credential:
    why = "the credential " + choice.credential + " is not the one the node was made with";
    break;
  case node_key_source::passphrase:
    why = "the passphrase is wrong";
    break;
  case node_key_source::tpm:
    why = "node-key.tpm belongs to another node";
    break;
  }
  return key_error(errc::crypto_failure,
                   "the data keys do not open: " + why + ", or what is stored was changed");
}

result<bytes> wrap_secret(const crypto::secret_bytes& node_key,
                          const crypto::secret_bytes& secret) {
  return crypto::aes_kwp_wrap(node_key.reveal_secret(), secret.reveal_secret());
}

result<crypto::secret_bytes> unwrap_secret(const crypto::secret_bytes& node_key,
                                           byte_view wrapped) {
  auto out = crypto::aes_kwp_unwrap(node_key.reveal_secret(), wrapped);
  if (!out)
    return make_error(errc::crypto_failure, "wrapped under another node key, or changed");
  return out;
}

result<crypto::secret_bytes> create_node_key_file(const fs::path& file) {
  auto key = crypto::random_secret(node_key_bytes);
  CUSTOS_CHECK(files::create_secret_file(file, key.reveal_secret(), key_field));
  return key;
}

result<crypto::secret_bytes> read_node_key_file(const fs::path& file) {
  auto key = files::read_secret_file(file, {.field = key_field,
                                            .what = "node key",
                                            .bytes_min = node_key_bytes,
                                            .bytes_max = node_key_bytes});
  if (!key && key.failure().code == errc::not_found)
    key.failure().message += "; without it the secrets of this node cannot be opened: put it back, "
                             "or let the node join again";
  return key;
}

} // namespace custos::cluster
