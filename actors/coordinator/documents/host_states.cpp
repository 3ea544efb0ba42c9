#include "actors/coordinator/documents/host_states.hpp"

#include "actors/coordinator/documents/host_report.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <string_view>
#include <tuple>

namespace custos::coordinator {

namespace bj = boost::json;
using json::number_of;
using json::text_of;

namespace {

const bj::object& child_of(const bj::object& o, std::string_view name) {
  static const bj::object none;
  const auto* const found = o.if_contains(name);
  const auto* const object = found == nullptr ? nullptr : found->if_object();
  return object == nullptr ? none : *object;
}

bool is_set(const bj::object& o, std::string_view name) {
  const auto* const found = o.if_contains(name);
  return found != nullptr && found->is_bool() && found->get_bool();
}

std::string image_in(const std::string& name, const std::string& version) {
  return version.empty() ? name : name + " " + version;
}

/// What is known of one host.
class known_host {
public:
  known_host(std::string host, const bj::object& told, const bj::object& record)
      : host_(std::move(host)), told_(told), status_(child_of(told, "status")), record_(record),
        verdict_(child_of(record, "verdict")) {}

  [[nodiscard]] host_state state() const {
    host_state out;
    out.host = host_;
    out.image = image();
    if (is_set(record_, "quarantined")) {
      out.state = "quarantined";
      out.why = "by an administrator";
      if (text_of(verdict_, "check") == "host-quarantined")
        out.since = refused_since();
    } else if (is_refused()) {
      out.state = "refused";
      out.image.clear();
      out.since = refused_since();
      explain_refusal(out);
    } else if (is_away()) {
      out.state = "away";
      out.since = number_of(told_, "silent_since");
      out.why = text_of(told_, "message");
    } else if (!told_.empty() && !is_agent_state(text_of(status_, "state"))) {
      out.state = "unknown";
      out.why = text_of(told_, "message");
    } else {
      out.state = told_.empty() ? "attested" : text_of(status_, "state");
      const auto attested = number_of(record_, "last_attested");
      out.since = attested != 0 ? attested : number_of(status_, "last_attested");
      if (out.state != "attested")
        out.why = text_of(status_, "error");
    }
    return out;
  }

private:
  [[nodiscard]] bool is_away() const { return !told_.empty() && !is_set(told_, "reachable"); }
  [[nodiscard]] bool refused_by_nodes() const {
    return !verdict_.empty() && !is_set(verdict_, "accepted");
  }
  /// Returns whether the nodes' refusal outranks the host's own report. It does not if the nodes
  /// had accepted the host and then refused only evidence that anyone could have sent in its name.
  [[nodiscard]] bool refusal_stands() const {
    return refused_by_nodes() &&
           (is_set(verdict_, "authentic") || number_of(record_, "failed_since") != 0 ||
            number_of(record_, "last_attested") == 0);
  }
  /// A host's report can make its state worse, because nodes do not record every refusal.
  [[nodiscard]] bool is_refused() const {
    if (status_.empty() || refusal_stands())
      return refused_by_nodes();
    const auto state = text_of(status_, "state");
    return (state == "failed" && !text_of(status_, "check").empty()) ||
           (state == "attesting" && refused_by_nodes());
  }
  [[nodiscard]] std::int64_t refused_since() const {
    const auto since = number_of(record_, "failed_since");
    return since != 0 || !refused_by_nodes() ? since : number_of(verdict_, "at");
  }
  [[nodiscard]] std::string image() const {
    if (const auto name = text_of(verdict_, "image"); !name.empty())
      return image_in(name, text_of(verdict_, "image_version"));
    const auto& of_host = child_of(status_, "image");
    return image_in(text_of(of_host, "name"), text_of(of_host, "version"));
  }

  static std::string reason_for(const std::string& check, const std::string& message) {
    const bool is_new_tpm =
        check == "host-binding" && message.find("endorsement key") != std::string::npos;
    return is_new_tpm ? "another TPM than before" : message;
  }

  void explain_refusal(host_state& out) const {
    const auto judged = refused_by_nodes() ? text_of(verdict_, "check") : std::string();
    const auto reported = text_of(status_, "check");
    const bool differs = !reported.empty() && reported != judged;
    const auto reported_error = text_of(status_, "error");
    if (differs && !refusal_stands()) {
      out.why = reason_for(reported, reported_error);
      return;
    }
    out.awaits_approval = judged == "base-image";
    if (out.awaits_approval)
      out.change = text_of(verdict_, "change");
    out.why = out.change.empty() ? reason_for(judged, text_of(verdict_, "message")) : out.change;
    if (differs)
      out.why += "; the host reports: " + reason_for(reported, reported_error);
    else if (text_of(status_, "state") == "attested" && reported_error.empty())
      out.why += "; the host claims to be attested";
  }

  std::string host_;
  const bj::object& told_;
  const bj::object& status_;
  const bj::object& record_;
  const bj::object& verdict_;
};

} // namespace

host_state state_of_host(const std::string& host, const bj::object& told,
                         const bj::object& record) {
  return known_host(host, told, record).state();
}

std::size_t urgency_rank(const host_state& host) {
  constexpr std::array<std::string_view, 4> first{"refused", "quarantined", "away", "failed"};
  const auto* const found = std::find(first.begin(), first.end(), host.state);
  return static_cast<std::size_t>(found - first.begin()) + (host.state == "attested" ? 1 : 0);
}

std::vector<host_state> host_states(const bj::object& statuses, const bj::object& verdicts) {
  std::set<std::string> names;
  for (const auto* const all : {&statuses, &verdicts})
    for (const auto& one : *all)
      names.emplace(one.key());
  std::vector<host_state> out;
  for (const auto& name : names)
    out.push_back(state_of_host(name, child_of(statuses, name), child_of(verdicts, name)));
  std::stable_sort(out.begin(), out.end(), [](const host_state& a, const host_state& b) {
    return urgency_rank(a) < urgency_rank(b);
  });
  return out;
}

bj::array json_of(const std::vector<host_state>& hosts) {
  bj::array out;
  for (const auto& host : hosts)
    out.emplace_back(bj::object{{"host", host.host},
                                {"state", host.state},
                                {"since", host.since},
                                {"image", host.image},
                                {"why", host.why}});
  return out;
}

} // namespace custos::coordinator
