// custos provider why: does a host get keys of a provider, and what would let it?

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/providers/provider_remedies.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct why_arguments {
  std::string provider;
  std::string host;
};

/// The provider's access rule as it is: options replace whole lists of it.
result<bj::object> access_rule_of(session& s, const std::string& provider) {
  CUSTOS_TRY(const auto info, s.ask("GET", below(contract_providers(s), "/" + segment(provider))));
  return json::object_of(json::object_of(json::object_in(info), "custos"), "access");
}

result<bj::value> tell_why(session& s, const why_arguments& a) {
  CUSTOS_TRY(auto answer, s.ask("GET", below(own_providers(s), "/" + segment(a.provider) +
                                                                   "/hosts/" + segment(a.host))));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without a reason");
  auto& told = answer.get_object();
  const bool gets = json::is_true(told, "gets_keys");
  if (!gets) {
    CUSTOS_TRY(const auto rule, access_rule_of(s, a.provider));
    told["command"] = remedy_of(told, rule);
  }
  if (s.options().output == "json")
    return answer;
  if (gets)
    return bj::value(a.host + " gets keys of " + a.provider + ".");
  const auto why = refusal_in(told);
  auto reason = text::printable(why.message);
  // The advice is then about the quarantine, although another check has refused the host first.
  if (json::is_true(told, "quarantined") && why.check != checks::host_quarantined &&
      why.reason != cause::quarantined)
    reason.insert(0, "it is quarantined, and ");
  return bj::value(a.host + " gets no keys of " + a.provider + ": " + reason +
                   (reason.ends_with('?') ? "" : ".") +
                   "\nTo allow it: " + json::text_of(told, "command"));
}

} // namespace

void add_provider_why_command(command_set& commands) {
  auto* const group = commands.group("provider", "Trusted key providers");
  const auto [c, a] = commands.command(
      group, "why",
      "Show whether a host gets keys from a provider and, if not, why and how to allow it",
      tell_why);
  c->add_option("name", a.provider, "Name of the provider")->required();
  c->add_option("host", a.host, "Id of the host")->required();
}

} // namespace custos::cli
