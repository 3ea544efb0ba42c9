#include "cli/providers/provider_remedies.hpp"

#include "adapters/json/cause.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <boost/json.hpp>
#include <string_view>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;
using json::text_of;

namespace {

/// " --claim status=affirming --claim status=warning", of all claims.
std::string claim_options(const bj::object& claims) {
  std::string out;
  for (const auto& [name, values] : claims)
    if (const auto* const list = values.if_array())
      for (const auto& value : *list)
        if (const auto* const text = value.if_string())
          out += " --claim " + text::shell_word(std::string(name).append("=").append(*text));
  return out;
}

/// The texts of a list of the rule, and one more.
std::string list_with(const bj::object& access, std::string_view list, const std::string& added) {
  std::string out;
  for (const auto& item : json::texts_of(access, list))
    out.append(item).append(",");
  return text::shell_word(out + added);
}

/// A rule is made wider by what the host has. A claim that its token lacks cannot be accepted: the
/// others are kept.
std::string wider_rule(const std::string& field, const bj::object& refusal,
                       const bj::object& access) {
  const auto set = "custos provider set " + text::shell_word(text_of(refusal, "provider"));
  const auto value = text_of(refusal, "value");
  if (field == "/access/images")
    return set + " --images " + list_with(access, "images", value);
  if (field == "/access/hosts")
    return set + " --hosts " + list_with(access, "hosts", text_of(refusal, "host"));
  if (field == "/access/claims/software")
    return value.empty() ? "custos-host software on"
                         : "custos software list " + text::shell_operand(text_of(refusal, "host"));
  const auto claim = field.substr(field.rfind('/') + 1);
  auto claims = json::object_of(access, "claims");
  if (value.empty()) {
    claims.erase(claim);
    return set + (claims.empty() ? " --claim none" : claim_options(claims));
  }
  auto& accepted = claims[claim];
  if (!accepted.is_array())
    accepted = bj::array();
  accepted.get_array().emplace_back(value);
  return set + claim_options(claims);
}

/// Returns the command that replaces a name which matches nothing by the nearest one.
std::string corrected_rule(const bj::object& refusal, const bj::object& missing,
                           const bj::object& access) {
  const bool is_image = text_of(missing, "kind") == "image";
  const auto meant = text_of(missing, "nearest");
  auto names = json::texts_of(access, is_image ? "images" : "host_groups");
  std::erase(names, text_of(missing, "name"));
  std::erase(names, meant);
  names.push_back(meant);
  return "custos provider set " + text::shell_word(text_of(refusal, "provider")) +
         (is_image ? " --images " : " --host-groups ") + text::shell_word(text::joined(names, ","));
}

std::string remedy_of_check(const bj::object& refusal, const bj::object& access) {
  const auto host = text::shell_operand(text_of(refusal, "host"));
  const auto why = refusal_in(refusal);
  if (why.reason == cause::firmware_withdrawn)
    return "custos image firmware " + text::shell_operand(facts_of(why).image) + " --from " + host;
  if (why.reason == cause::rolled_back)
    return "custos host approve " + host;
  const bool is_denied = why.check == checks::gate_host && why.reason == cause::denied;
  switch (is_denied ? check_remedy::lift_denial : about_check(why.check).remedy) {
  case check_remedy::widen_rule:
    return wider_rule(text_of(refusal, "field"), refusal, access);
  case check_remedy::enable_services:
    return "custos cluster enable";
  case check_remedy::admit_host:
    return "custos host admit " + host;
  case check_remedy::approve_boot:
    return "custos host approve " + host;
  case check_remedy::replace_tpm:
    return "custos host replace-tpm " + host;
  case check_remedy::lift_denial: // The refusal may come from the host, so it must not choose the
                                  // name.
    return "custos trust list, then custos trust allow NAME";
  case check_remedy::trust_tpm:
    return "custos trust add-ca, or custos trust add-ek " + host;
  case check_remedy::none:
    break;
  }
  return "custos host attest " + host;
}

} // namespace

error refusal_in(const bj::object& explanation) {
  return received_refusal(text_of(explanation, "check"), text_of(explanation, "message"),
                          json::cause_in(explanation, "cause"));
}

std::string remedy_of(const bj::object& refusal, const bj::object& access) {
  const auto host = text::shell_operand(text_of(refusal, "host"));
  if (json::is_true(refusal, "quarantined"))
    return "custos host quarantine " + host + " off";
  if (const auto& missing = json::object_of(refusal, "unmatched");
      text_of(missing, "kind") == "host_group" && text_of(missing, "nearest").empty())
    return "custos host-group create " + text::shell_operand(text_of(missing, "name")) +
           " --hosts " + text::shell_word(text_of(refusal, "host"));
  if (const auto& missing = json::object_of(refusal, "unmatched");
      !text_of(missing, "nearest").empty())
    return corrected_rule(refusal, missing, access);
  return remedy_of_check(refusal, access);
}

} // namespace custos::cli
