// custos recover: makes the last server a working site, or leads a site out of a failed etcd.

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/confirm.hpp"
#include "cli/disaster/disaster_commands.hpp"
#include "cli/earlier/dated_login.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/setup/local_coordinator.hpp"
#include "cli/setup/server_login.hpp"
#include "cli/setup/setup_commands.hpp"
#include "cli/warn.hpp"
#include "cluster/group/leave_etcd.hpp"
#include "cluster/secrets/node_key_environment.hpp"
#include "cluster/store/sole_member.hpp"
#include "runtime/program/child_process.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct site_recovery_arguments {
  bool takes_over = false;
  std::string passphrase_file;
};

using protocol::cluster_report;
using protocol::reported_node;

result<cluster_report> local_node_status(session& local) {
  const auto ask = [&] { return read_cluster_report(local, first_node_url("127.0.0.1")); };
  return keep_trying(local, ask, may_pass_at_restart);
}

/// Returns a member, such as the URL, of each node whose link is one of `links`.
std::vector<std::string> of_nodes_with_link(const cluster_report& status,
                                            std::string reported_node::*member,
                                            const std::set<std::string>& links) {
  std::vector<std::string> out;
  for (const auto& node : status.members)
    if (links.contains(node.link))
      out.push_back(node.*member);
  return out;
}

/// Returns the node's status once its links show which servers run. A link stays up for a few
/// seconds after its server is lost, and is down for a moment after a start.
result<cluster_report> status_with_proved_links(session& local, bool has_just_started) {
  using std::chrono::steady_clock;
  constexpr std::chrono::seconds connecting_time{3};
  const auto began = steady_clock::now();
  return keep_trying(local, [&]() -> result<cluster_report> {
    const auto waited = steady_clock::now() - began;
    CUSTOS_TRY(auto status, local_node_status(local));
    for (const auto& node : status.members) {
      const std::chrono::milliseconds silence(
          static_cast<std::int64_t>(node.heard_ms_ago.value_or(0)));
      if (node.link == "up" ? silence > waited
                            : node.link != "self" && has_just_started && waited < connecting_time)
        return make_error(errc::unavailable,
                          "it is not known yet whether " + node.node + " runs. Try again");
    }
    return status;
  });
}

bool has_coordinator_group() {
  std::error_code unreadable;
  return std::filesystem::exists(coordinator_data_folder / "group", unreadable);
}

/// An ordinary move is tried first. If etcd refuses it, the node that is furthest accepts a
/// recovery.
result<void> lead_nodes_out_of_etcd(session& local) {
  const auto attempt = [&]() -> result<void> {
    CUSTOS_TRY(const auto status, local_node_status(local));
    if (status.log != "etcd")
      return {};
    auto waiting = make_error(errc::unavailable, "the nodes' log is still in etcd. Try again");
    for (const auto& url : of_nodes_with_link(status, &reported_node::url, {"self", "up"}))
      for (const bool recovers : {true, false}) {
        const auto moved = local.ask_node(url, "POST", "/cluster/v1/log",
                                          bj::object{{"to", "embedded"}, {"recover", recovers}});
        if (moved)
          return waiting;
        waiting.message = moved.failure().message;
      }
    return waiting;
  };
  return keep_trying(local, attempt);
}

result<void> lead_coordinators_out_of_etcd(const session& s) {
  const auto file = coordinator_data_folder / cluster::group::leave_etcd_file_name;
  CUSTOS_CHECK(runtime::systemctl({"start", "custos-coordinator"}));
  CUSTOS_CHECK(files::replace_file(file, as_bytes("it has not answered. See its log"), 0644));
  auto left = keep_trying(s, [&file]() -> result<void> {
    const auto refusal = files::read_text_file(file, files::pem_file_bytes_max);
    return refusal
               ? make_error(errc::unavailable, "this coordinator cannot leave etcd: " + *refusal)
               : result<void>();
  });
  if (std::error_code failed; std::filesystem::remove(file, failed), failed)
    return field_error(errc::storage_failure, file, failed.message());
  return left;
}

/// Asks only once, although a stopped node needs consent before it is known what the command does.
result<void> agree_on_recovery(const session& s, const std::string& effect) {
  if (!s.remarks().has_consent)
    CUSTOS_CHECK(require_consent(s, effect));
  s.remarks().has_consent = true;
  return {};
}

/// Returns whether the coordinators have answered, and `holds` is true of their list.
bool is_true_of_coordinators(session& local, bool (*holds)(const protocol::coordinator_list&)) {
  const auto group = read_coordinators(local);
  return group && holds(*group);
}

result<void> lead_servers_out_of_etcd(const session& s, session& local,
                                      const cluster_report& status) {
  std::vector<std::string> absent;
  for (const auto& node : status.members)
    if (node.link != "self" && node.link != "up")
      absent.push_back(node.node);
  if (!absent.empty())
    s.warn(text::joined(absent) + (absent.size() == 1 ? " does" : " do") +
           " not answer. With a log in etcd, one server can take changes alone, and those that the "
           "running servers lack are lost. Start all servers first if you can. Otherwise repeat "
           "the recent changes, especially quarantines and removals");
  CUSTOS_CHECK(agree_on_recovery(s, "The servers have a majority, so this only moves their logs "
                                    "out of etcd, if they are there."));
  CUSTOS_CHECK(lead_nodes_out_of_etcd(local));
  return has_coordinator_group() ? lead_coordinators_out_of_etcd(s) : result<void>();
}

/// Other servers still run, so the only thing to recover from is etcd.
result<void> recover_from_etcd(session& s, session& local, const cluster_report& status) {
  const auto others = of_nodes_with_link(status, &reported_node::node, {"up"});
  const auto all = status.members.size();
  if (2 * (others.size() + 1) <= all)
    return make_error(errc::invalid_argument,
                      "nothing was changed, because " + text::joined(others) +
                          " still runs. Only one server can go on alone, so stop the others first");
  const auto is_embedded = [](const protocol::coordinator_list& group) {
    return group.log != "etcd";
  };
  const bool is_done = status.log != "etcd" &&
                       (!has_coordinator_group() || is_true_of_coordinators(local, is_embedded));
  if (!is_done)
    CUSTOS_CHECK(lead_servers_out_of_etcd(s, local, status));
  s.say("The servers have a majority, and do not depend on etcd. For one that is lost, use `custos "
        "server remove`.");
  s.show(bj::object{{"log", "embedded"}});
  return {};
}

result<void> let_node_go_on_alone(const std::string& passphrase_file) {
  CUSTOS_CHECK(runtime::systemctl({"stop", "custos-node"}));
  CUSTOS_CHECK(give_to_user(node_data_folder, "root")); // Only the owner may read the node key.
  auto done = cluster::make_sole_member(
      node_data_folder, cluster::node_key_access_of(node_key_arguments().tcti, passphrase_file));
  CUSTOS_CHECK(enable_node());
  return done;
}

result<void> let_coordinator_go_on_alone() {
  result<bool> is_alone = true;
  if (has_coordinator_group()) {
    CUSTOS_CHECK(runtime::systemctl({"stop", "custos-coordinator"}));
    is_alone = runtime::run_program(
        {"custos-coordinator", "--config", coordinator_settings_file, "separate"});
  }
  CUSTOS_CHECK(give_to_user(coordinator_data_folder, "custos-coordinator"));
  CUSTOS_CHECK(is_alone);
  if (!*is_alone)
    return make_error(errc::internal, "the coordinator cannot go on alone. Use `custos restore`");
  return runtime::systemctl({"start", "custos-coordinator"});
}

/// The node refuses a former standby until that has replaced its expired certificate.
bool may_pass_at_comeback(const error& why) {
  return may_pass_at_restart(why) || why.code == errc::unauthenticated ||
         why.code == errc::forbidden;
}

result<void> withdraw_lost_servers(session& s, const std::string& passphrase_file) {
  const auto& cluster = s.options().cluster;
  const auto path =
      "/api/custos/v1/lost-servers" + (cluster.empty() ? "" : "?cluster=" + segment(cluster));
  const auto attempt = [&]() -> result<void> {
    CUSTOS_TRY(const auto options, as_local_coordinator(s, passphrase_file));
    CUSTOS_TRY(const auto valid, with_valid_certificate(s, options, {first_node_url("127.0.0.1")}));
    session at_node(valid);
    // Otherwise a login of `custos init` whose server is unknown would end, even if it is here.
    CUSTOS_CHECK(register_login_of_init(at_node));
    session local(options);
    CUSTOS_CHECK(local.ask_and_warn("DELETE", path));
    return {};
  };
  return keep_trying(s, attempt, may_pass_at_comeback);
}

result<void> recover_site(session& s, const site_recovery_arguments& a) {
  CUSTOS_CHECK(check_installed("node"));
  if (!cluster::is_initialized(node_data_folder))
    return field_error(errc::not_found, node_data_folder,
                       "this machine is not a server. Use `custos restore`");
  CUSTOS_TRY(const auto options, as_local_coordinator(s, a.passphrase_file));
  const bool was_stopped = cluster::check_stopped(node_data_folder).ok();
  if (was_stopped) {
    CUSTOS_CHECK(
        agree_on_recovery(s, "This starts the node. If the other servers do not answer, it goes on "
                             "alone, and they stop for good when they learn of it."));
    CUSTOS_CHECK(enable_node());
  }
  CUSTOS_TRY(const auto valid, with_valid_certificate(s, options, {first_node_url("127.0.0.1")}));
  session local(valid);
  CUSTOS_TRY(const auto status, status_with_proved_links(local, was_stopped));
  const bool has_ended = status.has_ended_era.value_or(false);
  if (has_ended && !a.takes_over)
    return make_error(errc::invalid_argument,
                      "nothing was changed, because " + status.problem +
                          ". If they are lost, add --take-over, which ends their era and loses "
                          "their changes");
  if (!has_ended && !of_nodes_with_link(status, &reported_node::node, {"up"}).empty())
    return recover_from_etcd(s, local, status);
  const bool is_node_alone = !has_ended && status.members.size() == 1 && status.log != "etcd";
  if (!is_node_alone || has_coordinator_group()) {
    CUSTOS_CHECK(
        agree_on_recovery(s, "This server then goes on alone. The others stop for good when they "
                             "learn of it, and the logins that were made for them end."));
    s.say("Restarting this server without the others...");
    if (!is_node_alone)
      CUSTOS_CHECK(let_node_go_on_alone(a.passphrase_file));
  }
  CUSTOS_CHECK(let_coordinator_go_on_alone());
  CUSTOS_CHECK(withdraw_lost_servers(s, a.passphrase_file));
  warn_of_lost_disks();
  return finish_comeback(s, a.passphrase_file, {});
}

} // namespace

void warn_of_lost_disks() {
  warn("The disks of the lost servers have the site's keys. Unless they are destroyed, run "
       "`custos cluster rekey`.");
}

result<void> finish_comeback(session& s, const std::string& passphrase_file, bj::object shown) {
  CUSTOS_CHECK(keep_trying(
      s, [&] { return ensure_local_login(s, passphrase_file); }, may_pass_at_comeback));
  CUSTOS_TRY(const auto options, as_local_coordinator(s, passphrase_file));
  CUSTOS_TRY(const auto valid, with_valid_certificate(s, options, {first_node_url("127.0.0.1")}));
  session local(valid);
  return keep_trying(s, [&]() -> result<void> {
    CUSTOS_TRY(const auto status, local_node_status(local));
    const auto url =
        http::parse_url(text::joined(of_nodes_with_link(status, &reported_node::url, {"self"})));
    if (!url || status.leader.empty())
      return make_error(errc::unavailable,
                        "the node is not ready. See `journalctl -u custos-node`");
    CUSTOS_TRY(const auto tokens, invite_servers(local, first_node_url(url->host)));
    shown.insert(tokens.begin(), tokens.end());
    shown["console"] = coordinator_url_at(url->host);
    print_invitations(s, status.cluster_name, shown);
    return {};
  });
}

void add_recover_command(command_set& commands) {
  const auto [c, a] = commands.command(
      commands.root(), "recover",
      "Let this server go on without the others, which are lost, or without an etcd that fails",
      recover_site);
  add_yes_flag(c);
  c->add_flag("--take-over", a.takes_over,
              "Go on although a restore or a recovery has ended this server's era");
  add_file(c, "--node-key-passphrase-file", a.passphrase_file,
           "File with the passphrase of the node key, if it has one");
}

} // namespace custos::cli
