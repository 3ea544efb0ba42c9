#include "cli/declarative/planned_impact.hpp"

#include "cli/confirm.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/impact/announcement.hpp"
#include "cluster/config/config_preview.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/impact/impact_text.hpp"
#include "messages/protocol/preview_request.hpp"

#include <algorithm>
#include <map>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

/// The changes of one cluster, as a request for a preview.
struct previewed_steps {
  std::vector<protocol::previewed_object> put, erase;

  void add(const step& one) {
    const std::string kind(kind_name(one.key.kind));
    if (one.what == action::remove)
      erase.push_back({kind, one.key.name});
    else
      put.push_back({kind, one.key.name, one.wanted});
  }
  [[nodiscard]] std::size_t size() const { return put.size() + erase.size(); }
  [[nodiscard]] bj::object request() const {
    return protocol::encode(protocol::preview_request{put, erase});
  }
};

} // namespace

planned_impact announce_plan(cli::session& s, const plan& all, const configuration& current,
                             bool is_dry_run) {
  std::map<std::string, previewed_steps> clusters;
  protocol::host_sample removed;
  for (const auto& one : all.steps)
    if (one.key.kind == part::host && one.what == action::remove)
      removed.add(one.key.name);
    else if (!kind_name(one.key.kind).empty() && (is_dry_run || !one.only_if_harmless) &&
             current.objects.contains({part::cluster, "", one.key.cluster}))
      clusters[one.key.cluster].add(one);
  const bool may_stop = is_dry_run || !s.options().yes;
  planned_impact out;
  for (const auto& [name, changes] : clusters) {
    if (changes.size() > cluster::preview_changes_max) {
      s.warn("more hosts may be affected: a preview takes at most " +
             std::to_string(cluster::preview_changes_max) + " changes");
      continue;
    }
    const auto request = changes.request();
    const auto impact =
        cli::impact_of(s, "/api/custos/v1/trust-authority-clusters/" + cli::segment(name), request);
    out.harms_hosts |= impact.harms_hosts();
    cli::announce(s, protocol::describe_impact(impact, request, may_stop ? "would" : "will"));
  }
  if (removed.count > 0)
    s.warn(protocol::counted_hosts(removed) + (may_stop ? " would" : " will") +
           " be removed. A removed host is quarantined and gets no keys.");
  return out;
}

} // namespace custos::declarative
