#include "cli/disaster/offline_key.hpp"

namespace custos::cli {

namespace {

result<crypto::secret_bytes> primary_key_in(const backup::cluster_content& content,
                                            const keyprovider::ciphertext_identity& wanted) {
  if (const auto* const found = content.state.find(object_kind::key_provider, wanted.provider)) {
    const auto& provider = std::get<key_provider>(found->value);
    if (provider.type != provider_type::native)
      return make_error(errc::unsupported,
                        "the primary keys of " + wanted.provider +
                            " are on key servers, and not in the backup. Use `custos restore`");
    for (const auto& key : provider.primary_keys)
      if (key.id == wanted.primary_key_id)
        return cluster::sealer(content.data_keys)
            .open(key.key, cluster::primary_key_use(provider.name, key.id));
  }
  return make_error(errc::not_found, "the backup lacks primary key " + wanted.primary_key_id +
                                         " of the provider " + wanted.provider +
                                         ". Use a backup from the time when that key was in use");
}

} // namespace

result<crypto::secret_bytes> open_with_backup(const backup::cluster_content& content,
                                              byte_view ciphertext, byte_view context) {
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  CUSTOS_TRY(const auto primary, primary_key_in(content, parsed.identity));
  CUSTOS_TRY(const auto fresh,
             crypto::aes_kwp_unwrap(primary.reveal_secret(), parsed.wrapped.ciphertext));
  return keyprovider::open_key(parsed, context, fresh);
}

} // namespace custos::cli
