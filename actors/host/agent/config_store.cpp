#include "actors/host/agent/config_store.hpp"

#include "adapters/crypto/x509.hpp"
#include "adapters/http/http.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <tuple>

namespace custos::host {

namespace bj = boost::json;

namespace {

constexpr std::string_view all_keys = "services";
constexpr std::string_view about_key = "services/about";
constexpr std::string_view attestation_keys = "services/attestation/";
constexpr std::string_view kms_keys = "services/kms/";
constexpr std::size_t applied_bytes_max = 2U << 20U;
constexpr std::size_t url_bytes_max = 512;
constexpr std::size_t old_pem_bytes_max = 256U << 10U;
constexpr std::size_t old_anchors_max = 64;

error damaged(const std::string& what) {
  return make_error(errc::corrupted, "the applied configuration in the host's store: " + what);
}

result<std::vector<used_service>> read_old_list(json::object& o, std::string_view name,
                                                const std::vector<std::string>& anchors) {
  CUSTOS_TRY(const auto items, o.array(name, services_max));
  std::vector<used_service> out;
  for (const auto& item : items) {
    CUSTOS_TRY(const auto text, item.as_string(url_bytes_max));
    CUSTOS_TRY(const auto url, http::parse_url(text));
    out.push_back({{}, url.host, url.port, anchors, {}});
  }
  std::sort(out.begin(), out.end(), [](const auto& a, const auto& b) {
    return std::tie(a.hostname, a.port) < std::tie(b.hostname, b.port);
  });
  return out;
}

/// Every anchor stood for every service then.
result<applied_services> read_old(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, applied_bytes_max));
  CUSTOS_TRY(const auto pem, o.string("trusted_ca", old_pem_bytes_max));
  CUSTOS_TRY(const auto certificates,
             crypto::certificates_from_pem(as_bytes(pem), old_anchors_max));
  std::vector<std::string> anchors;
  for (const auto& one : certificates)
    anchors.push_back(one.pem());
  applied_services a;
  CUSTOS_TRY(a.services.attestation, read_old_list(o, "attestation", anchors));
  CUSTOS_TRY(a.services.kms, read_old_list(o, "keys", anchors));
  CUSTOS_TRY(const auto revision, o.integer("revision", 0, INT64_MAX));
  a.services.revision = static_cast<std::uint64_t>(revision);
  a.fingerprint = services_fingerprint(a.services);
  a.applications = 1;
  return a;
}

result<void> read_about(std::string_view document, applied_services& a) {
  CUSTOS_TRY(auto o, json::parse_object(document, applied_bytes_max));
  CUSTOS_TRY(a.services.coordinator, o.string("coordinator", 128));
  CUSTOS_TRY(const auto revision, o.integer("revision", 0, INT64_MAX));
  a.services.revision = static_cast<std::uint64_t>(revision);
  CUSTOS_TRY(a.fingerprint, o.string("fingerprint", 64));
  CUSTOS_TRY(a.since, o.integer("since", 0, INT64_MAX));
  CUSTOS_TRY(const auto applications, o.integer("applications", 0, INT64_MAX));
  a.applications = static_cast<std::uint64_t>(applications);
  return {};
}

result<used_service> read_kept(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, applied_bytes_max));
  CUSTOS_TRY(auto s, read_used_service(o));
  CUSTOS_TRY(s.service, o.string("service", 128));
  return s;
}

/// Entries come by key, so that lists come by "host:port"; reading them once more brings the order
/// of documents.
result<applied_services> read_entries(const std::vector<rocksdb::kv_entry>& entries) {
  applied_services a;
  bool described = false;
  for (const auto& entry : entries) {
    const std::string_view key(entry.key);
    if (key == about_key) {
      CUSTOS_CHECK(read_about(as_text(entry.value), a));
      described = true;
      continue;
    }
    const bool attestation = key.starts_with(attestation_keys);
    if (!attestation && !key.starts_with(kms_keys))
      return make_error(errc::corrupted, "expected no entry " + entry.key);
    CUSTOS_TRY(auto s, read_kept(as_text(entry.value)));
    (attestation ? a.services.attestation : a.services.kms).push_back(std::move(s));
  }
  if (!described)
    return make_error(errc::corrupted, "expected an entry " + std::string(about_key));
  CUSTOS_TRY(a.services, read_services(services_document(a.services)));
  if (services_fingerprint(a.services) != a.fingerprint)
    return make_error(errc::corrupted, "the fingerprint is of other services");
  return a;
}

void put_all(rocksdb::write_batch& batch, std::string_view keys,
             const std::vector<used_service>& list) {
  for (const auto& s : list)
    batch.put(std::string(keys) + s.hostname + ":" + std::to_string(s.port),
              json::canonical(service_object(s)));
}

bj::array shown(const std::vector<used_service>& list) {
  bj::array out;
  for (const auto& s : list) {
    auto o = service_object(s);
    o["fingerprint"] = fingerprint_of(s);
    out.push_back(std::move(o));
  }
  return out;
}

} // namespace

result<application> application_of(const applied_services& kept, apply_host_services asked,
                                   std::int64_t now) {
  application out;
  out.next = kept;
  auto& to = out.next.services;
  if (asked.attestation)
    to.attestation = *std::move(asked.attestation);
  if (asked.kms)
    to.kms = *std::move(asked.kms);
  out.next.fingerprint = services_fingerprint(to);
  out.changed = out.next.fingerprint != kept.fingerprint;
  // Revisions come from the coordinator's clock. After a restore, one from a clock that ran ahead
  // would block all others.
  constexpr std::uint64_t day_s = 86400;
  const auto today = static_cast<std::uint64_t>(now);
  const bool corrects_clock = to.revision > today + day_s && asked.revision + day_s < to.revision &&
                              asked.revision + day_s > today && asked.revision < today + day_s;
  if (!corrects_clock && asked.coordinator == to.coordinator &&
      (asked.revision < to.revision || (out.changed && asked.revision == to.revision))) {
    auto e = field_error(errc::revision_conflict, "/revision",
                         "this host has revision " + std::to_string(to.revision) +
                             " of that coordinator, and expects a later one");
    e.check = "services-revision";
    return e;
  }
  to.coordinator = std::move(asked.coordinator);
  to.revision = asked.revision;
  if (out.changed) {
    out.next.since = now;
    ++out.next.applications;
  }
  return out;
}

result<applied_services> load_applied(const rocksdb::kv_store& store) {
  CUSTOS_TRY(const auto entries, store.scan(all_keys));
  if (entries.empty())
    return applied_services{};
  auto read = entries.front().key == all_keys ? read_old(as_text(entries.front().value))
                                              : read_entries(entries);
  if (!read)
    return damaged(read.failure().field + " " + read.failure().message);
  return read;
}

result<void> save_applied(rocksdb::kv_store& store, const applied_services& a) {
  rocksdb::write_batch batch;
  batch.erase_prefix(std::string(all_keys));
  batch.put(std::string(about_key),
            json::canonical(bj::object{{"coordinator", a.services.coordinator},
                                       {"revision", a.services.revision},
                                       {"fingerprint", a.fingerprint},
                                       {"since", a.since},
                                       {"applications", a.applications}}));
  put_all(batch, attestation_keys, a.services.attestation);
  put_all(batch, kms_keys, a.services.kms);
  return store.write(batch);
}

result<void> erase_applied(rocksdb::kv_store& store) {
  rocksdb::write_batch batch;
  batch.erase_prefix(std::string(all_keys));
  return store.write(batch);
}

bj::object shown_services(const applied_services& a) {
  return {{"coordinator", a.services.coordinator}, {"revision", a.services.revision},
          {"fingerprint", a.fingerprint},          {"since", a.since},
          {"applications", a.applications},        {"attestation", shown(a.services.attestation)},
          {"kms", shown(a.services.kms)}};
}

} // namespace custos::host
