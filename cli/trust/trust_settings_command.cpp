// custos trust settings: every setting is an option, named as the member is.

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/configuration/config_settings.hpp"

#include <algorithm>

namespace custos::cli {

namespace bj = boost::json;
namespace codec = cluster::codec;

namespace {

/// Adds an option for each setting. What is given becomes a member of `change`, for nodes to judge.
class setting_options {
public:
  setting_options(CLI::App& command, std::shared_ptr<bj::object> change)
      : command_(command), change_(std::move(change)) {}

  void always(const auto&... setting) { (*this)(setting...); }
  void operator()(std::string_view name, bool, codec::flag, const std::string& help) {
    // Serving hosts or not is more than a setting: `custos cluster enable` and `disable`.
    if (name != "services_enabled" && !help.empty())
      add<std::optional<bool>>(name, help.starts_with("true: ") ? help : "true: " + help);
  }
  void operator()(std::string_view name, std::uint32_t, codec::range, const std::string& help) {
    add<std::optional<std::uint32_t>>(name, help);
  }
  template <class T, std::size_t N>
  void operator()(std::string_view name, T, const codec::words<T, N>& rule,
                  const std::string& help) {
    std::string values;
    for (const auto& [word, value] : rule.all)
      values.append(values.empty() ? "{" : ",").append(word);
    add<std::string>(name, help)->type_name(values + "}");
  }
  void operator()(std::string_view name, const std::vector<std::string>&, codec::audited_checks,
                  const std::string& help) {
    std::string values = "{";
    for (const auto check : codec::audited_checks::all)
      values.append(check).append(",");
    add<std::vector<std::string>>(name,
                                  help + "; separated by commas; none: all checks are enforced")
        ->type_name(values.append(cleared).append("}"))
        ->delimiter(',');
  }
  void check(bool, std::string_view, std::string_view) const {}

private:
  template <class Given>
  CLI::Option* add(std::string_view name, const std::string& help) {
    auto option = "--" + std::string(name);
    std::replace(option.begin(), option.end(), '_', '-');
    if (option.ends_with("-s")) // options say their unit in full; scripts have the short form
      option = option.substr(0, option.size() - 1) + "seconds," + option;
    return command_.add_option_function<Given>(
        option,
        [change = change_, member = std::string(name)](const Given& x) { put(*change, member, x); },
        help);
  }
  template <class T>
  static void put(bj::object& change, const std::string& member, const std::optional<T>& x) {
    if (x)
      change[member] = *x;
  }
  static void put(bj::object& change, const std::string& member, const std::string& word) {
    if (!word.empty())
      change[member] = word;
  }
  static void put(bj::object& change, const std::string& member,
                  const std::vector<std::string>& checks) {
    if (!checks.empty())
      change[member] = list_of(checks);
  }

  CLI::App& command_;
  std::shared_ptr<bj::object> change_;
};

result<bj::value> settings(session& s, const bj::object& change) {
  const auto path = below(own_trust_path(s), "settings");
  for (const auto& [name, sent_mib] :
       {std::pair{"evidence_bytes_max", 4}, {"ima_log_bytes_max", 4}, {"event_log_bytes_max", 2}})
    if (const auto* given = json::value_of(change, name).if_uint64();
        given != nullptr && std::cmp_greater(*given, sent_mib << 20))
      s.warn(std::string(name) + " has no effect above " + std::to_string(sent_mib) +
             " MiB, because agents send no more at once");
  return change.empty() ? s.ask("GET", path) : s.ask("PATCH", path, change);
}

} // namespace

void add_settings_command(command_set& commands, CLI::App* group) {
  const auto change = std::make_shared<bj::object>();
  auto* const c = commands.command(group, "settings", "Show or change the settings of attestation",
                                   [change](session& s) { return settings(s, *change); });
  add_yes_flag(c);
  setting_options options(*c, change);
  const attestation_settings defaults;
  codec::members(options, defaults);
}

} // namespace custos::cli
