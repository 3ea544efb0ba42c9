#include "actors/coordinator/hosts/host_states.hpp"

#include "actors/coordinator/hosts/boot_words.hpp"
#include "actors/coordinator/hosts/host_report.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"
#include "messages/boot_ids.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/host_documents.hpp"
#include "messages/protocol/host_report.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <tuple>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

std::string image_in(const std::string& name, const std::string& version) {
  return version.empty() ? name : name + " " + version;
}

const host_verdict no_verdict;

/// What is known of one host.
class known_host {
public:
  known_host(std::string host, const bj::object& told, const protocol::host_entry& record)
      : host_(std::move(host)), was_asked_(!told.empty()),
        answer_(was_asked_ ? protocol::decode<protocol::member_status>(told)
                           : protocol::member_status{}),
        status_(answer_.status ? protocol::decode<protocol::host_report>(*answer_.status)
                               : protocol::host_report{}),
        record_(record), verdict_(record.verdict ? *record.verdict : no_verdict) {}

  [[nodiscard]] host_state state(bool has_authority) const {
    host_state out;
    out.host = host_;
    out.image = image();
    out.firmware = verdict_.firmware;
    out.running = record_.running;
    if (record_.verdict)
      out.accepted_boots = joined_ids(record_.accepted_boots);
    if (record_.quarantined.value_or(false)) {
      out.state = record_.removed && !was_asked_ ? "removed" : "quarantined";
      explain_quarantine(out);
    } else if (is_refused()) {
      out.state = "refused";
      out.image.clear();
      out.since = refused_since();
      explain_refusal(out);
      out.is_disputed = status_.state == "attested";
    } else if (record_.lapse && record_.lapse->refused) {
      out.state = "refused";
      out.why = record_.lapse->message;
      out.is_disputed = status_.state == "attested"; // A node may have lost the newest verdict.
    } else if (is_away()) {
      out.state = "away";
      out.since = answer_.silent_since.value_or(0);
      out.why = answer_.message;
    } else if (was_asked_ && !is_agent_state(status_.state)) {
      out.state = "unknown";
      out.why = answer_.message;
    } else if (!was_asked_ && !record_.verdict) {
      out.state = "unknown";
      out.why = "no node has a verdict on it, and it has not reported its state";
    } else if (has_authority && !is_accepted() && (!was_asked_ || status_.state == "attested")) {
      out.state = "unconfirmed";
      out.since = record_.last_attested;
      out.why = record_.lapse ? record_.lapse->message : "no node that answers has accepted it";
      out.is_disputed = was_asked_;
    } else {
      out.state = was_asked_ ? status_.state : "attested";
      out.since = record_.last_attested != 0 ? record_.last_attested : status_.last_attested;
      if (out.state != "attested")
        out.why = status_.error;
    }
    const auto unseen = boots_since_verdict();
    out.is_boot_lost = record_.may_be_outdated() && unseen.value_or(-1) < 0;
    if (out.is_boot_lost)
      out.why.append(out.why.empty() ? "" : "; ").append("a node may have lost a later verdict");
    if (out.is_boot_lost || unseen > 0) {
      out.image.clear();
      out.firmware.clear();
      out.running = nullptr;
      out.is_disputed = out.is_disputed || out.state == "attested";
    }
    if (out.state != "refused")
      add_next_boot(out);
    add_rejection(out);
    return out;
  }

private:
  /// Returns how often the host has rebooted since the newest verdict, or nullopt if its report
  /// does not show that. The node that has judged its boot may be away or may have lost that
  /// record.
  [[nodiscard]] std::optional<std::int64_t> boots_since_verdict() const {
    if (!record_.boot_order || !status_.boot)
      return std::nullopt;
    host_record reported;
    if (auto key = crypto::from_hex(status_.ak_name))
      reported.ak_name = *std::move(key);
    reported.reset_count = static_cast<std::uint32_t>(status_.boot->reset_count);
    const auto order = protocol::boot_order_of(reported);
    const auto judged = *record_.boot_order & ~protocol::boot_order_rollback_bits;
    if (order >> 32U != judged >> 32U)
      return std::nullopt;
    return order - judged;
  }

  void explain_quarantine(host_state& out) const {
    if (!record_.quarantine) { // An earlier release has made it, or the host was removed.
      out.why = "by an administrator or operator";
      return;
    }
    out.decision = std::make_shared<const protocol::host_decision>(*record_.quarantine);
    out.why = decision_in_words(*out.decision);
    out.since = out.decision->since;
  }

  void add_next_boot(host_state& out) const {
    if (verdict_.next_boot.empty())
      return;
    out.next_boot = verdict_.next_boot;
    out.next_boot_facts = attestation::given_or_derived(record_.next_boot_facts, out.next_boot);
    out.why.append(out.why.empty() ? "" : "; ")
        .append("the next boot waits for approval: " + out.next_boot);
  }

  void add_rejection(host_state& out) const {
    if (!record_.rejection)
      return;
    out.is_rejected = true;
    out.awaits_approval = false;
    out.decision = std::make_shared<const protocol::host_decision>(*record_.rejection);
    std::string why = verdict_.accepted ? "the next boot is rejected: " : "rejected: ";
    why.append(decision_in_words(*out.decision)).append(out.why.empty() ? "" : "; ");
    out.why.insert(0, why);
  }

  [[nodiscard]] bool is_accepted() const {
    return !record_.lapse && (verdict_.accepted || record_.last_attested != 0);
  }

  [[nodiscard]] bool is_away() const { return was_asked_ && !answer_.reachable; }
  [[nodiscard]] bool refused_by_nodes() const { return record_.verdict && !verdict_.accepted; }
  /// Returns whether the nodes' refusal outranks the host's own report. It does not if the nodes
  /// had accepted the host and then refused only evidence that anyone could have sent in its name.
  [[nodiscard]] bool refusal_stands() const {
    return refused_by_nodes() &&
           (verdict_.authentic || record_.failed_since != 0 || record_.last_attested == 0);
  }
  /// A host's report can make its state worse, because nodes do not record every refusal.
  [[nodiscard]] bool is_refused() const {
    if (!answer_.status || answer_.status->empty() || refusal_stands())
      return refused_by_nodes();
    return (status_.state == "failed" && !status_.check.empty()) ||
           (status_.state == "attesting" && refused_by_nodes());
  }
  [[nodiscard]] std::int64_t refused_since() const {
    const auto since = record_.failed_since;
    return since != 0 || !refused_by_nodes() ? since : verdict_.at;
  }
  [[nodiscard]] std::string image() const {
    return verdict_.image.empty() ? image_in(status_.image.name, status_.image.version)
                                  : image_in(verdict_.image, verdict_.image_version);
  }

  static std::string reason_for(const error& refusal) {
    if (refusal.check != checks::host_binding)
      return refusal.message;
    switch (refusal.reason) {
    case cause::tpm_of_other_host:
      return "the TPM of " + facts_of(refusal).host;
    case cause::tpm_of_quarantined_host:
      return "the TPM of " + facts_of(refusal).host + ", which is in quarantine";
    case cause::other_tpm:
      return "another TPM than before";
    default:
      return refusal.message;
    }
  }

  [[nodiscard]] std::string reported_reason() const {
    return reason_for(received_refusal(status_.check, status_.error, status_.cause));
  }

  void explain_refusal(host_state& out) const {
    const auto judged = refused_by_nodes() ? verdict_.check : std::string();
    const auto& reported = status_.check;
    const bool differs = !reported.empty() && reported != judged;
    // Nodes record nothing of a TPM that they do not know.
    out.check = differs ? reported : judged;
    if (differs && !refusal_stands()) {
      out.why = reported_reason();
      return;
    }
    out.awaits_approval = judged == checks::base_image || !verdict_.change.empty();
    if (out.awaits_approval) {
      out.change = verdict_.change;
      out.change_facts = attestation::given_or_derived(verdict_.change_facts, out.change);
    }
    out.why = out.change.empty()
                  ? reason_for(received_refusal(judged, verdict_.message, verdict_.cause))
                  : out.change;
    if (differs)
      out.why += "; the host reports: " + reported_reason();
    else if (status_.state == "attested" && status_.error.empty())
      out.why += "; the host claims to be attested";
  }

  std::string host_;
  bool was_asked_;
  protocol::member_status answer_;
  protocol::host_report status_;
  const protocol::host_entry& record_;
  const host_verdict& verdict_;
};

} // namespace

host_state state_of_host(const std::string& host, const bj::object& told,
                         const protocol::host_entry& record, bool has_authority) {
  return known_host(host, told, record).state(has_authority);
}

std::size_t rank_of_state(std::string_view state) {
  constexpr std::array<std::string_view, 4> first{"refused", "quarantined", "away", "failed"};
  const auto* const found = std::find(first.begin(), first.end(), state);
  return static_cast<std::size_t>(found - first.begin()) +
         (state == "attested" || state == "removed" ? 1 : 0);
}

std::size_t urgency_rank(const host_state& host) {
  return rank_of_state(host.state);
}

std::vector<host_state> host_states(const bj::object& statuses, const bj::object& verdicts,
                                    bool has_authority) {
  std::set<std::string> names;
  for (const auto* const all : {&statuses, &verdicts})
    for (const auto& one : *all)
      names.emplace(one.key());
  std::vector<host_state> out;
  for (const auto& name : names)
    out.push_back(state_of_host(
        name, json::object_of(statuses, name),
        protocol::decode<protocol::host_entry>(json::object_of(verdicts, name)), has_authority));
  std::stable_sort(out.begin(), out.end(), [](const host_state& a, const host_state& b) {
    return urgency_rank(a) < urgency_rank(b);
  });
  return out;
}

void add_details(bj::object& to, const host_state& host) {
  for (const auto& [name, text] : {std::pair{"check", &host.check},
                                   {"firmware", &host.firmware},
                                   {"next_boot", &host.next_boot}})
    if (!text->empty())
      to[name] = *text;
  add_boot_details(to, host);
}

void add_boot_details(bj::object& to, const host_state& host) {
  if (host.decision)
    to[host.is_rejected ? "rejection" : "quarantine"] = protocol::encode(*host.decision);
  if (!host.running)
    return;
  if (const auto* const kernel = summary_fact(host.running, "kernel"))
    to["kernel"] = {
        {"digest", kernel->digest}, {"label", kernel->label}, {"proven", kernel->proven}};
  if (host.running->is_own)
    to["own_boot"] = true;
  if (host.running->arguments)
    to["arguments"] = protocol::encode(*host.running->arguments);
  if (host.running->claims_arguments)
    to["claims_arguments"] = true;
  if (host.running->image_covers)
    to["image_covers"] = protocol::encode(*host.running->image_covers);
}

bj::array json_of(const std::vector<host_state>& hosts) {
  bj::array out;
  for (const auto& host : hosts) {
    out.emplace_back(bj::object{{"host", host.host},
                                {"state", host.state},
                                {"since", host.since},
                                {"image", host.image},
                                {"why", host.why}});
    add_details(out.back().get_object(), host);
  }
  return out;
}

} // namespace custos::coordinator
