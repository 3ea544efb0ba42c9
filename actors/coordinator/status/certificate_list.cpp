#include "actors/coordinator/status/certificate_list.hpp"

#include "adapters/crypto/spki.hpp"
#include "adapters/crypto/undated.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/protocol/overview.hpp"

#include <algorithm>
#include <set>

namespace custos::coordinator {

namespace bj = boost::json;
using json::text_of;

namespace {

/// A maker's collection has a thousand certificates.
constexpr std::size_t answer_bytes_max = 4U << 20U;

std::string url_of(const std::vector<member>& nodes, const std::string& id) {
  const auto found = std::ranges::find(nodes, id, &member::id);
  return found == nodes.end() ? std::string() : found->url;
}

/// Empty: there is no procedure, or it is not ours to renew.
std::string renewal_of(const bj::object& one, const std::string& node, const std::string& option) {
  const auto kind = text_of(one, "kind");
  const auto name = text_of(one, "name");
  if (kind == "node")
    return "custos cluster renew-certificate --node " + text::shell_word(node);
  if (kind == "administrator")
    return renew_client(name, text_of(one, "role"), node);
  if (kind == "provider-client")
    return "custos provider csr " + text::shell_word(name) + option;
  if (kind == "key-server")
    return "custos provider trust-server " + text::shell_word(name.substr(0, name.find('/'))) +
           option;
  return {};
}

std::string silence_of(const target_outcome& o) {
  if (o.status == 404)
    return "it runs an earlier release, which does not tell when its certificates end";
  return o.ok ? "it answered with something else than its certificates" : o.message;
}

/// Finds the expiry of the first certificate in a hundredth of the time that parsing it takes.
/// Returns 0, which sorts first, if the text has an unusual form.
crypto::unix_seconds quick_expiry_of(std::string_view pem) {
  constexpr std::string_view header = "-----BEGIN CERTIFICATE-----\n";
  if (!pem.starts_with(header))
    return 0;
  std::string encoded;
  for (auto at = header.size(); at < pem.size() && pem[at] != '-';) {
    const auto line = pem.substr(at, pem.find('\n', at) - at);
    encoded += line;
    at += line.size() + 1;
  }
  const auto der = crypto::from_base64(encoded);
  const auto dates = der ? crypto::validity_of(*der) : std::nullopt;
  return dates ? dates->not_after : 0;
}

} // namespace

std::string renew_client(const std::string& name, const std::string& role,
                         const std::string& node) {
  return "custos cluster certificate --name " + text::shell_word(name) +
         (role == "auditor" ? " --role auditor" : "") + " --node " + text::shell_word(node);
}

void certificate_list::add(std::string cluster, std::string kind, std::string name, entry one) {
  auto& known = all_[{std::move(cluster), std::move(kind), std::move(name)}];
  if (known.ends < one.ends)
    known = std::move(one);
}

void certificate_list::add_own(const std::string& kind, const crypto::certificate& own,
                               std::string renew) {
  if (own)
    add({}, kind, own.common_name(), {crypto::expiry_of(own), std::move(renew)});
}

void certificate_list::add_nodes(const std::vector<member>& nodes, const target_outcomes& answers,
                                 bool only) {
  for (const auto& o : answers) {
    auto answer = answered_object(o, answer_bytes_max);
    if (!answer || !json::value_of(*answer, "certificates").is_array()) {
      details_.push_back({health::warning, o.target + ": " + silence_of(o)});
      continue;
    }
    const auto node = url_of(nodes, o.target);
    const auto& cluster = nodes.front().cluster;
    for (const auto& one : json::take_objects(*answer, "certificates")) {
      const auto kind = text_of(one, "kind");
      const auto name = text_of(one, "name");
      // To nodes this coordinator is one more administrator.
      if (kind != "administrator" || !all_.contains({{}, "coordinator-client", name}))
        add(cluster, kind, name,
            {json::number_of(one, "ends"),
             renewal_of(one, node, only ? "" : " --cluster " + text::shell_word(cluster))});
    }
  }
}

void certificate_list::add_hosts(const std::vector<member>& hosts) {
  for (const auto& host : hosts)
    if (const auto known = crypto::certificates_from_pem(as_bytes(host.certificate));
        known && !known->front().is_ca())
      add(host.cluster, "host", host.id, {crypto::expiry_of(known->front()), {}});
}

bool certificate_list::add_first_hosts(const std::vector<member>& hosts, std::size_t hosts_max) {
  std::vector<std::pair<crypto::unix_seconds, const member*>> by_expiry;
  by_expiry.reserve(hosts.size());
  for (const auto& host : hosts)
    by_expiry.emplace_back(quick_expiry_of(host.certificate), &host);
  std::ranges::sort(by_expiry);
  std::set<std::string_view> authorities; // Many hosts may be known by one CA.
  const auto before = all_.size();
  for (const auto& [expiry, host] : by_expiry) {
    if (all_.size() - before == hosts_max && expiry != 0)
      return true;
    const auto size = all_.size();
    if (!authorities.contains(host->certificate))
      add_hosts({*host});
    if (all_.size() == size)
      authorities.insert(host->certificate);
    hosts_max += expiry == 0 ? all_.size() - size : 0; // Its date was unknown, so it is an extra.
  }
  return false;
}

bj::object certificate_list::told() const {
  std::vector<std::pair<crypto::unix_seconds, decltype(all_)::const_iterator>> sorted;
  for (auto one = all_.begin(); one != all_.end(); ++one)
    sorted.emplace_back(one->second.ends, one);
  std::ranges::stable_sort(sorted, {}, [](const auto& one) { return one.first; });
  bj::array list;
  for (const auto& [ends, one] : sorted) {
    const auto& [cluster, kind, name] = one->first;
    const auto where = cluster.empty() ? std::nullopt : std::optional(cluster);
    list.push_back(protocol::encode(
        protocol::certificate_overview{kind, name, where, ends, one->second.renew}));
  }
  return {{"certificates", std::move(list)}, {"details", messages_of(details_)}};
}

} // namespace custos::coordinator
