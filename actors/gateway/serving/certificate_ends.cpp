#include "actors/gateway/serving/certificate_ends.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::gateway {

namespace {

/// Documents were checked when they were written: what does not read here has no end to tell.
std::vector<crypto::certificate> certificates_in(const std::string& pem) {
  auto read = crypto::certificates_from_pem(as_bytes(pem));
  return read ? *std::move(read) : std::vector<crypto::certificate>();
}

void add_key_servers(const key_provider& provider, std::vector<certificate_end>& out) {
  std::map<std::string, crypto::unix_seconds> ends;
  for (const auto& pem : provider.trusted_peer_certificates)
    for (const auto& one : certificates_in(pem)) {
      const auto name = one.common_name();
      auto& last = ends[name.empty() ? one.subject() : name];
      last = std::max(last, one.not_after());
    }
  for (const auto& [name, end] : ends)
    out.push_back({"key-server", provider.name + "/" + name, end});
}

/// Whether `a` is sooner to come than `b`; what has passed comes after everything, the last first.
bool is_next(crypto::unix_seconds a, crypto::unix_seconds b, crypto::unix_seconds now) {
  if ((a > now) != (b > now))
    return a > now;
  return a > now ? a < b : a > b;
}

void add_tpm_ca(const tpm_ca& authority, crypto::unix_seconds now,
                std::vector<certificate_end>& out) {
  certificate_end next{"tpm-ca", authority.name};
  for (const auto& der : authority.certificates)
    if (const auto one = crypto::certificate_from_der(der);
        one && (next.ends == 0 || is_next(one->not_after(), next.ends, now)))
      next.ends = one->not_after();
  if (next.ends != 0)
    out.push_back(std::move(next));
}

} // namespace

std::vector<certificate_end> configured_ends(const config_snapshot& config,
                                             crypto::unix_seconds now) {
  std::vector<certificate_end> out;
  for (const auto& [name, provider] : config.key_providers) {
    if (const auto shown = certificates_in(provider.client_certificate); !shown.empty())
      out.push_back({"provider-client", name, shown.front().not_after()});
    add_key_servers(provider, out);
  }
  const auto& s = config.settings;
  // A key that is not listed always needs its certificate chain.
  if ((s.require_certificate_validation || !s.require_endorsement_keys) &&
      s.ek_certificate_dates != certificate_dates::any_may_expire)
    for (const auto& [name, authority] : config.tpm_cas)
      add_tpm_ca(authority, now, out);
  return out;
}

std::vector<certificate_end> known_ends::of(const config_snapshot& config,
                                            crypto::unix_seconds now) const {
  constexpr crypto::unix_seconds hour_s = 3600;
  const std::lock_guard guard(mutex_);
  if (hour_ != now / hour_s || fingerprint_ != config.fingerprint) {
    ends_ = configured_ends(config, now);
    fingerprint_ = config.fingerprint;
    hour_ = now / hour_s;
  }
  return ends_;
}

boost::json::object json_of(const certificate_end& one) {
  boost::json::object out{{"kind", one.kind}, {"name", one.name}, {"ends", one.ends}};
  if (!one.role.empty())
    out["role"] = one.role;
  return out;
}

} // namespace custos::gateway
