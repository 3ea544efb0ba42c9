#include "cli/declarative/planned_impact.hpp"

#include "adapters/json/member.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/impact/announcement.hpp"
#include "cluster/config/config_preview.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/impact/impact_text.hpp"
#include "messages/protocol/impact/shown_effects.hpp"
#include "messages/protocol/preview_request.hpp"

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace custos::declarative {

namespace bj = boost::json;

namespace {

using step_list = std::vector<const step*>;

bool adds_host(const step& one) {
  return one.key.kind == part::host && one.what == action::create;
}

bj::object preview_request_of(const step_list& steps) {
  protocol::preview_request changes{{}, std::vector<protocol::previewed_object>()};
  bj::array hosts;
  for (const auto* const one : steps) {
    const std::string kind(kind_name(one->key.kind));
    if (adds_host(*one)) {
      auto& host = hosts.emplace_back(one->wanted).get_object();
      host["id"] = one->key.name;
      host["cluster"] = one->key.cluster;
    } else if (one->what == action::remove) {
      changes.erase->push_back({kind, one->key.name});
    } else {
      changes.put.push_back({kind, one->key.name, one->wanted});
    }
  }
  auto out = protocol::encode(changes);
  if (!hosts.empty())
    out["add_hosts"] = std::move(hosts);
  return out;
}

result<bj::value> ask_for_preview(cli::session& s, const std::string& cluster,
                                  const bj::object& request) {
  return s.ask("POST",
               "/api/custos/v1/trust-authority-clusters/" + cli::segment(cluster) + "/kms/impact",
               request);
}

/// Returns whether the preview has failed because the nodes are going to refuse a step.
bool foresees_refusal(const error& failure) {
  return failure.code == errc::forbidden && failure.reason != cause::missing_privilege;
}

/// Fails if one of the deletions that the preview of the plan leaves out is of a group in use.
result<void> check_pruned_groups(cli::session& s, const plan& all) {
  std::map<std::string, step_list> clusters;
  for (const auto& one : all.steps)
    if (one.key.kind == part::host_group || one.key.kind == part::key_provider)
      clusters[one.key.cluster].push_back(&one);
  for (const auto& [name, steps] : clusters)
    if (std::ranges::any_of(steps, &step::only_if_harmless))
      if (const auto answer = ask_for_preview(s, name, preview_request_of(steps));
          !answer && foresees_refusal(answer.failure()))
        return answer.failure();
  return {};
}

class plan_preview {
public:
  plan_preview(cli::session& s, bool is_dry_run)
      : session_(s), is_dry_run_(is_dry_run),
        modal_(is_dry_run || !s.options().yes ? "would" : "will") {}

  result<void> add_cluster(const std::string& cluster, step_list steps) {
    // A further trusted key needs no consent, so it is the first to make room.
    if (steps.size() > cluster::preview_changes_max)
      std::erase_if(steps, [](const step* one) {
        return one->key.kind == part::endorsement_key && one->what == action::create;
      });
    const auto changes =
        std::ranges::count_if(steps, [](const step* one) { return !adds_host(*one); });
    const bool fits = std::cmp_less_equal(changes, cluster::preview_changes_max);
    if (!fits)
      session_.warn("more hosts may be affected: a preview takes at most " +
                    std::to_string(cluster::preview_changes_max) + " changes at once");
    const auto size = fits ? std::ssize(steps) : std::ptrdiff_t{cluster::preview_changes_max};
    for (auto first = steps.begin(); first != steps.end();) {
      const auto last = std::ranges::next(first, size, steps.end());
      CUSTOS_CHECK(ask(cluster, step_list(std::exchange(first, last), last), fits));
    }
    return {};
  }

  void add_removed_hosts(const plan& all) {
    protocol::host_sample removed;
    for (const auto& one : all.steps)
      if (one.key.kind == part::host && one.what == action::remove)
        removed.add(one.key.name);
    if (removed.count == 0)
      return;
    session_.warn(protocol::counted_hosts(removed) + " " + modal_ +
                  " be removed. A removed host is quarantined and gets no keys.");
    out_.needs_consent = true;
  }

  planned_impact take() { return std::move(out_); }

private:
  /// If there is no preview, the guard judges each step when it is taken.
  result<void> ask(const std::string& cluster, const step_list& steps, bool is_whole) {
    const auto request = preview_request_of(steps);
    const auto answer = ask_for_preview(session_, cluster, request);
    if (!answer) {
      const auto& why = answer.failure();
      if (foresees_refusal(why) && !is_dry_run_)
        return why;
      if (foresees_refusal(why))
        session_.warn("a step would be refused: " + why.message);
      else if (why.code != errc::not_found && why.code != errc::invalid_argument)
        session_.warn("more hosts may be affected: " + why.message);
      return {};
    }
    const auto impact = protocol::decode<protocol::change_impact>(json::object_in(*answer));
    const auto consent = protocol::decode<protocol::previewed_consent>(json::object_in(*answer));
    cli::announce(session_, {consent.effects, {}});
    cli::announce(session_, protocol::describe_impact(impact, request, modal_));
    out_.needs_consent |= consent.needs_consent.value_or(impact.harms_hosts());
    if (is_whole && consent.needs_consent)
      for (const auto* const one : steps)
        out_.judged.insert(one->key);
    return {};
  }

  cli::session& session_;
  bool is_dry_run_;
  std::string modal_;
  planned_impact out_;
};

} // namespace

result<planned_impact> announce_plan(cli::session& s, const plan& all, const configuration& current,
                                     bool is_dry_run) {
  if (!is_dry_run)
    CUSTOS_CHECK(check_pruned_groups(s, all));
  std::map<std::string, step_list> clusters;
  step_list hosts;
  for (const auto& one : all.steps)
    if (adds_host(one))
      hosts.push_back(&one);
    else if (!kind_name(one.key.kind).empty() && (is_dry_run || !one.only_if_harmless) &&
             current.objects.contains({part::cluster, "", one.key.cluster}))
      clusters[one.key.cluster].push_back(&one);
  // Every trust authority admits a new host.
  for (const auto& [key, object] : current.objects)
    if (key.kind == part::cluster && !hosts.empty() &&
        json::text_of(object, type_member) == trust_authority_type)
      clusters[key.name].append_range(hosts);
  plan_preview preview(s, is_dry_run);
  for (auto& [name, steps] : clusters)
    CUSTOS_CHECK(preview.add_cluster(name, std::move(steps)));
  preview.add_removed_hosts(all);
  return preview.take();
}

} // namespace custos::declarative
