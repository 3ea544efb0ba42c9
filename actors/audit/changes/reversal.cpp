#include "actors/audit/changes/reversal.hpp"

#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "messages/config.hpp"

#include <algorithm>

namespace custos::audit {

namespace bj = boost::json;

namespace {

/// These are the arguments of `custos`. An empty one stands for a value that is not known.
using command_words = std::vector<std::string>;

/// Returns the text if it is complete and the command line would read it as this one value.
std::string exact_word(std::string_view word) {
  const bool is_exact = !word.ends_with(text::cut_mark) && !word.starts_with('-') &&
                        !word.starts_with('[') && word != "none";
  return is_exact ? std::string(word) : std::string();
}

std::string exact_text(const bj::value& value) {
  return value.is_string() ? exact_word(value.get_string()) : std::string();
}

/// A long list is recorded as a text with its length, and is therefore not known.
std::string exact_list(const bj::value& value) {
  if (value.is_null() || value == bj::array())
    return "none";
  if (!value.is_array())
    return "";
  const auto is_exact = [](const bj::value& item) {
    const auto word = exact_text(item);
    return !word.empty() && word.find(',') == std::string::npos;
  };
  return std::ranges::all_of(value.get_array(), is_exact)
             ? text::joined(value.get_array(), ",", exact_text)
             : std::string();
}

/// Like exact_list(), for options that have no word for an empty list.
std::string exact_items(const bj::value& value) {
  auto list = exact_list(value);
  return list == "none" ? std::string() : list;
}

/// The configuration omits a member that has its default, for which `absent` stands.
std::string exact_scalar(const bj::value& value, std::string_view absent) {
  if (value.is_null())
    return std::string(absent);
  return value.is_number() || value.is_bool() ? bj::serialize(value) : exact_text(value);
}

struct restoring_option {
  std::string_view member, flag;
  bool is_list = false;
  std::string_view absent = {};
};

constexpr restoring_option provider_options[] = {
    {"access.images", "--images", true},
    {"access.hosts", "--hosts", true},
    {"access.host_patterns", "--host-pattern", true},
    {"access.host_groups", "--host-groups", true},
    {"access.machines", "--machines", true},
    {"limits.calls_per_second", "--calls-per-second", false, "default"},
    {"limits.burst", "--burst", false, "default"},
    {"limits.days_without_node", "--days-without-node", false, "default"},
    {"cache.primary_key_age_s", "--cache-seconds", false, "default"},
    {"cache.grace_s", "--grace-seconds", false, "default"},
    {"rotation.interval_days", "--rotation-days", false, "0"},
    {"owners.new_keys", "--owner"},
    {"owners.machine_group", "--machine-group", false, "none"},
    {"owners.unowned", "--unowned", false, "open"},
    {"description", "--description"},
};

command_words provider_reversal(const logged_change& c) {
  command_words out{"provider", "set", exact_word(c.name())};
  const auto without_options = out.size();
  for (const auto& one : c.details.members) {
    if (one.member == "rotation.key" || one.member == "rotation.since")
      continue; // The cluster maintains these.
    const auto* const option =
        std::ranges::find(provider_options, one.member, &restoring_option::member);
    if (option == std::end(provider_options))
      return {};
    out.emplace_back(option->flag);
    out.push_back(option->is_list ? exact_list(one.from) : exact_scalar(one.from, option->absent));
  }
  return out.size() == without_options ? command_words() : out;
}

command_words host_group_reversal(const logged_change& c) {
  command_words out{"host-group", "set", exact_word(c.name())};
  const auto& added = c.member("hosts.added").to;
  const auto& removed = c.member("hosts.removed").from;
  for (const auto& one : c.details.members) {
    if (one.member == "description")
      out.insert(out.end(), {"--description", exact_scalar(one.from, "none")});
    else if (one.member == "login_audiences")
      out.insert(out.end(), {"--login-audiences", exact_list(one.from)});
    else if (one.member == "hosts.added")
      out.insert(out.end(), {"--remove", exact_items(added)});
    else if (one.member == "hosts.removed")
      out.insert(out.end(), {"--add", exact_items(removed)});
    else if (one.member != "hosts")
      return {};
    else if (added.is_null() && removed.is_null())
      out.insert(out.end(), {"--hosts", exact_list(one.from)});
  }
  return out;
}

/// Returns the default of a setting that the configuration omits while it has that value.
std::string omitted_setting(const member_change& change) {
  const attestation_settings defaults;
  if (change.to.is_bool())
    return change.to.get_bool() ? "false" : "true";
  if (change.member == "ima_log_bytes_max")
    return std::to_string(defaults.ima_log_bytes_max);
  if (change.member == "reporting_token_life_s")
    return std::to_string(defaults.reporting_token_life_s);
  if (change.member == "evidence_hosts_max")
    return std::to_string(defaults.evidence_hosts_max);
  return "";
}

command_words settings_reversal(const logged_change& c) {
  command_words out{"trust", "settings"};
  for (const auto& one : c.details.members) {
    const auto earlier = one.member == "audit_only" ? exact_list(one.from)
                                                    : exact_scalar(one.from, omitted_setting(one));
    if (one.member == "services_enabled")
      return c.details.members.size() == 1
                 ? command_words{"cluster", earlier == "true" ? "enable" : "disable"}
                 : command_words();
    auto flag = "--" + one.member;
    std::ranges::replace(flag, '_', '-');
    out.insert(out.end(), {flag, earlier});
  }
  return out;
}

/// Returns the word that switches a flag back, or an empty text if the flag did not change.
std::string earlier_switch(const member_change& flag) {
  if (flag.to == true)
    return "off";
  return flag.from == true ? "on" : "";
}

command_words creation_reversal(std::string_view kind, const std::string& name) {
  if (kind == "key-providers")
    return {"provider", "delete", name};
  if (kind == "host-groups")
    return {"host-group", "delete", name};
  if (kind == "base-images")
    return {"image", "delete", name};
  if (kind == "denials")
    return {"trust", "allow", name};
  if (kind == "endorsement-keys")
    return {"trust", "remove", name, "--kind", "ek"};
  if (kind == "tpm-cas")
    return {"trust", "remove", name};
  if (kind == "key-revocations")
    return {"key", "unrevoke", name};
  return {};
}

command_words configuration_reversal(const logged_change& c) {
  const auto kind = c.object.substr(0, c.object.find('/'));
  const auto name = exact_word(c.name());
  if (c.action == "config.erase")
    return kind == "key-revocations" ? command_words{"key", "revoke", name} : command_words();
  if (c.details.created)
    return creation_reversal(kind, name);
  if (c.details.members.empty() || c.details.left_out != 0)
    return {};
  if (kind == "key-providers")
    return provider_reversal(c);
  if (kind == "host-groups")
    return host_group_reversal(c);
  if (kind == "settings")
    return settings_reversal(c);
  if (kind == "hosts" && c.details.members.size() == 1)
    return {"host", "quarantine", name, earlier_switch(c.member("quarantined"))};
  if (kind == "base-images" && c.details.members.size() == 1)
    return {"image", "audit", name, earlier_switch(c.member("audit_only"))};
  return {};
}

command_words handover_reversal(const logged_change& c) {
  const auto& moved = c.member("keys_moved_from").to;
  const auto giver = exact_text(moved.is_null() ? c.member("keys_from").to : moved);
  return {"host", "give-keys", giver, exact_word(c.name()), "--undo"};
}

command_words call_reversal(const logged_change& c) {
  const auto action = c.short_action();
  const auto name = exact_word(c.name());
  // Names of people may contain a slash, and no cluster precedes them.
  const auto person = exact_word(c.object);
  if (action == "Hosts.approve" || action == "host.approve")
    return {"host", "approve", name, "--withdraw"};
  if (action == "Hosts.quarantine")
    return {"host", "quarantine", name, earlier_switch(c.member("quarantined"))};
  if (action == "Hosts.rename")
    return {"host", "rename", exact_text(c.member("id").to), name};
  if (action == "Hosts.giveKeys")
    return handover_reversal(c);
  if (action == "Keys.revoke" && c.member("revoked").to == true)
    return {"key", "unrevoke", name};
  if (action == "Keys.unrevoke" && c.member("revoked").from == true)
    return {"key", "revoke", name};
  if (action == "Administrators.create")
    return {"admin", "remove", person};
  if (action == "user.add")
    return {"user", "remove", person};
  if (action == "user.set_roles")
    return {"user", "roles", person, "--set", exact_items(c.member("roles").from)};
  const auto& privileges = c.member("privileges");
  if (action == "role.put" && privileges.from.is_null() && !privileges.to.is_null())
    return {"role", "remove", person};
  if (action == "role.put" || action == "role.remove")
    return {"role", "set", person, "--privileges", exact_items(privileges.from)};
  return {};
}

} // namespace

std::string reverse_command(const logged_change& change) {
  if (change.is_unconfirmed || change.details.is_request)
    return "";
  const auto words =
      change.is_configuration() ? configuration_reversal(change) : call_reversal(change);
  if (words.empty() || std::ranges::find(words, "") != words.end())
    return "";
  return "custos " + text::joined(words, " ", text::shell_word);
}

} // namespace custos::audit
