#include "actors/coordinator/people/wrong_passwords.hpp"

#include "actors/coordinator/bounded_map.hpp"

namespace custos::coordinator {

namespace {

constexpr std::int64_t wrong_password_kept_s = 24 * 3600;

} // namespace

/// No HMAC: its context would keep what the key became in ordinary memory. Nobody sees a digest, so
/// nobody can extend one.
crypto::sha256_digest wrong_passwords::digest_of(std::string_view user, const password_record& kept,
                                                 byte_view password) const {
  const auto of_user = crypto::sha256(as_bytes(user));
  crypto::sha256_digest out{};
  crypto::digest_into(crypto::hash_alg::sha256,
                      {key_.reveal_secret(), kept.hash, of_user, password}, out);
  return out;
}

void wrong_passwords::add(std::string_view user, const password_record& kept, byte_view password,
                          std::int64_t now) {
  const auto digest = digest_of(user, kept, password);
  const std::lock_guard guard(mutex_);
  bounded_entry(last_seen_, digest, wrong_passwords_max, [](std::int64_t seen) { return seen; }) =
      now;
}

bool wrong_passwords::has(std::string_view user, const password_record& kept, byte_view password,
                          std::int64_t now) {
  const auto digest = digest_of(user, kept, password);
  const std::lock_guard guard(mutex_);
  const auto found = last_seen_.find(digest);
  if (found == last_seen_.end() || now - found->second > wrong_password_kept_s)
    return false;
  found->second = now;
  return true;
}

} // namespace custos::coordinator
