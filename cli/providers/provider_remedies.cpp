#include "cli/providers/provider_remedies.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"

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

/// Returns the name that a refusal has between these words, quoted for a shell.
std::optional<std::string> name_between(const std::string& message, std::string_view before,
                                        std::string_view after) {
  const auto at = message.find(before);
  const auto end = at == std::string::npos ? at : message.find(after, at + before.size());
  if (end == std::string::npos)
    return std::nullopt;
  return text::shell_operand(message.substr(at + before.size(), end - at - before.size()));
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

} // namespace

std::string remedy_of(const bj::object& refusal, const bj::object& access) {
  const auto host = text::shell_operand(text_of(refusal, "host"));
  const auto check = text_of(refusal, "check");
  if (json::is_true(refusal, "quarantined"))
    return "custos host quarantine " + host + " off";
  if (const auto& missing = json::object_of(refusal, "unmatched");
      text_of(missing, "kind") == "host_group" && text_of(missing, "nearest").empty())
    return "custos host-group create " + text::shell_operand(text_of(missing, "name")) +
           " --hosts " + text::shell_word(text_of(refusal, "host"));
  if (const auto& missing = json::object_of(refusal, "unmatched");
      !text_of(missing, "nearest").empty())
    return corrected_rule(refusal, missing, access);
  if (check == "gate-access")
    return wider_rule(text_of(refusal, "field"), refusal, access);
  if (check == "services-disabled")
    return "custos cluster enable";
  const auto message = text_of(refusal, "message");
  if (const auto image = name_between(message, " was withdrawn from the image ", ". "))
    return "custos image firmware " + *image + " --from " + host;
  if (check == "host-not-admitted")
    return "custos host admit " + host;
  if (check == "base-image")
    return "custos host approve " + host;
  if (check == "host-binding")
    return "custos host replace-tpm " + host;
  // The message may come from the host, so it must not choose which denial is lifted.
  if (check == "ek-denied" || check == "ak-denied" ||
      (check == "gate-host" && message.find(" is denied by ") != std::string::npos))
    return "custos trust list, then custos trust allow NAME";
  if (check == "ek-not-trusted")
    return "custos trust add-ca, or custos trust add-ek " + host;
  return "custos host attest " + host;
}

} // namespace custos::cli
