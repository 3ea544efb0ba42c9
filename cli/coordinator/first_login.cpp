#include "cli/coordinator/first_login.hpp"

#include "adapters/text/printable.hpp"
#include "cli/coordinator/key_list_commands.hpp"
#include "cli/readable.hpp"

#include <iostream>

namespace custos::cli {

void explain_first_login(session& s) {
  if (!is_for_people(s))
    return;
  const auto people = s.ask("GET", with_cluster(s, administrators_path));
  if (!people || !people->is_array())
    return;
  for (const auto& one : people->get_array())
    if (const auto role = text_in(one, "role").value_or("");
        text_in(one, "name") == first_login_name && role != first_login_name)
      std::cout << "Here, operator is the name of a login. Its role is " << text::printable(role)
                << ".\n";
}

} // namespace custos::cli
