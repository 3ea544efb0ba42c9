#include "runtime/coordinator/group/standby_log.hpp"

#include "actors/audit/audit_log.hpp"
#include "actors/audit/marks.hpp"
#include "actors/audit/reading.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

namespace {

/// Reads only the clusters and the nodes, because the inventory may have very many hosts.
result<std::vector<audit_keeper_address>> keepers_of_group(const group_runner& runner) {
  const auto part = rocksdb::make_memory_store();
  const auto copy = [&](const std::string& prefix) {
    return runner.copy_entries("db", prefix, *part);
  };
  CUSTOS_CHECK(copy("cluster/"));
  CUSTOS_TRY(const auto clusters, coordinator::inventory::open(part));
  for (const auto& cluster : clusters->clusters())
    if (cluster.type == coordinator::cluster_type::trust_authority)
      CUSTOS_CHECK(copy("member/" + cluster.id + "/"));
  CUSTOS_TRY(const auto known, coordinator::inventory::open(part));
  return audit_keepers_in(*known);
}

/// Returns the number of the last record.
result<std::uint64_t> close_log(const std::filesystem::path& folder, const std::string& member,
                                const http::tls_identity& own) {
  const auto now = system_clock_source()();
  CUSTOS_TRY(const auto signer, crypto::certificates_from_pem(as_bytes(own.certificate_chain_pem)));
  CUSTOS_TRY(auto log, audit::audit_log::open(folder, now, {}, [&] {
               return audit::log_identity{own.private_key, signer};
             }));
  const auto last = log.head().sequence;
  CUSTOS_TRY(const auto marks, audit::read_page(folder, audit::standby_mark_query(last), last));
  if (marks.lines.empty()) {
    log.append({"audit", "", audit::standby_action, member, "ok", "it is not active"}, now);
    CUSTOS_CHECK(log.append_checkpoint(now));
    CUSTOS_CHECK(log.sync());
  }
  return log.head().sequence;
}

} // namespace

result<std::shared_ptr<audit_shipper>> close_and_ship_log(const coordinator_options& options,
                                                          const coordinator_identities& identities,
                                                          const group_runner& runner) {
  const auto folder = std::filesystem::path(options.data_dir) / "audit";
  if (std::error_code unreadable; !std::filesystem::exists(folder, unreadable))
    return std::shared_ptr<audit_shipper>();
  const auto gauges = std::make_shared<audit::audit_gauges>();
  CUSTOS_TRY(gauges->sequence, close_log(folder, options.member_name, identities.own));
  CUSTOS_TRY(const auto first, keepers_of_group(runner));
  const auto keepers = [&runner, first] {
    const auto current = keepers_of_group(runner);
    return current ? *current : first; // The replica reports a store that fails.
  };
  return start_audit_shipping(options, identities.towards_members, keepers, gauges);
}

} // namespace custos::runtime
