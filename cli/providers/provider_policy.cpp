#include "cli/providers/provider_policy.hpp"

#include "cli/commands.hpp"
#include "messages/configuration/member_name.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

namespace custos::cli {

namespace bj = boost::json;

namespace {

using cluster::member_name;

constexpr std::string_view unset = "default";
constexpr std::string_view claim_names[] = {"image_version", "ima",    "phase", "secure_boot",
                                            "software",      "status", "tpm"};

/// A member of "custos", and the option that sets it. The request is a partial provider, whose
/// values the nodes judge, so it is built from the names of the members and not as a struct.
struct policy_member {
  std::string_view part;
  std::string_view name;
  const char* flag;
  const char* description;
};

const policy_member list_members[] = {
    {member_name(&key_provider::access), member_name(&access_rule::images), "--images",
     "Only hosts that matched one of these base images; none: any image"},
    {member_name(&key_provider::access), member_name(&access_rule::hosts), "--hosts",
     "Only hosts with these ids. A host has to match only one of --hosts, --host-pattern and "
     "--host-groups; none: no ids"},
    {member_name(&key_provider::access), member_name(&access_rule::host_patterns), "--host-pattern",
     "Only hosts whose id matches a pattern such as web-*; none: no patterns"},
    {member_name(&key_provider::access), member_name(&access_rule::host_groups), "--host-groups",
     "Only hosts of these host groups; none: no groups"},
    {member_name(&key_provider::access), member_name(&access_rule::machines), "--machines",
     "Only keys of virtual machines with these names or patterns, such as db-*; none: any key"},
    {member_name(&key_provider::access), member_name(&access_rule::claims), "--claim",
     "Only tokens with this claim: secure_boot=true, ima=true, status=affirming, "
     "image_version=12.8, phase=initramfs, tpm=maker, software=packaged. Repeat a claim to accept "
     "several values. Other claims stay as they are; NAME=none drops one claim, and none all"},
};

const policy_member number_members[] = {
    {member_name(&key_provider::limits), member_name(&call_limits::calls_per_second),
     "--calls-per-second", "Sustained rate of calls for each host; default: 50"},
    {member_name(&key_provider::limits), member_name(&call_limits::burst), "--burst",
     "Maximum burst of calls for each host; default: 500"},
    {member_name(&key_provider::limits), member_name(&call_limits::days_without_node),
     "--days-without-node",
     "Days for which a host may keep keys sealed in its TPM, to start while no node answers; "
     "default: 0, not at all"},
    {member_name(&key_provider::cache), member_name(&cache_policy::primary_key_age_s),
     "--cache-seconds",
     "How long nodes cache a primary key before they fetch it again; default: 900"},
    {member_name(&key_provider::cache), member_name(&cache_policy::grace_s), "--grace-seconds",
     "Maximum age of the cached key while no key server provides it; 0: no grace period; default: "
     "14400"},
    {member_name(&key_provider::rotation), member_name(&rotation_schedule::interval_days),
     "--rotation-days", "Days after which a new primary key is created; 0: never"},
};

const policy_member owner_members[] = {
    {member_name(&key_provider::owners), member_name(&owner_rule::new_keys), "--owner",
     "Who can open a new key: host (the host that created it), group:NAME (a host group) or shared "
     "(every host that the provider admits); default for a new provider: host"},
    {member_name(&key_provider::owners), member_name(&owner_rule::machine_group), "--machine-group",
     "Host group that owns the keys of virtual machines, so that they can migrate; none: each "
     "belongs to its host"},
    {member_name(&key_provider::owners), member_name(&owner_rule::refuse_unowned), "--unowned",
     "What to do with a ciphertext that has no owner: open it for every admitted host, or refuse "
     "it"},
};

/// Returns the current claims, with each one that the options name replaced or dropped.
result<bj::value> claims_of(const std::vector<std::string>& options, const bj::value& current) {
  bj::object given;
  for (const auto& text : options) {
    if (text == cleared)
      continue;
    const auto split = text.find('=');
    if (split == 0 || split == std::string::npos || split + 1 == text.size())
      return field_error(errc::invalid_argument, "--claim",
                         "expected NAME=VALUE, NAME=none or none, got " + text);
    given.emplace(text.substr(0, split), bj::array())
        .first->value()
        .get_array()
        .emplace_back(text.substr(split + 1));
  }
  const bool drops_all = std::ranges::count(options, cleared) != 0;
  auto out = !drops_all && current.is_object() ? current.get_object() : bj::object();
  for (const auto& claim : given) {
    const auto& values = claim.value().get_array();
    const std::string name(claim.key());
    if (std::ranges::count(values, bj::value(cleared)) == 0)
      out[name] = values;
    else if (values.size() > 1)
      return field_error(errc::invalid_argument, "--claim",
                         "expected either " + name + "=none or values of " + name);
    else if (out.erase(name) == 0 && std::ranges::count(claim_names, name) == 0)
      return field_error(errc::invalid_argument, "--claim", "there is no claim " + name);
  }
  return bj::value(std::move(out));
}

result<void> put_number(bj::object& out, const policy_member& m, const std::string& text) {
  if (text == unset) {
    // The coordinator merges a change to "rotation", so a missing member would keep its value.
    if (m.part == member_name(&key_provider::rotation))
      out[m.name] = 0;
    else
      out.erase(m.name);
    return {};
  }
  std::uint32_t number = 0;
  const auto read = std::from_chars(text.data(), text.data() + text.size(), number);
  if (read.ec != std::errc{} || read.ptr != text.data() + text.size())
    return field_error(errc::invalid_argument, m.flag, "expected a number, got " + text);
  out[m.name] = number;
  return {};
}

} // namespace

void provider_policy::add_to(CLI::App* command) {
  command->add_option("--mode", mode_, "Use of the primary key; default: automatic")
      ->check(CLI::IsMember({"automatic", "local", "remote"}));
  for (const auto& m : list_members) {
    auto* const o = command->add_option(m.flag, lists_[m.flag], m.description);
    if (m.name != member_name(&access_rule::claims))
      o->delimiter(',');
  }
  for (const auto& m : number_members)
    command->add_option(m.flag, numbers_[m.flag], m.description);
  for (const auto& m : owner_members) {
    auto* const o = command->add_option(m.flag, owners_[m.flag], m.description);
    if (m.name == member_name(&owner_rule::refuse_unowned))
      o->check(CLI::IsMember({"open", "refuse"}));
  }
}

bool provider_policy::given() const {
  const auto is_given = [](const auto& one) { return !one.second.empty(); };
  return !mode_.empty() || std::any_of(lists_.begin(), lists_.end(), is_given) ||
         std::any_of(numbers_.begin(), numbers_.end(), is_given) || names_owners();
}

bool provider_policy::names_owners() const {
  return std::ranges::any_of(owners_, [](const auto& one) { return !one.second.empty(); });
}

result<bj::object> provider_policy::extension(const bj::object& present) const {
  bj::object out;
  if (!mode_.empty())
    out[member_name(&key_provider::mode)] = mode_ == "automatic" ? "auto" : mode_;
  const auto part_of = [&](const policy_member& m) -> bj::object& {
    if (auto* const begun = out.if_contains(m.part))
      return begun->get_object();
    // When a rotation began, and with which key, is the cluster's to know.
    const auto* const now =
        m.part == member_name(&key_provider::rotation) ? nullptr : present.if_contains(m.part);
    auto& part = out[m.part];
    part = now == nullptr || !now->is_object() ? bj::object() : now->get_object();
    return part.get_object();
  };
  for (const auto& m : list_members)
    if (const auto& list = lists_.at(m.flag); !list.empty()) {
      auto& member = part_of(m)[m.name];
      CUSTOS_TRY(member, m.name == member_name(&access_rule::claims) ? claims_of(list, member)
                                                                     : bj::value(list_of(list)));
    }
  for (const auto& m : number_members)
    if (const auto& text = numbers_.at(m.flag); !text.empty())
      CUSTOS_CHECK(put_number(part_of(m), m, text));
  for (const auto& m : owner_members) {
    const auto& text = owners_.at(m.flag);
    if (m.name == member_name(&owner_rule::machine_group) && text == cleared)
      part_of(m).erase(m.name);
    else if (!text.empty())
      part_of(m)[m.name] = text;
  }
  return out;
}

} // namespace custos::cli
