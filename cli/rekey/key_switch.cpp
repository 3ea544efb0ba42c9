#include "cli/rekey/key_switch.hpp"

#include "adapters/files/files.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/cluster/log_commands.hpp"
#include "cli/cluster/node_names.hpp"
#include "cli/fallback/known_servers.hpp"
#include "cli/setup/context.hpp"
#include "cluster/config/common_version.hpp"
#include "cluster/rekey/pending_keys.hpp"
#include "cluster/store/bootstrap.hpp"
#include "messages/protocol/token_requests.hpp"
#include "runtime/program/certificate_file.hpp"

namespace custos::cli {

namespace bj = boost::json;

/// The login stores these until they have been restored, so that an interruption loses none.
struct suspended_settings {
  bool nodes_use_etcd = false;
  bool coordinators_use_etcd = false;
  std::string token_algorithm;
};
BOOST_DESCRIBE_STRUCT(suspended_settings, (),
                      (nodes_use_etcd, coordinators_use_etcd, token_algorithm))

namespace {

constexpr std::size_t rekey_attempt_bytes = 16;
constexpr const char* switched_file_name = "rekey-switched";

std::filesystem::path suspended_file(const session& s) {
  return std::filesystem::path(s.options().context) / "before-rekey.json";
}

result<suspended_settings> read_suspended(const session& s) {
  if (std::error_code unreadable; !std::filesystem::exists(suspended_file(s), unreadable))
    return suspended_settings();
  CUSTOS_TRY(const auto text, files::read_text_file(suspended_file(s), files::pem_file_bytes_max));
  CUSTOS_TRY(const auto document, json::parse_any(text));
  return protocol::decode<suspended_settings>(json::object_in(document));
}

/// Returns the algorithm of the newest rotated signing key, or an empty text if there is none.
result<std::string> rotated_algorithm(session& s) {
  CUSTOS_TRY(const auto keys, s.ask("GET", below(own_trust_path(s), "token-keys")));
  std::pair<std::int64_t, std::string> newest;
  for (const auto& item : keys.is_array() ? keys.get_array() : bj::array())
    if (const auto& key = json::object_in(item); json::text_of(key, "state") != "expired")
      newest =
          std::max(newest, {json::number_of(key, "signs_from"), json::text_of(key, "algorithm")});
  return newest.second;
}

/// The keys of the logs in etcd are derived from keys that change, so the logs leave etcd first.
result<void> suspend_settings(session& s, const std::string& node,
                              const protocol::cluster_report& nodes) {
  CUSTOS_TRY(auto before, read_suspended(s));
  CUSTOS_TRY(const auto group, read_coordinators(s));
  CUSTOS_TRY(const auto algorithm, rotated_algorithm(s));
  before.nodes_use_etcd |= nodes.log == "etcd";
  before.coordinators_use_etcd |= group.log == "etcd";
  if (!algorithm.empty())
    before.token_algorithm = algorithm;
  CUSTOS_CHECK(files::replace_file(suspended_file(s),
                                   as_bytes(bj::serialize(protocol::encode(before))), 0644));
  if (before.nodes_use_etcd)
    CUSTOS_CHECK(move_log(s, node, "embedded"));
  return before.coordinators_use_etcd ? move_log(s, "", "embedded") : result<void>();
}

result<bj::value> change_at_node(session& s, const std::string& node, const std::string& path,
                                 const bj::object& body = {}) {
  const auto post = [&] {
    return s.ask_node(node, "POST", path, body, {{"Custos-Consistency", "linearizable"}});
  };
  return keep_trying(s, post, may_pass_at_restart);
}

/// Returns an order for the coordinators and this login, all of which have stored their new keys.
result<protocol::rekey_order> prepare_order(session& s) {
  const auto attempt = crypto::hex(crypto::random_bytes(rekey_attempt_bytes));
  const auto prepare = [&] {
    return s.ask("POST", std::string("/api/custos/v1/rekey/prepare"),
                 bj::object{{"attempt", attempt}});
  };
  CUSTOS_TRY(const auto prepared, keep_trying(s, prepare, may_pass_at_restart));
  auto order = protocol::decode<protocol::rekey_order>(json::object_in(prepared));
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(s.options().certificate));
  CUSTOS_TRY(const auto own, crypto::certificate_from_pem(as_bytes(pem)));
  // The nodes are the only place where this login can fetch its new certificate.
  CUSTOS_TRY(const auto servers,
             fetch_known_servers([&s](const std::string& path) { return s.ask("GET", path); }));
  CUSTOS_CHECK(write_known_servers(s.options().context, servers));
  CUSTOS_TRY(const auto key, cluster::pending_keys(s.options().context).key_for(attempt));
  order.grantees.push_back({own.common_name(), key.public_pem()});
  return order;
}

error absent_server(const std::string& name) {
  return make_error(errc::unavailable, "nothing was changed, because " + name +
                                           " does not answer. Start it, or if it is lost or "
                                           "stolen, run `custos server remove " +
                                           name + "`");
}

} // namespace

result<void> check_servers_for_rekey(session& s) {
  CUSTOS_TRY(const auto node, chosen_node(s, ""));
  CUSTOS_TRY(const auto status, read_cluster_report(s, node));
  for (const auto& member : status.members)
    if (!member.is_up())
      return absent_server(member.node);
  if (status.common_version < cluster::cluster_version_rekeys)
    return make_error(errc::unsupported, "a node has no support for rekeys. Upgrade all servers");
  CUSTOS_TRY(const auto group, read_coordinators(s));
  for (const auto& one : group.coordinators)
    if (!one.answers)
      return absent_server(one.name);
  return {};
}

result<void> switch_keys(session& s) {
  CUSTOS_TRY(const auto node, chosen_node(s, ""));
  CUSTOS_TRY(const auto status, read_cluster_report(s, node));
  CUSTOS_CHECK(suspend_settings(s, node, status));
  s.say("Preparing new keys for the coordinators and this login.");
  CUSTOS_TRY(auto order, prepare_order(s));
  // The data key is encrypted to the nodes' own keys, and it seals everything else.
  for (const auto& member : status.members) {
    const auto& name = member.node;
    s.say("Replacing the key of the node " + name + ".");
    CUSTOS_CHECK(
        change_at_node(s, member.url.empty() ? name : member.url, "/cluster/v1/certificate/renew"));
  }
  s.say("Replacing the data key.");
  CUSTOS_TRY(const auto made, change_at_node(s, node, "/cluster/v1/data-key/rotate"));
  CUSTOS_TRY(order.data_key, needed_text(made, "data_key", "the node has not named the data key"));
  s.say("Replacing the CA, the signing key and the challenge key.");
  CUSTOS_CHECK(change_at_node(s, node, protocol::rekey_path, protocol::encode(order)));
  return {};
}

result<bool> install_new_login(const std::filesystem::path& login) {
  const cluster::pending_keys pending(login);
  CUSTOS_TRY(auto grant, pending.stored_grant());
  if (!grant) {
    CUSTOS_TRY(const auto known, read_known_servers(login));
    CUSTOS_TRY(const auto trusted, runtime::read_certificate_file(login / "ca.crt"));
    CUSTOS_CHECK(pending.fetch_grant(known.node_urls(), trusted));
    CUSTOS_TRY(grant, pending.stored_grant());
  }
  if (!grant)
    return false;
  const auto& access = grant->access;
  CUSTOS_CHECK(write_identity(login, access.certificate, cluster::private_key_pem(grant->key)));
  CUSTOS_CHECK(files::replace_file(login / "ca.crt",
                                   as_bytes(access.ca + access.coordinator_certificate), 0644));
  CUSTOS_CHECK(files::replace_file(login / switched_file_name, as_bytes("\n"), 0644));
  CUSTOS_CHECK(pending.clear());
  return true;
}

bool has_interrupted_rekey(const std::filesystem::path& login) {
  std::error_code unreadable;
  return !login.empty() && std::filesystem::exists(login / switched_file_name, unreadable);
}

result<void> forget_interrupted_rekey(const std::filesystem::path& login) {
  std::error_code failed;
  if (has_interrupted_rekey(login))
    std::filesystem::remove(login / switched_file_name, failed);
  return failed ? field_error(errc::storage_failure, login, failed.message()) : result<void>();
}

result<void> restore_settings(session& s) {
  CUSTOS_TRY(const auto before, read_suspended(s));
  CUSTOS_TRY(const auto algorithm, rotated_algorithm(s));
  if (!before.token_algorithm.empty() && algorithm.empty())
    CUSTOS_CHECK(s.ask("POST", below(own_trust_path(s), "token-keys"),
                       protocol::encode(protocol::token_key_request{before.token_algorithm})));
  if (before.nodes_use_etcd) {
    CUSTOS_TRY(const auto node, chosen_node(s, ""));
    CUSTOS_CHECK(move_log(s, node, "etcd"));
  }
  if (before.coordinators_use_etcd)
    CUSTOS_CHECK(move_log(s, "", "etcd"));
  if (std::error_code failed; std::filesystem::remove(suspended_file(s), failed), failed)
    return field_error(errc::storage_failure, suspended_file(s), failed.message());
  return {};
}

} // namespace custos::cli
