#include "actors/disks/root/check/check_circles.hpp"

#include "actors/host/agent/service_clients.hpp"
#include "adapters/http/send_all.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <unistd.h>

namespace custos::root {

namespace {

constexpr std::chrono::seconds machine_question_timeout{3};

std::set<std::string> addresses_of_machine() {
  std::set<std::string> out;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0)
    return out;
  for (const auto* one = all; one != nullptr; one = one->ifa_next)
    if (std::array<char, NI_MAXHOST> text{};
        one->ifa_addr != nullptr && ::getnameinfo(one->ifa_addr, sizeof(sockaddr_in6), text.data(),
                                                  text.size(), nullptr, 0, NI_NUMERICHOST) == 0)
      out.insert(text.data());
  ::freeifaddrs(all);
  return out;
}

/// Returns the addresses that the initramfs can use for a service without a name server.
std::vector<std::string> stored_addresses(const host::root_token& token, const used_service& node) {
  in6_addr parsed{};
  if (::inet_pton(AF_INET, node.hostname.c_str(), &parsed) == 1 ||
      ::inet_pton(AF_INET6, node.hostname.c_str(), &parsed) == 1)
    return {node.hostname};
  const auto found = token.addresses.find(node.hostname);
  return found == token.addresses.end() ? std::vector<std::string>() : found->second;
}

/// Returns whether all these nodes answer that their root disks are bound.
bool have_bound_roots(const std::vector<std::string>& urls, const boot_settings& settings) {
  http::io_pool pool(1);
  http::client_options options;
  options.trusted_pem = host::anchors_of(settings.trusted.kms);
  const auto client = http::client::create(pool, std::move(options));
  http::call get("GET", "/cluster/v1/machine");
  get.timeout = machine_question_timeout;
  return client &&
         std::ranges::all_of(http::send_to_all(**client, urls, get), [](const auto& answer) {
           const auto machine = answer ? json::parsed_object(answer->body) : std::nullopt;
           return machine && json::is_true(*machine, "has_bound_root");
         });
}

void check_own_node(const host::root_token& token, const boot_settings& settings,
                    boot_findings& out) {
  const std::string advice = "Leave one server unbound, or let the TPM keep the key with `custos "
                             "provider set " +
                             token.provider + " --days-without-node DAYS`";
  const auto own = addresses_of_machine();
  const auto is_own = [&own](const std::string& address) {
    return own.contains(address) || address.starts_with("127.");
  };
  std::vector<std::string> others;
  for (const auto& node : token.services.kms)
    if (std::ranges::none_of(stored_addresses(token, node), is_own))
      others.push_back("https://" + text::host_and_port(node.hostname, node.port));
  if (others.empty())
    out.push_back({"circle", check_result::failed,
                   "the only node is on this machine, and cannot run before the disk is open",
                   "Add a server whose disk is not bound, or run `custos-host unbind-root`"});
  else if (have_bound_roots(others, settings))
    out.push_back({"circle", check_result::warning,
                   "this machine has a node, and every other node has a bound root disk too, so "
                   "none would start after a power cut",
                   advice});
}

} // namespace

void check_circles(const folders& in, const boot_settings& settings, boot_findings& out) {
  for (const auto& [uuid, known] : settings.volumes) {
    const auto v = open_bound(in.volumes + "/" + uuid); // Other checks report a failure.
    if (!v || v->token.kept)
      continue;
    const auto needs_name_server = [&v](const used_service& node) {
      return stored_addresses(v->token, node).empty();
    };
    if (std::ranges::all_of(v->token.services.kms, needs_name_server))
      out.push_back(
          {"circle", check_result::warning,
           "the header has no address of a node, so a name server must start without a key",
           "Run `custos-host refresh-root`"});
    if (::access("/var/lib/custos-node/node", F_OK) == 0)
      check_own_node(v->token, settings, out);
    return;
  }
}

} // namespace custos::root
