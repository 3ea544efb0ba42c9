#include "cli/vcenter/trust_settings.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "cli/session.hpp"

#include <algorithm>

namespace custos::vcenter {

namespace bj = boost::json;

namespace {

const std::string infrastructure = "/vcenter/trusted-infrastructure";
const std::string authorities = infrastructure + "/trust-authority-clusters";

/// The texts that the objects of a list have under that name.
result<std::vector<std::string>> names_in(const bj::value& list, std::string_view member,
                                          const std::string& path) {
  const auto* const items = list.if_array();
  if (items == nullptr)
    return field_error(errc::malformed, "--from", path + ": expected a list");
  std::vector<std::string> out;
  for (const auto& item : *items) {
    CUSTOS_TRY(auto name, cli::needed_text(item, member, "vCenter lists an object without a name"));
    out.push_back(std::move(name));
  }
  return out;
}

result<std::vector<named_info>> read_each(source& from, const std::string& path,
                                          const bj::value& list, std::string_view member) {
  CUSTOS_TRY(const auto names, names_in(list, member, path));
  std::vector<std::string> paths;
  for (const auto& name : names)
    paths.push_back(path + "/" + cli::segment(name));
  CUSTOS_TRY(auto answers, from.read(paths));
  std::vector<named_info> out;
  for (std::size_t i = 0; i < names.size(); ++i)
    out.push_back({names[i], std::move(answers[i])});
  return out;
}

result<authority> read_authority(source& from, const std::string& cluster) {
  const auto base = authorities + "/" + cli::segment(cluster);
  const auto cas = base + "/attestation/tpm2/ca-certificates";
  const auto keys = base + "/attestation/tpm2/endorsement-keys";
  const auto images = base + "/attestation/os/esx/base-images";
  const auto providers = base + "/kms/providers";
  CUSTOS_TRY(auto lists,
             from.read({base + "/attestation/tpm2/settings", cas, keys, images, providers}));
  authority out;
  out.cluster = cluster;
  out.settings = std::move(lists[0]);
  CUSTOS_TRY(out.tpm_cas, read_each(from, cas, lists[1], "name"));
  CUSTOS_TRY(out.endorsement_keys, read_each(from, keys, lists[2], "name"));
  CUSTOS_TRY(out.base_images, names_in(lists[3], "version", images));
  CUSTOS_TRY(out.providers, read_each(from, providers, lists[4], "provider"));
  std::vector<std::string> peers;
  for (const auto& one : out.providers)
    peers.push_back(providers + "/" + cli::segment(one.name) + "/peer-certs/trusted");
  CUSTOS_TRY(out.trusted_peers, from.read(peers));
  return out;
}

/// Those that use the services of some Trust Authority. The contract has no list of them, so every
/// cluster of vCenter is asked about.
result<std::vector<std::string>> read_trusted_clusters(source& from) {
  std::vector<std::string> out;
  const auto all = from.ask("GET", "/vcenter/cluster");
  if (!all && all.failure().code == errc::not_found)
    return out;
  CUSTOS_CHECK(all);
  CUSTOS_TRY(const auto ids, names_in(*all, "cluster", "/vcenter/cluster"));
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const auto services =
        from.ask("POST", infrastructure + "/trusted-clusters/" + cli::segment(ids[i]) +
                             "/attestation/services?action=query");
    // Of a cluster that is not trusted some say that there is none.
    if (!services && (services.failure().code == errc::not_found ||
                      services.failure().code == errc::invalid_argument))
      continue;
    CUSTOS_CHECK(services);
    if (services->is_array() && !services->get_array().empty())
      out.push_back(cli::text_in(all->get_array()[i], "name").value_or(ids[i]));
  }
  return out;
}

} // namespace

result<std::string> enabled_authority(source& from, const std::string& wanted) {
  const auto all = from.ask("GET", authorities);
  if (!all && all.failure().code == errc::not_found)
    return field_error(errc::invalid_argument, "--from",
                       "this vCenter has no vSphere Trust Authority");
  CUSTOS_CHECK(all);
  CUSTOS_TRY(const auto ids, names_in(*all, "cluster", authorities));
  std::vector<std::string> enabled;
  for (std::size_t i = 0; i < ids.size(); ++i)
    if (cli::text_in(all->get_array()[i], "state") == "ENABLE")
      enabled.push_back(ids[i]);
  if (wanted.empty() && enabled.size() < 2)
    return enabled.empty() ? std::string() : enabled.front();
  if (std::find(enabled.begin(), enabled.end(), wanted) != enabled.end())
    return wanted;
  return field_error(errc::invalid_argument, "--from-cluster",
                     "expected a Trust Authority cluster that is enabled: " +
                         (enabled.empty() ? "there is none" : text::joined(enabled)));
}

result<trust_settings> read_trust_settings(source& from, const std::string& authority) {
  trust_settings out;
  if (!authority.empty()) {
    CUSTOS_TRY(out.decides, read_authority(from, authority));
  }
  CUSTOS_TRY(out.trusted_clusters, read_trusted_clusters(from));
  if (!out.decides && out.trusted_clusters.empty())
    return field_error(errc::invalid_argument, "--from",
                       "no Trust Authority cluster is enabled at this vCenter, and no cluster of "
                       "it is attested by one; usually the Trust Authority has a vCenter of its "
                       "own: name that one");
  return out;
}

} // namespace custos::vcenter
