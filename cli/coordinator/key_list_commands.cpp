#include "cli/coordinator/key_list_commands.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr const char* key_policy_path = "/api/custos/v1/key-policy";
constexpr std::size_t shown_key_digits = 12;

result<bj::value> change_key_policy(session& s, const protocol::key_policy_change& change) {
  return s.ask("PATCH", with_cluster(s, key_policy_path), protocol::encode(change));
}

/// Returns the question before the list is closed, which names each key that stays.
std::string closing_question(const bj::array& people) {
  std::string out = "From now on, only these keys get in:\n";
  for (const auto& item : rows_of_accepted_keys(people)) {
    const auto column = [&item](const char* name) {
      return text::printable(json::text_of(item.get_object(), name));
    };
    out += "  " + column("name") + " " + column("key") + ", last used " + column("last used") +
           (column("server").empty() ? "" : ", on " + column("server")) + "\n";
  }
  return out + "Remove any that you do not know with `custos admin remove NAME --key-id ID`.";
}

/// Warns of each key with the coordinators' name that belongs to no server. `risk` describes what
/// such a key can do.
void warn_of_keys_without_server(const session& s, const bj::array& people,
                                 const std::string& risk) {
  for (const auto& item : rows_of_accepted_keys(people))
    if (const auto& row = item.get_object();
        json::text_of(row, "name") == protocol::coordinator_owner &&
        json::text_of(row, "server").empty())
      s.warn("the key " + json::text_of(row, "key") + " of `coordinator` " + risk +
             ", and no server is known to use it. If none does, run `custos admin remove "
             "coordinator --key-id " +
             json::text_of(row, "key") + "`");
}

result<bj::value> close_key_list(session& s) {
  CUSTOS_TRY(const auto policy, s.ask("GET", with_cluster(s, key_policy_path)));
  if (json::is_true(json::object_in(policy), "closed")) {
    s.say("The list of accepted keys is closed already.");
    return is_for_people(s) ? bj::value() : policy;
  }
  CUSTOS_TRY(const auto all, s.ask("GET", with_cluster(s, administrators_path)));
  const auto people = all.is_array() ? all.get_array() : bj::array();
  std::vector<std::string> keyless;
  for (const auto& one : people)
    if (const auto& person = json::object_in(one);
        person.contains("keys") && json::array_of(person, "keys").empty())
      keyless.push_back(json::text_of(person, "name"));
  if (!keyless.empty())
    s.warn("no key of " + text::joined(keyless) +
           " has been used since the upgrade, so they need a new login from `custos admin token`");
  warn_of_keys_without_server(s, people, "stays an administrator");
  if (!rows_of_accepted_keys(people).empty()) {
    CUSTOS_CHECK(require_consent(s, closing_question(people)));
    s.remarks().has_consent = true;
  }
  CUSTOS_TRY(auto closed, change_key_policy(s, {.closed = true}));
  s.say("The list is closed. Only the keys in `custos admin list --keys` get in.");
  return is_for_people(s) ? bj::value() : closed;
}

struct key_policy_arguments {
  std::optional<std::uint32_t> lapse_days;
  std::string second_factor;
  bool opens = false;
};

result<bj::value> show_or_set_key_policy(session& s, const key_policy_arguments& a) {
  protocol::key_policy_change change;
  if (a.opens)
    change.closed = false;
  change.lapse_days = a.lapse_days;
  if (!a.second_factor.empty())
    change.requires_code = a.second_factor == "on";
  if (protocol::encode(change).empty())
    return s.ask("GET", with_cluster(s, key_policy_path));
  if (change.requires_code.value_or(false)) {
    CUSTOS_TRY(const auto all, s.ask("GET", with_cluster(s, administrators_path)));
    warn_of_keys_without_server(s, all.is_array() ? all.get_array() : bj::array(), "needs no code");
  }
  CUSTOS_TRY(auto policy, change_key_policy(s, change));
  for (const auto& warning : json::texts_of(json::object_in(policy), "warnings"))
    s.warn(warning);
  if (policy.is_object())
    policy.get_object().erase("warnings");
  if (change.requires_code.value_or(false))
    s.say("Run `custos admin unlock CODE` before backups and changes of access. Administrators "
          "without a second factor need a new login first.");
  return policy;
}

result<bj::value> unlock_own_key(session& s, const std::string& code) {
  CUSTOS_TRY(const auto answer, s.ask("POST", std::string("/api/custos/v1/caller/unlock"),
                                      bj::object{{"code", code}}));
  for (const auto& warning : json::texts_of(json::object_in(answer), "warnings"))
    s.warn(warning);
  return bj::value(bj::object{{"unlocked_until", text_in(answer, "unlocked_until").value_or("")}});
}

} // namespace

std::string with_cluster(const session& s, const std::string& path) {
  if (s.options().cluster.empty())
    return path;
  return path + (path.find('?') == std::string::npos ? "?" : "&") +
         "cluster=" + segment(s.options().cluster);
}

bj::object key_columns(const bj::object& key) {
  const auto by = json::text_of(key, "by");
  const auto used = json::text_of(key, "last_used");
  return {{"key", json::text_of(key, "id").substr(0, shown_key_digits)},
          {"made by", by.empty() ? "unknown" : by},
          {"since", json::text_of(key, "since")},
          {"last used", used.empty() ? "never" : used}};
}

bj::array rows_of_accepted_keys(const bj::array& people) {
  bj::array out;
  for (const auto& one : people)
    for (const auto& item : json::array_of(json::object_in(one), "keys")) {
      const auto& key = json::object_in(item);
      bj::object row{{"name", json::text_of(json::object_in(one), "name")}};
      const auto columns = key_columns(key);
      row.insert(columns.begin(), columns.end());
      row["server"] = json::text_of(key, "server");
      row["note"] = json::is_true(key, "has_lapsed") ? "lapsed" : "";
      out.push_back(std::move(row));
    }
  return out;
}

void add_key_list_commands(command_set& commands, CLI::App* group) {
  auto* const close =
      commands.command(group, "close-list",
                       "Refuse every key that is not on the list of accepted keys", close_key_list);
  add_yes_flag(close);

  const auto [policy, a] =
      commands.command(group, "policy", "Show or change the rules of the list of accepted keys",
                       show_or_set_key_policy);
  policy
      ->add_option("--lapse-days", a.lapse_days,
                   "Refuse a person's key after so many days without a use; 0: never")
      ->check(CLI::Range(0U, static_cast<std::uint32_t>(lapse_days_max)));
  add_choice(policy, "--second-factor", a.second_factor, {"on", "off"},
             "Whether backups, invitations, certificates and other changes of access need `custos "
             "admin unlock`");
  policy->add_flag("--open-list", a.opens,
                   "Open the list for 30 days, in which it collects any key that is not withdrawn");
  add_yes_flag(policy);

  const auto [unlock, code] = commands.command(
      group, "unlock", "Allow backups and changes of access with your key for 15 minutes",
      unlock_own_key);
  unlock->add_option("CODE", code, "The six digits from your authenticator app")->required();
}

} // namespace custos::cli
