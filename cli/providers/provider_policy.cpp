#include "cli/providers/provider_policy.hpp"

#include "cli/commands.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <charconv>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::string_view unset = "default";

/// A member of "custos", and the option that sets it.
struct policy_member {
  std::string_view part;
  std::string_view name;
  const char* flag;
  const char* description;
};

constexpr policy_member list_members[] = {
    {"access", "images", "--images",
     "Only hosts that matched one of these base images; none: any image"},
    {"access", "hosts", "--hosts",
     "Only hosts with these ids. A host has to match only one of --hosts, --host-pattern and "
     "--host-groups; none: no ids"},
    {"access", "host_patterns", "--host-pattern",
     "Only hosts whose id matches a pattern such as web-*; none: no patterns"},
    {"access", "host_groups", "--host-groups", "Only hosts of these host groups; none: no groups"},
    {"access", "machines", "--machines",
     "Only keys of virtual machines with these names or patterns, such as db-*; none: any key"},
    {"access", "claims", "--claim",
     "Only tokens with this claim: secure_boot=true, ima=true, status=affirming, "
     "image_version=12.8, phase=initramfs, tpm=maker. Repeat a claim to accept several values; "
     "none: any "
     "token"},
};

constexpr policy_member number_members[] = {
    {"limits", "calls_per_second", "--calls-per-second",
     "Sustained rate of calls for each host; default: 50"},
    {"limits", "burst", "--burst", "Maximum burst of calls for each host; default: 500"},
    {"limits", "days_without_node", "--days-without-node",
     "Days for which a host may keep keys sealed in its TPM, to start while no node answers; "
     "default: 0, not at all"},
    {"cache", "primary_key_age_s", "--cache-seconds",
     "How long nodes cache a primary key before they fetch it again; default: 900"},
    {"cache", "grace_s", "--grace-seconds",
     "Maximum age of the cached key while no key server provides it; 0: no grace period; default: "
     "14400"},
    {"rotation", "interval_days", "--rotation-days",
     "Days after which a new primary key is created; 0: never"},
};

constexpr policy_member owner_members[] = {
    {"owners", "new_keys", "--owner",
     "Who can open a new key: host (the host that created it), group:NAME (a host group) or shared "
     "(every host that the provider admits); default for a new provider: host"},
    {"owners", "machine_group", "--machine-group",
     "Limit the keys of virtual machines to this host group; none: every admitted host"},
    {"owners", "unowned", "--unowned",
     "What to do with a ciphertext that has no owner: open it for every admitted host, or refuse "
     "it"},
};

result<bj::value> claims_of(const std::vector<std::string>& claims) {
  bj::object out;
  for (const auto& text : is_cleared(claims) ? std::vector<std::string>() : claims) {
    const auto split = text.find('=');
    if (split == 0 || split == std::string::npos || split + 1 == text.size())
      return field_error(errc::invalid_argument, "--claim", "expected NAME=VALUE, got " + text);
    auto& list = out[text.substr(0, split)];
    if (!list.is_array())
      list = bj::array();
    list.get_array().emplace_back(text.substr(split + 1));
  }
  return bj::value(std::move(out));
}

result<void> put_number(bj::object& out, const policy_member& m, const std::string& text) {
  if (text == unset) {
    // The coordinator merges a change to "rotation", so a missing member would keep its value.
    if (m.part == "rotation")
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
    if (m.name != "claims")
      o->delimiter(',');
  }
  for (const auto& m : number_members)
    command->add_option(m.flag, numbers_[m.flag], m.description);
  for (const auto& m : owner_members) {
    auto* const o = command->add_option(m.flag, owners_[m.flag], m.description);
    if (m.name == "unowned")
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
    out["mode"] = mode_ == "automatic" ? "auto" : mode_;
  const auto part_of = [&](const policy_member& m) -> bj::object& {
    if (auto* const begun = out.if_contains(m.part))
      return begun->get_object();
    // When a rotation began, and with which key, is the cluster's to know.
    const auto* const now = m.part == "rotation" ? nullptr : present.if_contains(m.part);
    auto& part = out[m.part];
    part = now == nullptr || !now->is_object() ? bj::object() : now->get_object();
    return part.get_object();
  };
  for (const auto& m : list_members)
    if (const auto& list = lists_.at(m.flag); !list.empty()) {
      CUSTOS_TRY(part_of(m)[m.name],
                 m.name == "claims" ? claims_of(list) : bj::value(list_of(list)));
    }
  for (const auto& m : number_members)
    if (const auto& text = numbers_.at(m.flag); !text.empty())
      CUSTOS_CHECK(put_number(part_of(m), m, text));
  for (const auto& m : owner_members) {
    const auto& text = owners_.at(m.flag);
    if (m.name == "machine_group" && text == cleared)
      part_of(m).erase(m.name);
    else if (!text.empty())
      part_of(m)[m.name] = text;
  }
  return out;
}

} // namespace custos::cli
