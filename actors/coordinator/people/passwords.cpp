#include "actors/coordinator/people/passwords.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/pbkdf2.hpp"
#include "adapters/crypto/providers.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

constexpr std::size_t salt_bytes = 16;
constexpr std::size_t hash_bytes = 32;
// Of records that are read: what crypto::scrypt has the memory for.
constexpr std::int64_t n_min = 1 << 14;
constexpr std::int64_t n_max = 1 << 17;
constexpr std::int64_t r_max = 8;
constexpr std::int64_t p_max = 8;
/// New records get the minimum, which takes about as long as scrypt does.
constexpr std::uint32_t pbkdf2_iterations_min = 600'000;
constexpr std::uint32_t pbkdf2_iterations_max = 10'000'000;

/// Returns a record with a new salt, the costs for new passwords, and no hash.
password_record salted_record() {
  password_record out;
  out.salt = crypto::random_bytes(salt_bytes);
  if (!crypto::has_scrypt())
    out.pbkdf2_iterations = pbkdf2_iterations_min;
  return out;
}

result<crypto::secret_bytes> hash_password(const password_record& r, byte_view password) {
  if (r.pbkdf2_iterations != 0)
    return crypto::pbkdf2_sha256(password, r.salt, r.pbkdf2_iterations, hash_bytes);
  return crypto::scrypt(password, r.salt, r.n, r.r, r.p, hash_bytes);
}

result<void> read_password_costs(json::object& o, password_record& out) {
  if (o.has("pbkdf2_sha256_iterations")) {
    CUSTOS_TRY(const auto iterations,
               o.integer("pbkdf2_sha256_iterations", pbkdf2_iterations_min, pbkdf2_iterations_max));
    out.pbkdf2_iterations = static_cast<std::uint32_t>(iterations);
    return {};
  }
  CUSTOS_TRY(const auto n, o.integer("n", n_min, n_max));
  CUSTOS_TRY(const auto r, o.integer("r", 1, r_max));
  CUSTOS_TRY(const auto p, o.integer("p", 1, p_max));
  out.n = static_cast<std::uint64_t>(n);
  out.r = static_cast<std::uint32_t>(r);
  out.p = static_cast<std::uint32_t>(p);
  return {};
}

} // namespace

result<void> check_new_password(byte_view password) {
  if (password.size() < password_bytes_min || password.size() > password_bytes_max)
    return field_error(errc::invalid_argument, "/password",
                       "the password has " + std::to_string(password.size()) +
                           " bytes, and needs " + std::to_string(password_bytes_min) + " to " +
                           std::to_string(password_bytes_max) + ". Choose a " +
                           (password.size() < password_bytes_min ? "longer" : "shorter") + " one");
  return {};
}

result<password_record> record_of(byte_view password) {
  auto out = salted_record();
  CUSTOS_TRY(const auto hash, hash_password(out, password));
  const auto octets = hash.reveal_secret();
  out.hash.assign(octets.begin(), octets.end());
  return out;
}

bool can_be_checked(const password_record& kept) {
  return kept.pbkdf2_iterations != 0 || crypto::has_scrypt();
}

result<bool> is_password(const password_record& kept, byte_view given) {
  // Some FIPS providers fail on a short password, which cannot be right anyway.
  const bool too_short = kept.pbkdf2_iterations != 0 && given.size() < password_bytes_min;
  if (too_short || !can_be_checked(kept)) {
    // This takes as long as the check for a user who does not exist.
    const auto& dummy = dummy_password_record();
    CUSTOS_TRY(const auto unused, hash_password(dummy, dummy.hash));
    return false;
  }
  CUSTOS_TRY(const auto hash, hash_password(kept, given));
  return crypto::equal(hash.reveal_secret(), kept.hash);
}

const password_record& dummy_password_record() {
  static const password_record record = [] {
    auto out = salted_record();
    out.hash = crypto::random_bytes(hash_bytes);
    return out;
  }();
  return record;
}

boost::json::object json_of(const password_record& r) {
  if (r.pbkdf2_iterations != 0)
    return {{"pbkdf2_sha256_iterations", r.pbkdf2_iterations},
            {"salt", crypto::base64url(r.salt)},
            {"hash", crypto::base64url(r.hash)}};
  return {{"n", r.n},
          {"r", r.r},
          {"p", r.p},
          {"salt", crypto::base64url(r.salt)},
          {"hash", crypto::base64url(r.hash)}};
}

result<password_record> read_password_record(json::object o) {
  password_record out;
  CUSTOS_CHECK(read_password_costs(o, out));
  CUSTOS_TRY(out.salt, o.base64url("salt", salt_bytes));
  CUSTOS_TRY(out.hash, o.base64url("hash", hash_bytes));
  CUSTOS_CHECK(o.finish());
  if (out.hash.size() != hash_bytes || out.salt.size() != salt_bytes)
    return field_error(errc::corrupted, "hash", "expected a salt of 16 and a hash of 32 octets");
  return out;
}

} // namespace custos::coordinator
