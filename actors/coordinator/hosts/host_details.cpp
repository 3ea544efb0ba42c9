#include "actors/coordinator/hosts/host_details.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/inventory/member_documents.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "adapters/json/member.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/attestation/boot_difference.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/host_join.hpp"
#include "messages/tpm_fingerprint.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::chrono::milliseconds details_patience{3000};

/// The answers of all sources.
struct host_sources {
  newest_hosts entries;
  std::vector<past_boot> boots;
  std::optional<std::vector<protocol::key_row>> keys;
  bj::object status; ///< A member_status, or empty if the host is in no trusted cluster.
  bool has_silent_node = false;
  std::vector<std::string> warnings;
};

bool is_same_boot(const past_boot& a, const past_boot& b) {
  return a.boot && b.boot && a.boot->id == b.boot->id && a.image == b.image &&
         a.image_version == b.image_version;
}

facts_ptr facts_for_people(const facts_ptr& boot) {
  return boot ? std::make_shared<const boot_facts>(attestation::without_items(*boot)) : nullptr;
}

void add_boot_histories(const target_outcomes& entries, const target_outcomes& histories,
                        host_sources& to) {
  for (std::size_t i = 0; i < entries.size(); ++i) {
    const auto entry = answered_object(entries[i]);
    const auto history = answered_object(histories[i]);
    if (history) {
      auto boots = protocol::decode<protocol::boot_history>(*history).boots;
      std::ranges::move(boots, std::back_inserter(to.boots));
    } else if (entry && protocol::member_in<&protocol::host_entry::last_attested>(*entry) > 0) {
      to.warnings.push_back(
          "the earlier boots at the node " + entries[i].target +
          " are missing: " + (histories[i].status == 404 ? "upgrade it" : histories[i].message));
    }
  }
}

later<void> read_node_sources(cluster_nodes nodes, std::string cluster, std::string host,
                              host_sources& to) {
  const auto path = "/attestation/v1/hosts/" + host;
  std::vector<later<target_outcomes>> asked;
  for (const char* const end : {"", "/boots"})
    asked.push_back(nodes.ask_all(http::call("GET", path + end)));
  const auto answers = co_await together(std::move(asked));
  for (const auto& one : answers.front()) {
    if (auto entry = answered_object(one)) {
      (*entry)[protocol::name_of<&protocol::host_entry::authority>] = cluster;
      const auto at = judged_at(*entry);
      to.entries.add(one.target, *std::move(entry), at);
    } else if (one.status != 404) {
      to.has_silent_node = true;
      to.warnings.push_back(
          "the node " + one.target +
          " did not answer, so newer or earlier boots may be missing: " + one.message);
    }
  }
  add_boot_histories(answers.front(), answers.back(), to);
}

later<void> read_volume_keys(cluster_nodes nodes, std::string host, host_sources& to) {
  keyprovider::register_query query;
  query.host = std::move(host);
  query.kind = "root,disk,vm";
  const auto listing = co_await all_key_entries(std::move(nodes), std::move(query));
  if (!listing) {
    to.warnings.push_back("volumes may be missing: " + listing.failure().message);
    co_return;
  }
  if (!to.keys)
    to.keys.emplace();
  for (const auto& one : listing->entries)
    to.keys->push_back(protocol::decode<protocol::key_row>(json::object_in(one)));
  if (!to.has_silent_node)
    for (const auto& why : listing->warnings)
      to.warnings.push_back("volumes may be missing: " + why);
}

later<bj::object> ask_host_status(const rooms& in, member host,
                                  std::chrono::milliseconds patience) {
  const std::vector<member> hosts(1, host);
  const http::call get("GET", "/host/v1/status");
  const auto answers = co_await in.calls.all(nullptr, hosts, get, patience);
  const auto all = statuses_of(cluster_type::trusted, answers, [&](const std::string& id) {
    return in.events->silent_since(host.cluster, id);
  });
  co_return json::object_of(all, host.id);
}

/// The register has the UUID of a volume, and the host reports the name under which it is open.
std::vector<protocol::host_volume> named_volumes(const std::vector<protocol::key_row>& keys,
                                                 const protocol::host_report& report) {
  std::vector<protocol::host_volume> out;
  for (const auto& key : keys) {
    if (key.given_up)
      continue;
    protocol::host_volume volume{key.kind, key.name.empty() ? key.file : key.name, key.device,
                                 key.id};
    for (const auto& open : report.volumes.value_or(std::vector<protocol::reported_volume>()))
      if (volume.name == "UUID=" + open.uuid || volume.name == open.uuid)
        volume.device = std::exchange(volume.name, open.name);
    out.push_back(std::move(volume));
  }
  std::ranges::stable_sort(out, {}, &protocol::host_volume::name);
  return out;
}

void add_running_boot(const protocol::host_entry& entry, protocol::host_details& to) {
  const bool is_earlier = !entry.boot && entry.failed_since == 0 && entry.last_accepted;
  to.boot = facts_for_people(is_earlier ? entry.last_accepted->boot : entry.boot);
  if (!to.boot)
    return;
  to.is_boot_accepted = (is_earlier || (entry.verdict && entry.verdict->accepted)) &&
                        !(entry.lapse && entry.lapse->refused);
  if (entry.running) {
    to.own_boot = entry.running->is_own && *to.is_boot_accepted;
    if (entry.running->arguments)
      to.arguments = *entry.running->arguments;
  }
}

protocol::host_details details_of(const std::string& host, host_sources from, bool has_authority) {
  protocol::host_details out;
  const auto entry = protocol::decode<protocol::host_entry>(from.entries.completed(host));
  out.host = host;
  out.authority = entry.authority;
  if (const auto& key = entry.ek_spki_sha256)
    out.tpm = protocol::bound_tpm{short_fingerprint(*key), *key};
  const auto state = state_of_host(host, from.status, entry, has_authority);
  if (state.is_boot_lost)
    from.warnings.emplace_back(
        "a node was removed or has crashed since the host's last known boot, "
        "so later boots may be missing");
  else if (entry.running && !state.running)
    from.warnings.emplace_back("the host has rebooted since the last boot that the nodes know");
  else
    add_running_boot(entry, out);
  out.state = state.state;
  out.since = state.since;
  out.why = state.why;
  out.image = state.image;
  if (state.decision)
    (state.is_rejected ? out.rejection : out.quarantine) = *state.decision;
  const auto report = protocol::decode<protocol::host_report>(
      json::object_of(from.status, protocol::name_of<&protocol::member_status::status>));
  out.model = report.model;
  if (from.keys)
    out.volumes = named_volumes(*from.keys, report);
  out.boots = merged_boots(std::move(from.boots));
  out.warnings = std::move(from.warnings);
  return out;
}

} // namespace

std::vector<protocol::earlier_boot> merged_boots(std::vector<past_boot> boots) {
  std::ranges::stable_sort(boots, std::greater(), [](const past_boot& one) {
    return std::pair(one.last_seen, one.first_seen);
  });
  std::vector<past_boot> distinct;
  for (auto& one : boots) {
    if (!distinct.empty() && is_same_boot(distinct.back(), one))
      distinct.back().first_seen = std::min(distinct.back().first_seen, one.first_seen);
    else
      distinct.push_back(std::move(one));
  }
  std::vector<protocol::earlier_boot> out;
  for (std::size_t i = 0; i < distinct.size(); ++i) {
    const auto& one = distinct[i];
    auto& shown = out.emplace_back(protocol::earlier_boot{
        one.first_seen, one.last_seen, one.image, one.image_version, facts_for_people(one.boot)});
    if (one.boot && i + 1 < distinct.size() && distinct[i + 1].boot) {
      shown.change = attestation::difference(*distinct[i + 1].boot, *one.boot);
      shown.summary = attestation::changed_in_words(*shown.change);
    }
  }
  return out;
}

async<protocol::host_details> read_host_details(const rooms& in, const call& c) {
  const auto host = c.at("host");
  const auto patience = c.patience.count() > 0 ? c.patience : details_patience;
  host_sources sources;
  for (const auto& cluster : in.authorities.ids()) {
    auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes)
      continue;
    nodes->wait_at_most(patience);
    co_await read_node_sources(*nodes, cluster, host, sources);
    if (c.may.has(privilege::read_kms_trust))
      co_await read_volume_keys(*nodes, host, sources);
  }
  if (!c.may.has(privilege::read_kms_trust))
    sources.warnings.emplace_back("your roles do not allow you to read the host's volumes");
  const auto listed = trusted_host(*in.known, host);
  if (listed)
    sources.status = co_await ask_host_status(in, *listed, patience);
  else if (sources.entries.all().empty() && sources.has_silent_node)
    co_return make_error(errc::unavailable, "no node that answers knows " + host + ", but " +
                                                sources.warnings.front());
  else if (sources.entries.all().empty())
    co_return no_such_object("host", "there is no host " + host + ". See `custos host list`");
  auto out = details_of(host, std::move(sources), !in.authorities.all_nodes().empty());
  if (listed) {
    out.cluster = listed->cluster;
    if (listed->url != protocol::outbound_url)
      out.address = listed->url;
    else if (in.outbound_address)
      out.address = in.outbound_address(listed->certificate);
  }
  co_return out;
}

} // namespace custos::coordinator
