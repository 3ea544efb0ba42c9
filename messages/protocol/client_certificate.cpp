#include "messages/protocol/client_certificate.hpp"

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

namespace custos::protocol {

namespace {

/// A principal's name has no spaces, so it cannot imitate this.
constexpr std::string_view generation_prefix = "Custos generation ";

} // namespace

std::string key_id_of(const crypto::certificate& one) {
  return crypto::hex(crypto::sha256(one.spki_der()));
}

std::string key_id_of(const crypto::key& one) {
  return crypto::hex(crypto::sha256(one.spki_der()));
}

std::string organization_of(std::int64_t generation) {
  return generation == 0 ? "Custos" : std::string(generation_prefix) + std::to_string(generation);
}

std::int64_t generation_of(const crypto::certificate& one) {
  const auto subject = one.subject();
  std::int64_t out = 0;
  if (const auto at = subject.find(generation_prefix); at != std::string::npos)
    std::from_chars(subject.data() + at + generation_prefix.size(), subject.data() + subject.size(),
                    out);
  return out;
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
                       "the key of this certificate was withdrawn when its coordinator was "
                       "removed. Get a new one with `custos cluster certificate`");
  return {};
}

bool needs_successor(const crypto::certificate& one) {
  return one && !crypto::is_undated(one) &&
         one.issuer().find("Custos cluster ") != std::string::npos;
}

http::call successor_call(const crypto::certificate& dated) {
  return {"POST", successor_path,
          boost::json::serialize(boost::json::object{{"certificate", dated.pem()}})};
}

result<crypto::certificate> read_successor(std::string_view answer,
                                           const crypto::certificate& dated,
                                           const std::string& trusted_pem) {
  CUSTOS_TRY(auto o, json::parse_object(answer));
  CUSTOS_TRY(const auto pem, o.string("certificate", files::pem_file_bytes_max));
  CUSTOS_TRY(auto next, crypto::certificate_from_pem(as_bytes(pem)));
  CUSTOS_TRY(const auto anchors, crypto::certificates_from_pem(as_bytes(trusted_pem)));
  const auto has_issued_both = [&](const crypto::certificate& ca) {
    const crypto::verify_options options{.use = crypto::purpose::tls_client,
                                         .ignore_validity = true};
    return crypto::verify_chain(dated, {}, {ca}, options) &&
           crypto::verify_chain(next, {}, {ca}, options);
  };
  if (crypto::is_undated(next) && next.subject() == dated.subject() &&
      next.spki_der() == dated.spki_der() && std::ranges::any_of(anchors, has_issued_both))
    return next;
  return make_error(errc::malformed,
                    "the node has sent a certificate that cannot replace that of " +
                        dated.common_name());
}

} // namespace custos::protocol
