#include "adapters/tls/groups.hpp"

#include "messages/secrets/openssl_memory.hpp"

#include <array>
#include <memory>
#include <openssl/err.h>
#include <openssl/ssl.h>

namespace custos::tls {

namespace {

std::string& chosen_groups() {
  static std::string groups;
  return groups;
}

auto bare_client_context() {
  return std::unique_ptr<SSL_CTX, decltype(&SSL_CTX_free)>(SSL_CTX_new(TLS_client_method()),
                                                           SSL_CTX_free);
}

/// OpenSSL 3.0 does not tell its own list of groups, so a ClientHello is made, which goes nowhere.
std::string group_of_first_key_share() {
  const auto context = bare_client_context();
  const std::unique_ptr<SSL, decltype(&SSL_free)> client(context ? SSL_new(context.get()) : nullptr,
                                                         SSL_free);
  if (!client)
    return {};
  SSL_set_bio(client.get(), BIO_new(BIO_s_mem()), BIO_new(BIO_s_mem()));
  SSL_connect(client.get());
  EVP_PKEY* made = nullptr;
  if (SSL_get_tmp_key(client.get(), &made) != 1)
    return {};
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> share(made, EVP_PKEY_free);
  if (std::array<char, 64> curve{};
      EVP_PKEY_get_group_name(made, curve.data(), curve.size(), nullptr) == 1)
    return curve.data();
  const char* const type = EVP_PKEY_get0_type_name(made);
  return type == nullptr ? "" : type;
}

} // namespace

result<void> choose_groups(const std::string& groups) {
  if (!groups.empty()) {
    // Options are parsed before start_secure_heap(), which reports it if this has failed.
    static_cast<void>(crypto::wipe_freed_openssl_memory());
    const auto tried = bare_client_context();
    if (!tried || SSL_CTX_set1_groups_list(tried.get(), groups.c_str()) != 1) {
      ERR_clear_error();
      return make_error(errc::invalid_argument,
                        "expected groups that OpenSSL knows, each once, as in " +
                            fast_groups(false));
    }
  }
  chosen_groups() = groups;
  return {};
}

bool use_groups(SSL_CTX* context) {
  return chosen_groups().empty() || SSL_CTX_set1_groups_list(context, chosen_groups().c_str()) == 1;
}

std::string slow_group_of_system() {
  if (!chosen_groups().empty())
    return {};
  auto group = group_of_first_key_share();
  ERR_clear_error();
  // Later versions of OpenSSL begin with X25519MLKEM768.
  return group.starts_with("X25519") || group == "prime256v1" ? "" : group;
}

std::string fast_groups(bool for_fips) {
  const char* const hybrid = for_fips ? "SecP256r1MLKEM768:P-256" : "X25519MLKEM768:X25519:P-256";
  const auto tried = bare_client_context();
  const bool known = tried && SSL_CTX_set1_groups_list(tried.get(), hybrid) == 1;
  ERR_clear_error();
  if (known)
    return hybrid;
  return for_fips ? "P-256" : "X25519:P-256";
}

} // namespace custos::tls
