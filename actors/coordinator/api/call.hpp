#pragma once
// One call of the API while it is served, and how it ends.

#include "actors/audit/config_change.hpp"
#include "actors/coordinator/people/privileges.hpp"
#include "actors/coordinator/servers/cluster_nodes.hpp"
#include "actors/gateway/serving/router.hpp"

#include <boost/json.hpp>
#include <string>
#include <string_view>
#include <utility>

namespace custos::coordinator {

/// What an operation answers: a JSON value, or nothing (204).
class reply {
public:
  reply() = default;
  reply(const boost::json::value& v) : answer_(text(boost::json::serialize(v))) {}  // NOLINT
  reply(const boost::json::object& v) : answer_(text(boost::json::serialize(v))) {} // NOLINT
  reply(const boost::json::array& v) : answer_(text(boost::json::serialize(v))) {}  // NOLINT
  /// A name or another text, which becomes a JSON string.
  explicit reply(std::string_view v)
      : answer_(text(boost::json::serialize(boost::json::string(v)))) {}
  /// An answer that is no JSON, or comes bit by bit.
  reply(http::response whole) : answer_(std::move(whole)), whole_(true) {} // NOLINT
  /// JSON that is text already.
  static reply json(std::string document) {
    reply out;
    out.answer_ = text(std::move(document));
    return out;
  }

  [[nodiscard]] const std::string& body() const { return answer_.body; }
  /// `status`: of an answer that has a body.
  [[nodiscard]] http::response answer(unsigned status) && {
    if (!whole_)
      answer_.status = answer_.body.empty() ? 204 : status;
    return std::move(answer_);
  }

private:
  static http::response text(std::string document) {
    http::response out;
    out.body = std::move(document);
    return out;
  }

  http::response answer_;
  bool whole_ = false;
};

struct call : gateway::routed_request {
  privilege_set may;                     ///< of the caller
  task_ptr run;                          ///< the task that this is; null: none
  cluster_nodes nodes;                   ///< of {cluster}, below a trust authority cluster
  std::chrono::milliseconds patience{0}; ///< with each member that is asked; 0: as configured
  audit_record about;                    ///< for the audit log, but for how it ended
  /// What the task tells of its members, where that is not the last answer of each to a change.
  target_outcomes targets;

  /// The value of a {name} of the path; empty: the path has none.
  [[nodiscard]] std::string at(std::string_view name) const {
    const auto found = path.find(name);
    return found == path.end() ? std::string() : found->second;
  }
  /// Begins the details of the call's record again, with this text for people.
  void describe(std::string note) {
    details = {std::move(note)};
    about.detail = details.text();
  }
  /// Forgets the values that were noted, for a call that writes several records.
  void forget_changes() { describe(details.note); }
  /// Adds values to the call's record. If they are added before the change is stored, they also
  /// outlast a crash.
  void note_changes(std::vector<audit::member_change> members) {
    about.detail = details.add(std::move(members)).text();
    intends({about});
  }
  void note_change(std::string member, boost::json::value from, boost::json::value to) {
    std::vector<audit::member_change> one;
    one.push_back({std::move(member), std::move(from), std::move(to)});
    note_changes(std::move(one));
  }
  /// Returns an empty reply, or {"warnings": [...]} if the caller has asked with ?report=true.
  [[nodiscard]] reply reports(const std::vector<std::string>& warnings) const {
    const auto found = request.query.find("report");
    if (found == request.query.end() || found->second != "true")
      return {};
    return boost::json::object{{"warnings", boost::json::array(warnings.begin(), warnings.end())}};
  }
  /// Returns whether the caller has asked with ?force=true.
  [[nodiscard]] bool is_forced() const {
    const auto found = request.query.find("force");
    return found != request.query.end() && found->second == "true";
  }
  /// Whether this is a task that a restart cut short: what it finds done, it has done itself.
  [[nodiscard]] bool runs_again() const { return run && run->again(); }
  /// The end of a task that has the same to say to many members: their first refusal, if any.
  result<reply> ends_with(target_outcomes outcomes) {
    targets = std::move(outcomes);
    if (auto failed = failure_of(targets))
      return *std::move(failed);
    return reply();
  }

  audit::record_details details; ///< The structure from which `about.detail` is written.
};

} // namespace custos::coordinator
