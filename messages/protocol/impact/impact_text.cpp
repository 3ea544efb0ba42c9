#include "messages/protocol/impact/impact_text.hpp"

#include "adapters/text/printable.hpp"

#include <algorithm>

namespace custos::protocol {

namespace {

constexpr std::size_t names_in_sentence_max = 5;
constexpr std::size_t key_name_bytes_max = 80;

void describe_denial(change_remarks& out, const denial_impact& one,
                     const boost::json::object& changes, const std::string& modal,
                     bool is_complete) {
  const bool is_erased =
      std::ranges::any_of(json::array_of(changes, "erase"), [&](const auto& item) {
        const auto& change = json::object_in(item);
        return json::text_of(change, "kind") == "denials" &&
               json::text_of(change, "name") == one.denial;
      });
  const auto hosts = counted_hosts(one.matching) + " " + modal;
  if (one.matching.count > 0 && is_erased)
    out.notes.push_back(hosts + " no longer be denied by " + one.denial + ".");
  else if (one.matching.count > 0)
    out.warnings.push_back(hosts + " be denied by " + one.denial +
                           ", and get neither tokens nor keys from the next request on.");
  else if (!is_erased && is_complete)
    out.warnings.push_back("the denial " + one.denial + " matches no host that has attested");
}

void describe_lost_keys(change_remarks& out, const std::vector<key_effect>& keys) {
  std::string list;
  std::size_t named = 0;
  for (const auto& key : keys)
    if (key.is_lost && named++ < names_in_sentence_max)
      list.append(list.empty() ? "" : ", ")
          .append(text::printable(key.name.empty() ? key.id : key.name, key_name_bytes_max))
          .append(" on ")
          .append(key.host);
  if (named > 0)
    out.warnings.push_back("This affects " + list +
                           (named > names_in_sentence_max ? " and more keys." : "."));
}

} // namespace

std::string counted_hosts(const host_sample& hosts) {
  auto out = std::to_string(hosts.count) + (hosts.count == 1 ? " host (" : " hosts (");
  const auto named = std::min(hosts.hosts.size(), names_in_sentence_max);
  for (std::size_t i = 0; i < named; ++i)
    out.append(i == 0 ? "" : ", ").append(text::printable(hosts.hosts[i]));
  if (const auto others = hosts.count - static_cast<std::int64_t>(named); others > 0)
    out.append(" and ").append(std::to_string(others)).append(" more");
  return out + ")";
}

change_remarks describe_impact(const change_impact& impact, const boost::json::object& changes,
                               const std::string& modal) {
  change_remarks out;
  const auto add = [&](auto& to, const host_sample& hosts, const std::string& what) {
    if (hosts.count > 0)
      to.push_back(counted_hosts(hosts) + " " +
                   (impact.assumed > 0 && &to == &out.warnings ? "may" : modal) + " " + what + ".");
  };
  for (const auto& one : impact.denials)
    describe_denial(out, one, changes, modal, impact.unknown.empty());
  if (impact.denials.empty()) {
    add(out.warnings, impact.refused, "fail attestation and lose all keys");
    add(out.notes, impact.accepted, "pass attestation");
  }
  for (const auto& one : impact.providers) {
    add(out.warnings, one.losing, "lose the keys of " + one.provider);
    add(out.notes, one.gaining, "be able to get keys of " + one.provider);
  }
  add(out.warnings, impact.key_holders, "have registered keys without a provider");
  describe_lost_keys(out, impact.keys);
  if (impact.assumed > 0)
    out.warnings.push_back(std::to_string(impact.assumed) +
                           " of these hosts must attest again and may still pass, because their "
                           "evidence was not replayed.");
  for (const auto& reason : impact.unknown)
    out.warnings.push_back("more hosts may be affected: " + text::printable(reason));
  for (const auto& one : impact.unmatched)
    out.warnings.push_back((one.object.starts_with("host-groups/") ? "host group " : "provider ") +
                           one.object.substr(one.object.find('/') + 1) + ": " +
                           text::printable(one.message));
  return out;
}

} // namespace custos::protocol
