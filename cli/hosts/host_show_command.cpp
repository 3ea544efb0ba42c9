// custos host show: everything about one host.

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/earlier/missing_facts.hpp"
#include "cli/hosts/host_details_text.hpp"
#include "cli/warn.hpp"
#include "messages/config_commands.hpp"

#include <iostream>

namespace custos::cli {

namespace {

result<void> show_host(session& s, const std::string& host) {
  if (!is_host_name(host))
    return field_error(errc::invalid_argument, host,
                       "expected a host's name, 1 to 128 of A-Z a-z 0-9 . _ -. See `custos host "
                       "list`");
  CUSTOS_CHECK(s.fall_back_to_nodes());
  const auto answer = s.ask("GET", "/api/custos/v1/hosts/" + segment(host));
  if (!answer)
    return explain_missing_details(answer.failure());
  const auto details = protocol::decode<protocol::host_details>(json::object_in(*answer));
  for (const auto& warning : details.warnings)
    warn(warning);
  if (s.options().output == "json")
    s.show(*answer);
  else
    std::cout << details_in_words(details, runtime::system_clock_source()());
  return {};
}

} // namespace

void add_host_show_command(command_set& commands, CLI::App* group) {
  const auto [c, host] = commands.command(
      group, "show", "Show what a host runs, with its earlier boots, model, TPM and volumes",
      show_host);
  c->add_option("host", host, "Its id")->required();
}

} // namespace custos::cli
