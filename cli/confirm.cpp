#include "cli/confirm.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/earlier/missing_routes.hpp"

#include <boost/json.hpp>
#include <cstdlib>
#include <iostream>
#include <unistd.h>

namespace custos::cli {

namespace bj = boost::json;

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

result<consequence> consequence_of(session& s, const std::string& method, const std::string& path,
                                   const bj::value& body) {
  CUSTOS_TRY(const auto can_tell, has_dry_runs(s));
  if (!can_tell)
    return consequence{
        "The coordinator runs an earlier release and cannot list the affected hosts.", false};
  CUSTOS_TRY(const auto told, s.ask(method, path + "?dry_run=true", body));
  consequence out;
  CUSTOS_TRY(out.why,
             needed_text(told, "why", "the coordinator did not report the affected hosts"));
  const auto* const known = member_of(told, "known");
  out.known = known != nullptr && *known == bj::value(true);
  return out;
}

result<bj::value> change_with_consent(session& s, const std::string& method,
                                      const result<std::string>& path, const bj::value& body) {
  if (!path)
    return path.failure();
  if (!s.options().yes) {
    CUSTOS_TRY(const auto hit, consequence_of(s, method, *path, body));
    if (!hit.why.empty())
      CUSTOS_CHECK(require_consent(s, hit.why));
  }
  return s.ask(method, path, body);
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
