#include "actors/keyprovider/gate/change_reach.hpp"

#include "messages/key_owner.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

void add_changed_members(change_reach& to, const std::string& name, const config_snapshot& before,
                         const config_snapshot& after) {
  const auto group_in = [&name](const config_snapshot& config) {
    return config.host_groups.contains(name) ? config.host_groups.at(name) : host_group();
  };
  const auto a = group_in(before);
  const auto b = group_in(after);
  to.everyone = to.everyone || a.host_patterns != b.host_patterns;
  std::ranges::set_symmetric_difference(a.hosts, b.hosts, std::inserter(to.hosts, to.hosts.end()));
}

void add_key_users(change_reach& to, const config_command& change, const config_snapshot& before,
                   const register_table& keys) {
  if (change.kind == object_kind::key_revocation) {
    for (const auto& [position, row] : keys.rows())
      if (row.entry.id == change.name)
        to.hosts.insert(row.entry.host);
  } else {
    for (const auto& [name, binding] : before.hosts)
      if (to_hex(tpm_id(binding.ek_spki_sha256)) == change.name)
        to.hosts.insert(name);
  }
}

} // namespace

bool change_reach::concerns(const host_record& host) const {
  return everyone || hosts.contains(host.host) ||
         (host.earlier_acceptance && images.contains(host.earlier_acceptance->image)) ||
         (host.last.accepted ? images.contains(host.last.image) : refused_hosts);
}

bool may_switch_images(const std::vector<config_command>& changes, const config_snapshot& after) {
  const auto writes_image = [](const config_command& c) {
    return c.kind == object_kind::base_image && c.action != config_action::erase;
  };
  return std::ranges::any_of(changes, writes_image) &&
         std::any_of(after.key_providers.begin(), after.key_providers.end(), [](const auto& one) {
           const auto& rule = one.second.access;
           return !rule.images.empty() || rule.claims.size() > rule.claims.count("phase");
         });
}

change_reach reach_of(const std::vector<config_command>& changes, const config_snapshot& before,
                      const config_snapshot& after, const register_table& keys) {
  change_reach out;
  out.everyone = may_switch_images(changes, after);
  for (const auto& change : changes)
    switch (change.kind) {
    case object_kind::host:
    case object_kind::host_boots:
    case object_kind::quarantine:
      out.hosts.insert(change.name);
      break;
    case object_kind::host_group:
      add_changed_members(out, change.name, before, after);
      break;
    case object_kind::key_holder:
    case object_kind::key_revocation:
      add_key_users(out, change, before, keys);
      break;
    case object_kind::base_image:
      out.images.insert(change.name);
      out.refused_hosts = true;
      // After an earlier change, a host may rest on this image although its verdict names another.
      out.everyone = out.everyone || before.base_images.contains(change.name);
      break;
    default:
      out.everyone = true;
    }
  return out;
}

} // namespace custos::keyprovider
