#pragma once
// The documents that say which hosts a change affects, and which hosts are locked out now.

#include "actors/protocol/document.hpp"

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

  [[nodiscard]] auto parts() const { return std::tie(loses, gains, denials, is_tpm_unknown); }
  [[nodiscard]] bool is_none() const {
    return loses.empty() && gains.empty() && denials.empty() && !is_tpm_unknown;
  }
  friend bool operator<(const host_effect& a, const host_effect& b) {
    return a.parts() < b.parts();
  }
};
BOOST_DESCRIBE_STRUCT(host_effect, (), (loses, gains, denials, is_tpm_unknown))

struct effect_group {
  host_effect effect;
  std::vector<std::string> hosts;
};
BOOST_DESCRIBE_STRUCT(effect_group, (), (effect, hosts))

/// A page of the hosts that a node has judged. It leaves out those that are not affected.
struct effects_page {
  std::vector<effect_group> groups;
  std::vector<unmatched_name> unmatched; ///< Only the first page has these.
  std::string next;                      ///< This is `after` of the next page, or empty.
};
BOOST_DESCRIBE_STRUCT(effects_page, (), (groups, unmatched, next))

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
  std::vector<std::string> unknown; ///< These are the reasons why there may be more hosts.
};
BOOST_DESCRIBE_STRUCT(change_impact, (), (losing, gaining, providers, denials, unmatched, unknown))

/// Attested hosts that have keys of a provider and cannot open them.
struct lockout {
  std::string provider;
  host_sample hosts = {};
};
BOOST_DESCRIBE_STRUCT(lockout, (), (provider, hosts))

} // namespace custos::protocol
