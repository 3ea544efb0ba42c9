#include "runtime/cli/impact/impact_text.hpp"

#include "adapters/text/printable.hpp"

#include <algorithm>

namespace custos::cli {

namespace bj = boost::json;

namespace {

constexpr std::size_t hosts_in_sentence_max = 5;

bool erases_denial(const bj::object& changes, const std::string& name) {
  return std::ranges::any_of(json::array_of(changes, "erase"), [&name](const bj::value& one) {
    const auto& change = json::object_in(one);
    return json::text_of(change, "kind") == "denials" && json::text_of(change, "name") == name;
  });
}

std::string denial_sentence(const protocol::denial_impact& one, bool is_erased,
                            const std::string& modal, bool is_complete) {
  if (one.matching.count == 0)
    return is_erased || !is_complete
               ? ""
               : "warning: the denial " + one.denial + " matches no host that has attested";
  if (is_erased)
    return counted_hosts(one.matching) + " " + modal + " no longer be denied by " + one.denial +
           ".";
  return counted_hosts(one.matching) + " " + modal + " be denied by " + one.denial +
         ", and get neither tokens nor keys from the next request on.";
}

} // namespace

std::string counted_hosts(const protocol::host_sample& hosts) {
  auto out = std::to_string(hosts.count) + (hosts.count == 1 ? " host (" : " hosts (");
  const auto named = std::min(hosts.hosts.size(), hosts_in_sentence_max);
  for (std::size_t i = 0; i < named; ++i)
    out.append(i == 0 ? "" : ", ").append(text::printable(hosts.hosts[i]));
  if (const auto others = hosts.count - static_cast<std::int64_t>(named); others > 0)
    out.append(" and ").append(std::to_string(others)).append(" more");
  return out + ")";
}

std::vector<std::string> impact_sentences(const protocol::change_impact& impact,
                                          const bj::object& changes, const std::string& modal) {
  std::vector<std::string> out;
  for (const auto& one : impact.unmatched) {
    const auto* const kind = one.object.starts_with("host-groups/") ? "host group " : "provider ";
    out.push_back(std::string("warning: ") + kind + one.object.substr(one.object.find('/') + 1) +
                  ": " + text::printable(one.message));
  }
  for (const auto& one : impact.denials)
    if (auto sentence =
            denial_sentence(one, erases_denial(changes, one.denial), modal, impact.unknown.empty());
        !sentence.empty())
      out.push_back(std::move(sentence));
  for (const auto& one : impact.providers) {
    if (one.losing.count > 0)
      out.push_back(counted_hosts(one.losing) + " " + modal + " lose the keys of " + one.provider +
                    ".");
    if (one.gaining.count > 0)
      out.push_back(counted_hosts(one.gaining) + " " + modal + " be able to get keys of " +
                    one.provider + ".");
  }
  for (const auto& reason : impact.unknown)
    out.push_back("warning: more hosts may be affected: " + text::printable(reason));
  return out;
}

bool harms_hosts(const protocol::change_impact& impact, const bj::object& changes) {
  return impact.losing.count > 0 || std::ranges::any_of(impact.denials, [&](const auto& one) {
           return one.matching.count > 0 && !erases_denial(changes, one.denial);
         });
}

} // namespace custos::cli
