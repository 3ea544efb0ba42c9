// custos audit changes: who changed what, out of the logs of the coordinator and all nodes.

#include "cli/audit/audit_source.hpp"
#include "cli/audit/change_lines.hpp"
#include "cli/commands.hpp"
#include "cli/coordinator/first_login.hpp"
#include "cli/readable.hpp"
#include "cli/warn.hpp"

#include <algorithm>
#include <iostream>

namespace custos::cli {

namespace {

struct changes_arguments {
  std::string since = "7 days";
  bool all = false;
};

/// Everything in one log that `found` may want.
result<void> read_changes(const audit_source& from, audit::record_query query, change_list& found) {
  // Nodes have many more records of hosts than of changes.
  const std::vector<std::string> actions =
      from.name.empty() ? std::vector<std::string>{""}
                        : std::vector<std::string>(audit::node_change_actions.begin(),
                                                   audit::node_change_actions.end());
  std::vector<audit::logged_record> records;
  for (const auto& action : actions) {
    query.action = action;
    CUSTOS_CHECK(read_all(from, query, [&](const std::string& line) -> result<bool> {
      CUSTOS_TRY(auto logged, audit::record_of(line));
      if (audit::is_change(from.name, logged.record))
        records.push_back(std::move(logged));
      return true;
    }));
  }
  // The time has only seconds, so changes of different kinds get their order from the log.
  std::ranges::stable_sort(records, {}, &audit::logged_record::sequence);
  for (const auto& logged : records)
    found.take(from.name, logged);
  return {};
}

void print_changes(session& s, const change_list& found, bool all, std::int64_t now) {
  if (s.options().output == "json")
    return s.show(json_of(found.changes()));
  const bool in_sentences = is_for_people(s);
  auto changes = in_sentences ? found.distinct() : found.changes();
  const auto routine = all ? 0 : std::erase_if(changes, audit::is_routine);
  std::cout << (in_sentences ? sentences_of(changes, now) : lines_of(changes, now));
  if (routine != 0)
    s.say("Routine changes, such as hosts that joined, are left out (" + std::to_string(routine) +
          "); --all shows them.");
  else if (changes.empty())
    s.say("No change was found.");
  if (in_sentences && std::ranges::contains(changes, first_login_name, &logged_change::who))
    explain_first_login(s);
}

result<void> show_changes(session& s, const changes_arguments& a) {
  const auto now = runtime::system_clock_source()();
  audit::record_query query;
  CUSTOS_TRY(query.since, record_time_of("--since", a.since, now));
  change_list found;
  CUSTOS_TRY(auto nodes, sources_of(s, {.node = "", .directory = "", .site = true}));
  // The coordinators' records come first, and change_list knows them by their empty name.
  for (auto& one : nodes.all)
    if (audit::node_of_log(one.name).empty()) {
      one.name.clear();
      CUSTOS_CHECK(read_changes(one, query, found));
    }
  std::erase_if(nodes.all, [](const audit_source& one) { return one.name.empty(); });
  for (const auto& gap : nodes.gaps)
    if (gap.kind == audit::gap_kind::unreachable)
      warn("Changes that " + gap.log + " made are missing, because " + gap.message);
    else if (gap.kind != audit::gap_kind::beginning)
      warn("Changes that " + gap.log + " made may be missing: " + gap.message);
  auto outcome = nodes.check_complete();
  for (const auto& node : nodes.all)
    if (auto done = read_changes(node, query, found); !done) {
      if (!passes(done.failure()))
        return done;
      warn("Changes that " + node.name +
           " made are missing, because its log cannot be read: " + complaint_of(done.failure()));
      if (outcome)
        outcome = make_error(errc::unavailable, "the log of " + node.name + " cannot be read");
    }
  print_changes(s, found, a.all, now);
  return outcome;
}

} // namespace

void add_audit_changes_command(command_set& commands) {
  auto* const group = commands.group("audit", "Audit logs of the coordinator and the nodes");
  const auto [c, a] = commands.command(
      group, "changes",
      "Show who changed what, newest last, with the command that reverses each change",
      show_changes);
  c->add_option("--since", a.since,
                "yesterday, today, 3 days, 2h, 2026-01-31 or 2026-01-31T12:00:00Z")
      ->capture_default_str();
  c->add_flag("--all", a.all,
              "Also show routine changes such as hosts that joined, which JSON always includes");
}

} // namespace custos::cli
