#include "cli/confirm.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>
#include <cstdlib>
#include <iostream>
#include <unistd.h>

namespace custos::cli {

namespace {

std::string unless_changed(const session& s, const char* text) {
  return s.remarks().change.empty() ? text : "";
}

} // namespace

bool environment_says_yes() {
  const char* const value = std::getenv("CUSTOS_YES");
  return value != nullptr && std::string_view(value) == "1";
}

bool can_prompt(const session& s) {
  return ::isatty(STDIN_FILENO) != 0 && s.options().output != "json";
}

result<void> prompt(const session& s, const std::string& warning, const error& refusal) {
  std::cout.flush();
  std::cerr << warning << " Type yes to continue:\n";
  std::string answer;
  std::getline(std::cin, answer);
  answer = text::lower_case(text::trimmed(answer, " \t\r"));
  if (answer == "yes")
    return {};
  auto out = refusal;
  if (out.field == "--yes") { // The option is for scripts, but it also decides the exit code.
    out.check = cancelled_check;
    out.message = "Cancelled." + unless_changed(s, " Nothing has changed.") +
                  (answer == "y" ? " To agree, type the whole word yes." : "");
  }
  return out;
}

bool lacks_privilege(session& s, std::string_view privilege) {
  const auto caller = s.ask("GET", std::string("/api/custos/v1/caller"));
  return caller &&
         std::ranges::count(json::texts_of(json::object_in(*caller), "privileges"), privilege) == 0;
}

result<void> require_consent(const session& s, const std::string& effect) {
  if (s.options().yes)
    return {};
  const auto refusal =
      field_error(errc::invalid_argument, "--yes",
                  effect + unless_changed(s, " Nothing has changed.") + " To proceed, add --yes");
  return can_prompt(s) ? prompt(s, effect, refusal) : refusal;
}

} // namespace custos::cli
