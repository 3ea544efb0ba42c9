#include "messages/protocol/client_certificate.hpp"

#include <algorithm>
#include <charconv>

namespace custos::protocol {

namespace {

/// A principal's name has no spaces, so it cannot imitate this.
constexpr std::string_view generation_prefix = "Custos generation ";
constexpr std::string_view offline_prefix = " offline ";

std::int64_t number_in_subject(const crypto::certificate& one, std::string_view prefix) {
  const auto subject = one.subject();
  std::int64_t out = 0;
  if (const auto at = subject.find(prefix); at != std::string::npos)
    std::from_chars(subject.data() + at + prefix.size(), subject.data() + subject.size(), out);
  return out;
}

} // namespace

std::string key_id_of(const crypto::certificate& one) {
  return crypto::hex(crypto::sha256(one.spki_der()));
}

std::string key_id_of(const crypto::key& one) {
  return crypto::hex(crypto::sha256(one.spki_der()));
}

std::string organization_of(std::int64_t generation, std::int64_t offline_at) {
  auto out =
      generation == 0 ? "Custos" : std::string(generation_prefix) + std::to_string(generation);
  return offline_at == 0 ? out : out.append(offline_prefix).append(std::to_string(offline_at));
}

std::int64_t offline_time_of(const crypto::certificate& one) {
  return number_in_subject(one, offline_prefix);
}

std::int64_t generation_of(const crypto::certificate& one) {
  return number_in_subject(one, generation_prefix);
}

std::int64_t current_generation(const config_snapshot& config, const std::string& name) {
  const auto found = config.withdrawals.find(name);
  return found == config.withdrawals.end() ? 0 : found->second.generation;
}

result<void> check_not_withdrawn(const crypto::certificate& one, const config_snapshot& config) {
  const auto found = config.withdrawals.find(one.common_name());
  if (found == config.withdrawals.end())
    return {};
  const withdrawal& ended = found->second;
  if (generation_of(one) < ended.generation)
    return field_error(errc::forbidden, "client certificate",
                       "this certificate was withdrawn when " + ended.name +
                           " was removed. Ask an administrator for a new login");
  const auto key = key_id_of(one);
  const bool is_unlisted = !crypto::is_undated(one) && !ended.dated_keys.empty() &&
                           std::ranges::count(ended.dated_keys, key) == 0;
  if (is_unlisted || std::ranges::count(ended.keys, key) != 0)
    return field_error(errc::forbidden, "client certificate",
                       "the key of this certificate was withdrawn. Ask an administrator for a new "
                       "login, or for a certificate from `custos cluster certificate`");
  return {};
}

} // namespace custos::protocol
