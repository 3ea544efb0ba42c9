#pragma once
// The documents that say which hosts a change affects, and which hosts are locked out now.

#include "messages/protocol/document.hpp"

#include <tuple>

namespace custos::protocol {

inline constexpr std::size_t sampled_hosts_max = 100;
inline constexpr std::size_t unmatched_names_max = 32;

/// A number of hosts, and the first sampled_hosts_max of their ids.
struct host_sample {
  std::int64_t count = 0;
  std::vector<std::string> hosts;

  void add(const std::string& host) {
    ++count;
    if (hosts.size() < sampled_hosts_max)
      hosts.push_back(host);
  }
};
BOOST_DESCRIBE_STRUCT(host_sample, (), (count, hosts))

/// A name in a provider's rule or in a host group that matches nothing.
struct unmatched_name {
  std::string object; ///< It is "key-providers/NAME" or "host-groups/NAME".
  std::string kind;   ///< It is image, image_version, host, host_pattern or host_group.
  std::string name, nearest, message;
};
BOOST_DESCRIBE_STRUCT(unmatched_name, (), (object, kind, name, nearest, message))

// ---- what a node answers

/// The providers that a host loses and gains, and the changed denials that match it.
struct host_effect {
  std::vector<std::string> loses, gains, denials;
  /// A denial may match, but the node has not seen the TPM's certificate since it started.
  bool is_tpm_unknown = false;

  bool loses_token = false, gains_token = false;
  bool ran_image = false;   ///< Its last accepted boot was of an image that the change deletes.
  bool is_estimate = false; ///< It must attest again, and the outcome could not be simulated.
  bool is_assumed = false;  ///< It counts as refused, but its evidence was not replayed.

  [[nodiscard]] auto parts() const {
    return std::tie(loses, gains, denials, is_tpm_unknown, loses_token, gains_token, ran_image,
                    is_estimate, is_assumed);
  }
  [[nodiscard]] bool is_none() const { return parts() == host_effect().parts(); }
  friend bool operator<(const host_effect& a, const host_effect& b) {
    return a.parts() < b.parts();
  }
};
BOOST_DESCRIBE_STRUCT(host_effect, (),
                      (loses, gains, denials, is_tpm_unknown, loses_token, gains_token, ran_image,
                       is_estimate, is_assumed))

/// A registered key that a host loses or gains.
struct key_effect {
  std::string host, id, provider;
  std::string name; ///< The host's own, untrusted description of what the key opens.
  bool is_lost = false;
};
BOOST_DESCRIBE_STRUCT(key_effect, (), (host, id, provider, name, is_lost))
inline constexpr std::size_t listed_keys_max = 100;

struct effect_group {
  host_effect effect;
  std::vector<std::string> hosts;
};
BOOST_DESCRIBE_STRUCT(effect_group, (), (effect, hosts))

/// The hosts for which a node could not open keys of a provider, for one reason.
struct key_refusals {
  std::string provider;
  std::string missing_primary_key; ///< This is empty if the reason is another one.
  std::string reason;              ///< The error of the newest refusal.
  std::int64_t at = 0;             ///< The Unix time of the newest refusal.
  host_sample hosts = {};
};
BOOST_DESCRIBE_STRUCT(key_refusals, (), (provider, missing_primary_key, reason, at, hosts))

/// A page of the hosts that a node has judged. It leaves out those that are not affected.
struct effects_page {
  std::vector<effect_group> groups;
  std::vector<unmatched_name> unmatched; ///< Only the first page has these.
  std::string next;                      ///< This is `after` of the next page, or empty.
  std::vector<key_effect> keys;          ///< At most listed_keys_max of them.
  // Only the first page has the following.
  host_sample unjudged; ///< The bound hosts that the change concerns and this node has not judged.
  std::optional<std::int64_t>
      bound;               ///< All bound hosts outside quarantine. Earlier releases omit it.
  host_sample key_holders; ///< The hosts with registered keys of a provider that is deleted.
  std::optional<std::vector<key_refusals>> refused_keys; ///< Earlier releases omit it.
  std::optional<std::int64_t> lost_until = {};           ///< As in host_entry.
};
BOOST_DESCRIBE_STRUCT(effects_page, (),
                      (groups, unmatched, next, keys, unjudged, bound, key_holders, refused_keys,
                       lost_until))

// ---- what the coordinator answers

struct provider_impact {
  std::string provider;
  host_sample losing = {}, gaining = {};
};
BOOST_DESCRIBE_STRUCT(provider_impact, (), (provider, losing, gaining))

struct denial_impact {
  std::string denial;
  host_sample matching = {};
};
BOOST_DESCRIBE_STRUCT(denial_impact, (), (denial, matching))

struct change_impact {
  host_sample losing, gaining; ///< These hosts lose or gain at least one provider.
  std::vector<provider_impact> providers;
  std::vector<denial_impact> denials;
  std::vector<unmatched_name> unmatched;
  std::vector<std::string> unknown;     ///< These are the reasons why there may be more hosts.
  host_sample refused, accepted;        ///< These hosts lose or gain their attestation.
  host_sample image_users, key_holders; ///< These depend on what is deleted, whatever their state.
  std::vector<key_effect> keys;
  std::int64_t unjudged = 0; ///< The bound hosts without a verdict. `unknown` then ends with them.

  std::int64_t assumed = 0; ///< So many of the refused hosts may pass after all.

  [[nodiscard]] bool harms_hosts() const {
    return losing.count + refused.count + key_holders.count > 0;
  }
};
BOOST_DESCRIBE_STRUCT(change_impact, (),
                      (losing, gaining, providers, denials, unmatched, unknown, refused, accepted,
                       image_users, key_holders, keys, unjudged, assumed))

/// Attested hosts that have keys of a provider and cannot open them.
struct lockout {
  std::string provider;
  host_sample hosts = {};
};
BOOST_DESCRIBE_STRUCT(lockout, (), (provider, hosts))

} // namespace custos::protocol
