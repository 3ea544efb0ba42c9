#include "actors/gateway/serving/principal.hpp"

#include "messages/protocol/key_list.hpp"

#include <algorithm>

namespace custos::gateway {

namespace {

constexpr std::size_t peers_remembered_max = 1024;

result<void> check_issued(const crypto::certificate& peer,
                          const std::vector<crypto::certificate>& anchors,
                          crypto::unix_seconds now) {
  crypto::verify_options options;
  options.use = crypto::purpose::tls_client;
  options.now = now;
  if (auto verified = crypto::verify_chain(peer, {}, anchors, options); !verified)
    return field_error(errc::forbidden, "client certificate",
                       "expected a certificate issued by the cluster's authority for client "
                       "authentication and valid now: " +
                           verified.failure().message);
  return {};
}

} // namespace

known_peers::known_peers(std::vector<crypto::certificate> anchors, std::set<std::string> left_keys)
    : anchors_(std::move(anchors)), left_keys_(std::move(left_keys)) {}

bool known_peers::is_left(const crypto::certificate& peer, const config_snapshot& config) const {
  return !left_keys_.empty() && left_keys_.contains(protocol::entry_for(peer).name) &&
         protocol::listed_key(peer, config) == nullptr;
}

result<principal> known_peers::principal_of(const crypto::certificate& peer,
                                            const config_snapshot& config,
                                            crypto::unix_seconds now) const {
  if (!peer)
    return field_error(errc::unauthenticated, "client certificate",
                       "expected a client certificate issued by the cluster's authority");
  const auto id = peer.fingerprint();
  if (!remembers(id, now)) {
    CUSTOS_CHECK(check_issued(peer, anchors_, now));
    remember(id, peer);
  }
  const auto found = config.principals.find(peer.common_name());
  if (found == config.principals.end())
    return field_error(errc::forbidden, "client certificate",
                       "the certificate is ours, but its name has no access. Ask an administrator "
                       "for a new login token");
  CUSTOS_CHECK(is_left(peer, config) ? protocol::check_not_withdrawn(peer, config)
                                     : protocol::check_accepted(peer, config, now));
  return found->second;
}

bool known_peers::remembers(const crypto::sha256_digest& id, crypto::unix_seconds now) const {
  const std::lock_guard guard(mutex_);
  const auto found = issued_.find(id);
  return found != issued_.end() && found->second.from <= now && now < found->second.until;
}

void known_peers::remember(const crypto::sha256_digest& id, const crypto::certificate& peer) const {
  validity whole{peer.not_before(), peer.not_after(), peer};
  for (const auto& anchor : anchors_) {
    whole.from = std::max(whole.from, anchor.not_before());
    whole.until = std::min(whole.until, crypto::expiry_of(anchor));
  }
  const std::lock_guard guard(mutex_);
  if (issued_.size() >= peers_remembered_max)
    issued_.clear();
  issued_.insert_or_assign(id, std::move(whole));
}

std::map<std::string, crypto::unix_seconds> known_peers::ends(const config_snapshot& config) const {
  std::map<std::string, crypto::unix_seconds> out;
  const std::lock_guard guard(mutex_);
  for (const auto& [id, one] : issued_) {
    if (!protocol::check_not_withdrawn(one.shown, config))
      continue;
    auto& last = out[one.shown.common_name()];
    last = std::max(last, one.shown.not_after());
  }
  return out;
}

bool may(role r, access needed) {
  switch (needed) {
  case access::open:
    return true;
  case access::consumer:
  case access::auditor:
    return r == role::auditor || r == role::administrator;
  case access::administrator:
    return r == role::administrator;
  }
  return false;
}

} // namespace custos::gateway
