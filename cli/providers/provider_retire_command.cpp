// custos provider retire-check: may an old primary key go?

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/providers/provider_paths.hpp"
#include "cli/readable.hpp"
#include "cli/since.hpp"
#include "cli/times.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct retire_arguments {
  std::string provider;
  std::string key;
  std::vector<std::string> nodes;
  std::uint32_t days = keyprovider::idle_days_default;
};

/// Adds the members of the cluster that are not in `asked`, because hosts may use the key there.
/// Fails if the node `node` does not list the members.
result<void> add_omitted_nodes(session& s, const std::string& node,
                               std::vector<keyprovider::node_uses>& asked) {
  CUSTOS_TRY(const auto status, read_cluster_report(s, node));
  for (const auto& member : status.members) {
    keyprovider::node_uses omitted;
    omitted.node = member.node;
    omitted.problem = "it was left out. Add it with --node";
    if (std::ranges::find(asked, omitted.node, &keyprovider::node_uses::node) == asked.end())
      asked.push_back(std::move(omitted));
  }
  return {};
}

/// Of every node of the cluster through the coordinator, or of those that were named.
result<std::vector<keyprovider::node_uses>> uses_of(session& s, const retire_arguments& a) {
  if (a.nodes.empty()) {
    CUSTOS_TRY(const auto answer,
               s.ask("GET", below(own_providers(s), "/" + segment(a.provider) + "/uses")));
    return keyprovider::read_cluster_uses(bj::serialize(answer));
  }
  std::vector<keyprovider::node_uses> out;
  for (const auto& node : a.nodes) {
    const auto answer =
        s.ask_node(node, "GET", "/keys/v1/admin/providers/" + segment(a.provider) + "/uses");
    if (!answer) {
      keyprovider::node_uses away;
      away.node = node;
      away.problem = answer.failure().message;
      out.push_back(std::move(away));
      continue;
    }
    CUSTOS_TRY(auto one, keyprovider::read_node_uses(bj::serialize(*answer)));
    out.push_back(std::move(one));
  }
  // A node that gave no answer has no name here, and blocks the retirement anyway.
  if (std::ranges::all_of(out, [](const auto& one) { return one.problem.empty(); }))
    CUSTOS_CHECK(add_omitted_nodes(s, a.nodes.front(), out));
  return out;
}

bj::object shown(const std::string& key, const keyprovider::retirement& r) {
  bj::object out{{"primary_key_id", key.empty() ? "(any older)" : key},
                 {"may_be_retired", r.may},
                 {"last_used", r.last_used == 0 ? "never" : timestamp(r.last_used)},
                 {"decrypts", r.decrypts},
                 {"rewraps", r.rewraps}};
  bj::array reasons(r.reasons.begin(), r.reasons.end());
  out["reasons"] = std::move(reasons);
  return out;
}

/// Returns when the key will have been idle for long enough, or 0 if waiting alone cannot help.
std::int64_t end_of_idle_time(const std::vector<keyprovider::node_uses>& nodes,
                              const std::string& key, std::int64_t last_used, std::uint32_t days) {
  auto start = last_used;
  for (const auto& node : nodes) {
    if (!node.problem.empty() || !node.complete || (!key.empty() && node.present == key))
      return 0;
    start = std::max(start, node.since);
  }
  return start + days * day_s;
}

/// Returns the verdict on one key and the next step, for a person at a terminal.
std::string retirement_advice(const retire_arguments& a, const std::string& key,
                              const keyprovider::retirement& judged, std::int64_t idle_end,
                              std::int64_t now) {
  std::string out = key.empty() ? "Older primary keys" : "Primary key " + text::printable(key);
  if (judged.may) {
    out +=
        " may be retired.\nOn key servers, deactivate the key there. For a native provider, run:\n"
        "  custos provider retire ";
    out.append(text::shell_word(a.provider)).append(" --key ");
    out.append(key.empty() ? "ID" : text::printable(text::shell_word(key)));
    return out.append(" --days ").append(std::to_string(a.days)).append("\n");
  }
  out += judged.is_needed
             ? " cannot be retired yet:\n"
             : " cannot be retired yet, because it is unknown whether hosts need it:\n";
  for (const auto& reason : judged.reasons)
    out.append("  ").append(text::printable(reason)).append("\n");
  if (judged.has_embedded_keys)
    return out + "Keep the key until these programs have re-encrypted their data and their older "
                 "backups have expired.\nThen deactivate it on the key servers, or use `custos "
                 "provider retire --force` for a native provider.\n";
  if (judged.registered != 0)
    out += "Next, run `custos-host rewrap` on the hosts that still have keys under it.\n"
           "If a host no longer has its key, run `custos key forget ID --host HOST`.\n";
  if (idle_end > now)
    out.append("The earliest date is ")
        .append(local_time_of(timestamp(idle_end), now))
        .append(", if no host opens an old ciphertext until then. Check again then.\n");
  return out;
}

/// Returns the keys to judge for --key. Fails if it cannot be an id of a native provider.
result<std::vector<std::string>> named_keys(session& s, const retire_arguments& a,
                                            const std::vector<keyprovider::node_uses>& nodes) {
  if (auto meant = keyprovider::keys_meant_by(nodes, a.key); !meant.empty())
    return meant;
  std::vector<std::string> out{a.key};
  if (a.nodes.empty()) {
    const auto native = current_keys(s, a.provider);
    if (native && std::ranges::count(*native, a.key) != 0)
      return out;
    if (native && !native->empty() && native->front().size() == a.key.size()) {
      s.warn(a.provider + " has no primary key " + a.key + ". It may have been retired already");
      return out;
    }
    if (native)
      return field_error(errc::not_found, "--key",
                         a.provider + " has no primary key " + a.key +
                             ". Copy the whole id from `custos provider show " +
                             text::shell_operand(a.provider) + "`");
    if (native.failure().code != errc::invalid_argument)
      return native.failure();
  }
  // A key server's key may never have been used, but its id may as well be mistyped.
  const auto older = keyprovider::older_keys(nodes);
  if (!older.empty())
    s.warn("no node has seen the key " + a.key + ", so all older keys are checked too");
  out.insert(out.end(), older.begin(), older.end());
  return out;
}

result<void> check_retirement(session& s, const retire_arguments& a) {
  CUSTOS_TRY(const auto nodes, uses_of(s, a));
  CUSTOS_TRY(auto keys, a.key.empty() ? keyprovider::older_keys(nodes) : named_keys(s, a, nodes));
  if (keys.empty())
    keys.emplace_back(); // nobody needed one: is that known for long enough?
  const auto now = runtime::system_clock_source()();
  bj::array list;
  bool all = true;
  for (const auto& key : keys) {
    const auto judged = keyprovider::judge_retirement(nodes, key, a.days * day_s, now);
    all = all && judged.may;
    if (is_for_people(s)) {
      const auto idle_end = end_of_idle_time(nodes, key, judged.last_used, a.days);
      std::cout << retirement_advice(a, key, judged, idle_end, now) << std::flush;
      continue;
    }
    auto row = shown(key, judged);
    if (s.options().output == "json") { // Scripts may count the columns of the table.
      row["registered"] = judged.registered;
      row["answer"] = judged.may ? "yes" : judged.is_needed ? "no" : "unknown";
    }
    list.emplace_back(std::move(row));
  }
  if (!list.empty())
    s.show(list);
  if (all)
    return {};
  auto e = make_error(errc::revision_conflict,
                      "not yet: a primary key may be retired when every node has counted for " +
                          std::to_string(a.days) + (a.days == 1 ? " day" : " days") +
                          " and none has needed it, and the register has no key under it");
  e.check = keyprovider::not_yet_check;
  return e;
}

} // namespace

void add_provider_retire_command(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "retire-check",
      "Check whether old primary keys may be retired; exit code 0: all of them, 75: not yet",
      check_retirement);
  c->add_option("name", a.provider, "Name of the provider")->required();
  c->add_option("--key", a.key,
                "Unique identifier of one primary key; default: all that hosts needed or have keys "
                "under, except the current one");
  add_number(c, "--days", a.days, 1U, keyprovider::idle_days_max,
             "Number of days for which no host may have needed the key");
  c->add_option("--node", a.nodes, "Nodes to ask instead of the coordinator, https://host:port")
      ->delimiter(',');
}

} // namespace custos::cli
