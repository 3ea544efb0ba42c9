#pragma once
// The host's ConfigStore: its applied configuration, one entry an object, in the host's store.
// Every change is one batch: after a crash the old configuration is there or the new one, whole.
// Pure.
//
//   services/about               {"coordinator", "revision", "fingerprint", "since",
//   "applications"} services/attestation/h:port  SERVICE (messages/protocol/host/services.hpp)
//   services/kms/h:port          SERVICE
//   services                     the form before: {"attestation": [URL], "keys": [URL],
//                                "trusted_ca": PEM, "revision"}; read, and replaced by the next
//                                change

#include "adapters/rocksdb/kv_store.hpp"
#include "messages/protocol/host/services.hpp"

namespace custos::host {

struct applied_services {
  host_services services;
  std::string fingerprint = services_fingerprint({});
  std::int64_t since = 0;         ///< unix seconds of the last change, 0: there was none
  std::uint64_t applications = 0; ///< changes since the host was set up; repeats do not count
};

/// What becomes of `kept`. `changed` is false if the host has these services already: then there is
/// nothing to do but to remember the revision. errc::revision_conflict with the check
/// "services-revision": the same coordinator has applied a later revision, or other services in
/// this one.
struct application {
  applied_services next;
  bool changed = false;
};
result<application> application_of(const applied_services& kept, apply_host_services asked,
                                   std::int64_t now);

/// Empty if nothing was ever applied. errc::corrupted: what is there is not what was written.
result<applied_services> load_applied(const rocksdb::kv_store& store);
result<void> save_applied(rocksdb::kv_store& store, const applied_services& a);
result<void> erase_applied(rocksdb::kv_store& store);

/// As GET /host/v1/services shows it: the document, with the fingerprint of each object and of all,
/// `since` and `applications`.
boost::json::object shown_services(const applied_services& a);

} // namespace custos::host
