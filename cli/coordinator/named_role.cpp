#include "cli/coordinator/named_role.hpp"

#include "adapters/json/member.hpp"
#include "cli/coordinator/key_list_commands.hpp"

namespace custos::cli {

CLI::Option* add_role_option(CLI::App* command, std::string& role) {
  return add_choice(
      command, "--role", role, {"administrator", "operator", "auditor"},
      "Needed for a new name. An auditor reads everything except secrets. An operator "
      "also approves boots and quarantines hosts. An administrator may do everything");
}

result<std::string> role_for_name(session& s, const std::string& name, const std::string& typed) {
  if (!typed.empty())
    return typed;
  CUSTOS_TRY(const auto person, listed_person(s, name));
  if (auto role = json::text_of(person, "role"); !role.empty() && role != "none")
    return role;
  return field_error(errc::invalid_argument, "--role",
                     name + " is new, and needs a role. Add --role administrator, --role operator "
                            "or --role auditor");
}

result<boost::json::object> listed_person(session& s, const std::string& name) {
  CUSTOS_TRY(const auto all, s.ask("GET", with_cluster(s, administrators_path)));
  if (all.is_array())
    for (const auto& one : all.get_array())
      if (text_in(one, "name") == name)
        return json::object_in(one);
  return boost::json::object();
}

} // namespace custos::cli
