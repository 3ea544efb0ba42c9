#include "actors/coordinator/browsers/cluster_backup.hpp"

#include "actors/coordinator/changes/indirect_effects.hpp"
#include "actors/gateway/serving/backup_route.hpp"
#include "messages/protocol/backup_night.hpp"
#include "messages/protocol/key_list.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace {

/// This is a little more than the largest backup that the file format allows.
constexpr std::size_t relayed_backup_bytes_max = 520U << 20U;

/// Reads the backup piece by piece, because it may be larger than a node's other answers.
async<std::string> download_node_backup(cluster_nodes node, std::string path,
                                        std::string request_body) {
  const auto file = std::make_shared<std::string>();
  http::call request("POST", path, request_body);
  request.on_piece = [file](std::string_view piece) {
    return file->append(piece).size() <= relayed_backup_bytes_max;
  };
  CUSTOS_CO_CHECK(co_await node.ask_one(std::move(request)));
  if (file->size() > relayed_backup_bytes_max)
    co_return make_error(errc::too_large, "the node sent more than a backup can contain");
  co_return std::move(*file);
}

async<reply> relay_cluster_backup(const rooms& in, call& c,
                                  const gateway::backup_recipient& recipient) {
  c.describe("for " + recipient.thumbprint);
  // A caller with this privilege can already become an administrator of the nodes.
  CUSTOS_CO_CHECK(require_privilege(c, privilege::manage_users,
                                    "the backup contains the cluster's CA and primary keys"));
  boost::json::object body;
  body["recipient"] = recipient.key.public_pem();
  // Earlier releases refuse a backup with these parts, so the caller has to ask for them.
  std::string path = "/cluster/v1/backup";
  for (const char* const part :
       {"with-register", protocol::with_key_list_parameter, protocol::sends_receipt_parameter})
    if (c.request.query.contains(part))
      path.append(path.ends_with("=1") ? "&" : "?").append(part).append("=1");
  if (const auto pem = in.known->recovery().public_key;
      !pem.empty() && c.request.query.contains(protocol::with_recovery_parameter)) {
    CUSTOS_CO_TRY(const auto key, crypto::public_key_from_pem(as_bytes(pem)));
    path += std::string(path.ends_with("=1") ? "&" : "?") + protocol::also_for_parameter + "=" +
            crypto::base64url(key.spki_der());
  }
  auto failure = make_error(errc::unavailable, "the cluster has no node");
  for (const auto& node : c.nodes.each()) {
    auto file = co_await download_node_backup(node, path, boost::json::serialize(body));
    if (file)
      co_return reply(gateway::backup_answer(*std::move(file)));
    failure = file.failure();
  }
  co_return failure;
}

} // namespace

async<> relay_backup_receipt(const rooms& in, const call& c, std::string cluster) {
  CUSTOS_CO_CHECK(require_privilege(c, privilege::manage_users,
                                    "only its holder can download the backup of a cluster"));
  CUSTOS_CO_TRY(const auto nodes, in.authorities.nodes_of(cluster));
  http::call receipt("POST", protocol::cluster_receipts_path, std::string("{}"));
  CUSTOS_CO_CHECK(co_await nodes.ask_one(std::move(receipt)));
  co_return result<void>();
}

void add_cluster_backup_operations(operations& to, const rooms& in) {
  to.act({"POST", "/custos/v1/trust-authority-clusters/{cluster}/backup", "cluster.backup",
          privilege::back_up,
          "Returns a backup of the cluster, encrypted to the given public key; also needs "
          "Custos.ManageUsers"},
         gateway::read_backup_recipient, [&in](call& c, const gateway::backup_recipient& whose) {
           return relay_cluster_backup(in, c, whose);
         });
}

} // namespace custos::coordinator
