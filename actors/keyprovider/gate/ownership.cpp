#include "actors/keyprovider/gate/ownership.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/refusal.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

/// The name does not start with "gate-", because released agents would then discard their token and
/// all of their kept keys.
error owner_refusal(std::string message) {
  return refusal(errc::forbidden, "key-owner", std::move(message));
}

bool is_in_group(const key_user& user, std::string_view group) {
  const auto found = user.config.host_groups.find(group);
  return found != user.config.host_groups.end() && protocol::is_member(found->second, user.host);
}

/// Returns null if the host's TPM has neither given nor received keys.
const key_holder* holder_of(const key_user& user) {
  if (user.config.key_holders.empty())
    return nullptr;
  const auto found = user.config.key_holders.find(to_hex(user.tpm));
  return found == user.config.key_holders.end() ? nullptr : &found->second;
}

bool is_machine_key(byte_view context) {
  return as_text(context).starts_with(machine_context_prefix);
}

result<void> check_machine_group(const key_user& user, byte_view context) {
  const auto& group = user.provider.owners.machine_group;
  if (group.empty() || !is_machine_key(context) || is_in_group(user, group))
    return {};
  return owner_refusal("the keys of virtual machines are limited to the host group " + group +
                       "; an administrator can add this host with `custos host-group set " +
                       text::shell_word(group) + " --add " + text::shell_word(user.host) + "`");
}

/// Returns the group that owns the keys of virtual machines, if this is such a key and there is
/// one.
std::string_view machine_group_for(const key_user& user, byte_view context) {
  return is_machine_key(context) ? user.provider.owners.machine_group : std::string_view();
}

result<void> check_host_owner(const key_user& user, const key_owner& owner, byte_view context) {
  // A machine that was encrypted before its provider had a group can then migrate too.
  if (!machine_group_for(user, context).empty())
    return {};
  const auto* const holder = holder_of(user);
  if (owner.id == user.tpm && (holder == nullptr || owner.generation >= holder->first_generation))
    return {};
  const auto name = to_string(owner);
  const auto names_owner = [&name](std::string_view entry) {
    return entry.substr(0, entry.find(' ')) == name;
  };
  if (holder != nullptr && std::ranges::any_of(holder->received, names_owner))
    return {};
  if (is_machine_key(context))
    return owner_refusal("the key of this virtual machine belongs to another host (owner " + name +
                         "); to let machines move between the hosts of a group, an administrator "
                         "can run `custos provider set " +
                         text::shell_word(user.provider.name) + " --machine-group GROUP`");
  return owner_refusal("the key belongs to another host (owner " + name +
                       "); if this host should have that host's keys, an administrator can run "
                       "`custos host give-keys " +
                       text::shell_word(name) + " " + text::shell_word(user.host) + "`");
}

result<void> check_group_owner(const key_user& user, const key_owner& owner) {
  for (const auto& [name, group] : user.config.host_groups)
    if (protocol::is_member(group, user.host) && group_id(name) == owner.id)
      return {};
  return owner_refusal("the key belongs to a host group that does not include " + user.host +
                       "; an administrator can add the host with `custos host-group set`, or "
                       "create the group again under its old name if it was deleted");
}

} // namespace

result<std::optional<key_owner>> owner_for_new_key(const key_user& user, byte_view context,
                                                   std::string_view requested) {
  using maybe_owner = std::optional<key_owner>;
  CUSTOS_CHECK(check_machine_group(user, context));
  const auto text = requested.empty() ? std::string_view(user.provider.owners.new_keys) : requested;
  if (text.empty())
    return maybe_owner();
  const auto choice = parse_owner_choice(text);
  if (!choice)
    return field_error(errc::invalid_argument, "/owner", "expected " + std::string(owner_choices));
  if (user.config.version.number < cluster_version_owners)
    return field_error(errc::unsupported, "/owner",
                       "keys can have owners only after all nodes are upgraded");
  if (choice->kind == owner_kind::group) {
    if (!is_in_group(user, choice->group))
      return owner_refusal(user.host + " is not in the host group " + std::string(choice->group) +
                           ", which would own the key; an administrator can add it with `custos "
                           "host-group set`");
    return maybe_owner({owner_kind::group, group_id(choice->group)});
  }
  if (choice->kind == owner_kind::shared)
    return maybe_owner(key_owner{});
  if (const auto group = machine_group_for(user, context); !group.empty()) {
    if (!requested.empty())
      return owner_refusal("the keys of virtual machines belong to the host group " +
                           std::string(group) + ", so this one cannot belong to a single host");
    return maybe_owner({owner_kind::group, group_id(group)});
  }
  const auto* const holder = holder_of(user);
  return maybe_owner(
      {owner_kind::host, user.tpm, holder == nullptr ? std::uint16_t{0} : holder->generation});
}

result<std::optional<key_owner>> owner_for_old_key(const key_user& user, byte_view context) {
  // Nobody could claim a shared key later.
  if (user.provider.owners.new_keys == "shared")
    return std::optional<key_owner>();
  CUSTOS_TRY(auto owner, owner_for_new_key(user, context));
  // It is unknown where the machine migrates to, so its key must not end up with one host.
  if (owner && owner->kind == owner_kind::host && is_machine_key(context))
    owner = key_owner{};
  return owner;
}

result<void> check_owner(const key_user& user, const std::optional<key_owner>& owner,
                         byte_view context) {
  CUSTOS_CHECK(check_machine_group(user, context));
  if (!owner && user.provider.owners.refuse_unowned)
    return owner_refusal("the key has no owner, and its provider refuses such keys; to rewrap it, "
                         "an administrator first runs `custos provider set " +
                         text::shell_word(user.provider.name) + " --unowned open`");
  if (!owner || owner->kind == owner_kind::shared)
    return {};
  return owner->kind == owner_kind::host ? check_host_owner(user, *owner, context)
                                         : check_group_owner(user, *owner);
}

std::string owner_detail(const key_provider& provider, const std::optional<key_owner>& owner) {
  if (owner)
    return " owner=" + to_string(*owner);
  return provider.owners.new_keys.empty() ? "" : " owner=none";
}

} // namespace custos::keyprovider
