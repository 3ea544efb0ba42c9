// custos provider why: does a host get keys of a provider, and what would let it?

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "cli/commands.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/providers/provider_remedies.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/impact/impact.hpp"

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

/// Returns the answer for a host that passes the gate. Its existing keys may still fail.
std::string admission_in_words(const why_arguments& a, const bj::object& answer) {
  const auto passes = a.host + " passes the rules of " + a.provider + ", but ";
  const auto see_keys = "\nTo see its keys: custos key list --host " + text::shell_word(a.host) +
                        " --provider " + text::shell_word(a.provider);
  const auto see_provider =
      "\nTo see why: custos provider status " + text::shell_operand(a.provider);
  if (const auto* const given = json::value_of(answer, "refused_key").if_object())
    return passes + "cannot open a key that it has: " +
           text::printable(protocol::decode<protocol::key_refusals>(*given).reason) + see_keys;
  if (json::is_true(answer, "is_locked_out"))
    return passes + "cannot open all keys that it has, because of their owner, their primary key " +
           "or the provider's phase." + see_keys;
  if (json::value_of(answer, "has_usable_primary_key") == false)
    return passes + "gets no new keys, because no primary key is set and backed up." + see_provider;
  if (const auto why = json::text_of(answer, "no_new_keys"); !why.empty())
    return passes + "gets no new keys unless it names another owner: " + text::printable(why) + ".";
  if (json::is_true(answer, "only_for_machines"))
    return passes + "gets only the keys of the virtual machines that they name.";
  const auto health = json::text_of(answer, "provider_health");
  if (health == "error")
    return passes + "the provider fails." + see_provider;
  const auto gets = a.host + " gets keys of " + a.provider;
  if (const auto unchecked = json::texts_of(answer, "unchecked_on"); !unchecked.empty())
    return gets + " as far as is known. It is unknown whether " +
           text::printable(text::joined(unchecked)) +
           " has refused it or one of its keys: see `custos cluster status`.";
  if (json::is_true(answer, "has_unreported_keys"))
    return gets + " as far as is known. It does not answer or has not reported all its key files: "
                  "see `custos status`.";
  return health.empty() ? gets + "."
                        : passes + "it is unknown whether the provider works." + see_provider;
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
    return bj::value(admission_in_words(a, told));
  const auto unchecked = text::printable(text::joined(json::texts_of(told, "unchecked_on")));
  if (json::text_of(told, "opens_its_keys") == "unknown")
    return bj::value(
        "It is unknown whether " + a.host + " gets keys of " + a.provider + ", because " +
        unchecked +
        " did not answer, and no other node has seen it.\nTo see why: custos cluster status");
  if (!unchecked.empty())
    s.warn("This may be out of date, because " + unchecked + " did not answer.");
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
