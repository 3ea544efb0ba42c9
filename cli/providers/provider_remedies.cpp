#include "cli/providers/provider_remedies.hpp"

#include "adapters/json/cause.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <string_view>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;
using json::text_of;

namespace {

/// The texts of a list of the rule, and one more.
std::string list_with(const bj::object& access, std::string_view list, const std::string& added) {
  std::string out;
  for (const auto& item : json::texts_of(access, list))
    out.append(item).append(",");
  return text::shell_word(out + added);
}

/// A claim is there to keep such a host out, so the remedy is to make the host meet it. Only a
/// claim that chooses among equally good hosts is widened.
std::string remedy_of_claim(const std::string& claim, const bj::object& refusal,
                            const bj::object& access) {
  const auto host = text::shell_operand(text_of(refusal, "host"));
  const auto value = text_of(refusal, "value");
  auto accepted = json::texts_of(json::object_of(access, "claims"), claim);
  const auto accepts = [&accepted](std::string_view one) {
    return std::ranges::count(accepted, one) != 0;
  };
  if (claim == "software")
    return value.empty() ? "custos-host software on" : "custos software list " + host;
  if (claim == "secure_boot" && accepts("true"))
    return "boot the host with UEFI Secure Boot on, then custos host " +
           std::string(value.empty() ? "attest " : "approve ") + host;
  if (value.empty())
    return "custos host attest " + host;
  if (claim == "status" && accepts("affirming"))
    return "custos host verdict " + host + ", then fix its findings";
  if (claim == "ima" && accepts("true"))
    return "boot the host with IMA, then export and import its image with --ima-log";
  if (claim == "tpm" && accepts("maker"))
    return "custos trust add-ca, with the CA of the TPM's maker, then custos host attest " + host;
  if (claim == "tpm" && value == "token")
    return "custos trust add-ek " + host;
  accepted.push_back(value);
  auto out = "custos provider set " + text::shell_word(text_of(refusal, "provider"));
  for (const auto& one : accepted)
    out.append(" --claim ").append(text::shell_word(std::string(claim).append("=").append(one)));
  return out;
}

/// Returns the command that adds the host's image or name to the rule, or a claim's remedy.
std::string wider_rule(const std::string& field, const bj::object& refusal,
                       const bj::object& access) {
  const auto set = "custos provider set " + text::shell_word(text_of(refusal, "provider"));
  if (field == "/access/images")
    return set + " --images " + list_with(access, "images", text_of(refusal, "value"));
  if (field == "/access/hosts")
    return set + " --hosts " + list_with(access, "hosts", text_of(refusal, "host"));
  return remedy_of_claim(field.substr(field.rfind('/') + 1), refusal, access);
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
