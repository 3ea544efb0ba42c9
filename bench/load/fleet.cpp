#include "bench/load/fleet.hpp"

#include "actors/host/agent/transport.hpp"
#include "adapters/files/files.hpp"
#include "bench/load/boot_log.hpp"
#include "bench/load/boot_record.hpp"
#include "bench/load/ek_authority.hpp"
#include "bench/load/fleet_file.hpp"
#include "bench/load/in_parallel.hpp"
#include "bench/load/packed_key.hpp"
#include "bench/load/tpm_octets.hpp"

#include <algorithm>
#include <fcntl.h>
#include <mutex>
#include <sys/file.h>
#include <unistd.h>

namespace custos::load {

namespace {

constexpr const char* ca_file = "ek-ca.pem";
constexpr const char* log_file = "event-log.bin";
constexpr const char* hosts_file = "hosts.bin";
constexpr const char* enrolled_file = "enrolled.bin";
constexpr const char* runs_file = "runs.bin";

constexpr unsigned for_all_to_read = 0644;
constexpr std::size_t names_bytes_max = 32;
constexpr std::size_t event_log_bytes_max = std::size_t{1} << 20U;
/// A certificate that expires within a run is of no use.
constexpr std::int64_t run_seconds_max = 24LL * 3600;
/// Reboots of a host in one run; the next run counts on from above them.
constexpr std::uint32_t boots_in_run_max = 4096;

std::string name_of(std::string_view names, std::size_t index) {
  const auto number = std::to_string(index + 1);
  return std::string(names) + "-" + std::string(6 - std::min<std::size_t>(6, number.size()), '0') +
         number;
}

result<void> check(const fleet_options& o) {
  if (o.hosts < 1 || o.hosts > fleet_hosts_max)
    return make_error(errc::invalid_argument,
                      "expected 1 to " + std::to_string(fleet_hosts_max) + " hosts");
  if (o.names.empty() || o.names.size() > names_bytes_max ||
      o.names.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") != std::string::npos)
    return make_error(errc::invalid_argument, "names of hosts: expected 1 to 32 of a-z, 0-9 and -");
  const auto known = [](crypto::hash_alg bank) {
    return bank == crypto::hash_alg::sha256 || bank == crypto::hash_alg::sha384;
  };
  const bool twice = o.banks.size() == 2 && o.banks.front() == o.banks.back();
  if (o.banks.empty() || o.banks.size() > 2 || twice ||
      !std::all_of(o.banks.begin(), o.banks.end(), known))
    return make_error(errc::invalid_argument, "PCR banks: expected sha256, sha384, or both");
  return {};
}

/// What hosts.bin has of one host.
result<bytes> make_host(const std::string& name, const fleet_options& options,
                        const ek_authority& maker) {
  CUSTOS_TRY(const auto ek, crypto::generate_p256());
  CUSTOS_TRY(const auto ak,
             options.ak == ak_kind::p256 ? crypto::generate_p256() : crypto::generate_rsa(2048));
  CUSTOS_TRY(const auto tls, host::make_transport_identity(name, options.now));
  CUSTOS_TRY(const auto certificate,
             crypto::certificate_from_pem(as_bytes(tls.certificate_chain_pem)));
  tpm_octets out;
  for (const auto& key : {ek, ak, tls.private_key}) {
    CUSTOS_TRY(const auto packed, pack_key(key));
    out.sized(packed);
  }
  CUSTOS_TRY(const auto ek_certificate, maker.issue(ek));
  return out.sized(ek_certificate).sized(certificate.der()).take();
}

struct host_fields {
  byte_view ek, ak, transport, ek_certificate, certificate;
};

result<host_fields> take_host(byte_view& from) {
  host_fields out;
  for (auto* field : {&out.ek, &out.ak, &out.transport, &out.ek_certificate, &out.certificate}) {
    CUSTOS_TRY(*field, take_sized(from));
  }
  return out;
}

result<host_identity> read_host(std::string name, const host_fields& f) {
  CUSTOS_TRY(auto ek, unpack_key(f.ek));
  CUSTOS_TRY(auto ak, unpack_key(f.ak));
  CUSTOS_TRY(auto device, virtual_tpm::of(std::move(ek), std::move(ak)));
  CUSTOS_TRY(auto transport, unpack_key(f.transport));
  CUSTOS_TRY(auto certificate, crypto::certificate_from_der(f.certificate));
  return host_identity{std::move(name), std::move(device), to_bytes(f.ek_certificate),
                       std::move(certificate), std::move(transport)};
}

/// Until the answer is destroyed, or the process ends however it does.
result<std::shared_ptr<const int>> lock(const std::filesystem::path& folder) {
  const int fd = ::open(folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0)
    return field_error(errc::not_found, folder.string(), "expected the folder of a fleet");
  std::shared_ptr<const int> out(new int(fd), [](const int* held) {
    ::close(*held);
    delete held;
  });
  if (::flock(fd, LOCK_EX | LOCK_NB) != 0)
    return field_error(errc::unavailable, folder.string(),
                       "another process uses this fleet; prepare one for each");
  return out;
}

/// Counts this run before it begins, so that one that is cut off counts, too.
result<std::uint32_t> count_run(const std::filesystem::path& file) {
  std::uint32_t before = 0;
  if (std::filesystem::exists(file)) {
    CUSTOS_TRY(const auto fields, read_fleet_file(file, "runs"));
    byte_view rest = fields;
    CUSTOS_TRY(before, take_number<std::uint32_t>(rest));
  }
  CUSTOS_CHECK(write_fleet_file(file, "runs", tpm_octets().number(before + 1).take()));
  return before;
}

} // namespace

result<void> fleet::make(const std::filesystem::path& folder, const fleet_options& options) {
  CUSTOS_CHECK(check(options));
  std::error_code failed;
  std::filesystem::create_directories(folder, failed);
  if (failed)
    return field_error(errc::storage_failure, folder.string(), failed.message());
  if (std::filesystem::exists(folder / hosts_file))
    return field_error(errc::already_exists, folder.string(),
                       "there is a fleet in it; expected a new folder");
  CUSTOS_TRY(const auto maker, ek_authority::make(options.now));
  std::mutex mutex;
  std::size_t done = 0;
  CUSTOS_TRY(const auto made, in_parallel(options.hosts, options.threads, [&](std::size_t i) {
               auto one = make_host(name_of(options.names, i), options, maker);
               const std::lock_guard guard(mutex);
               if (++done; options.progress)
                 options.progress(done);
               return one;
             }));
  tpm_octets all;
  all.sized(as_bytes(options.names)).number(static_cast<std::uint32_t>(made.size()));
  for (const auto& one : made)
    all.raw(one);
  CUSTOS_CHECK(
      files::replace_file(folder / ca_file, as_bytes(maker.certificate().pem()), for_all_to_read));
  CUSTOS_CHECK(
      files::replace_file(folder / log_file, make_boot_log(options.banks), for_all_to_read));
  // The last, since it says that there is a fleet.
  return write_fleet_file(folder / hosts_file, "hosts", all.take());
}

result<fleet> fleet::open(const std::filesystem::path& folder, const fleet_use& use) {
  fleet out;
  out.folder_ = folder;
  CUSTOS_TRY(out.lock_, lock(folder));
  if (!std::filesystem::exists(folder / hosts_file))
    return field_error(errc::not_found, folder.string(),
                       "there is no fleet in it; `custos-load prepare` makes one");
  const auto cluster = crypto::sha256(as_bytes(use.cluster));
  out.cluster_.assign(cluster.begin(), cluster.end());
  CUSTOS_TRY(const auto content, read_fleet_file(folder / hosts_file, "hosts"));
  CUSTOS_TRY(auto log, files::read_file(folder / log_file, event_log_bytes_max, "reading"));
  bytes ima_log;
  if (const auto file = folder / "ima-log.bin"; std::filesystem::exists(file)) {
    CUSTOS_TRY(ima_log, files::read_file(file, event_log_bytes_max, "reading"));
  }
  CUSTOS_TRY(auto record, boot_record::of(std::move(log), ima_log));
  const auto booted = std::make_shared<const boot_record>(std::move(record));
  byte_view rest = content;
  CUSTOS_TRY(const auto names, take_sized(rest));
  CUSTOS_TRY(const std::size_t count, take_number<std::uint32_t>(rest));
  std::vector<host_fields> fields;
  for (std::size_t i = 0; i < std::min(count, use.hosts_max); ++i) {
    CUSTOS_TRY(const auto one, take_host(rest));
    fields.push_back(one);
  }
  CUSTOS_TRY(const auto runs, count_run(folder / runs_file));
  CUSTOS_TRY(out.hosts_,
             in_parallel(fields.size(), use.threads, [&](std::size_t i) -> result<virtual_host> {
               CUSTOS_TRY(auto identity, read_host(name_of(as_text(names), i), fields[i]));
               return virtual_host::of(std::move(identity), booted, runs * boots_in_run_max);
             }));
  out.others_.resize(count - fields.size());
  CUSTOS_CHECK(out.load_enrolments(use.now));
  return out;
}

result<void> fleet::load_enrolments(std::int64_t now) {
  const auto file = folder_ / enrolled_file;
  if (!std::filesystem::exists(file))
    return {};
  CUSTOS_TRY(const auto content, read_fleet_file(file, "enrolled"));
  byte_view rest = content;
  CUSTOS_TRY(const auto cluster, take_sized(rest));
  if (!std::equal(cluster.begin(), cluster.end(), cluster_.begin(), cluster_.end()))
    return {};
  for (std::size_t i = 0; i < hosts_.size() + others_.size(); ++i) {
    CUSTOS_TRY(const auto until, take_number<std::uint64_t>(rest));
    CUSTOS_TRY(const auto certificate, take_sized(rest));
    ak_enrolment one{to_bytes(certificate), static_cast<std::int64_t>(until)};
    if (one.not_after < now + run_seconds_max)
      continue;
    if (i < hosts_.size())
      hosts_[i].set_enrolment(std::move(one));
    else
      others_[i - hosts_.size()] = std::move(one);
  }
  return {};
}

result<void> fleet::save() const {
  tpm_octets all;
  all.sized(cluster_);
  const auto add = [&all](const ak_enrolment& e) {
    all.number(static_cast<std::uint64_t>(e.not_after)).sized(e.certificate);
  };
  for (const auto& one : hosts_)
    add(one.enrolment());
  for (const auto& one : others_)
    add(one);
  return write_fleet_file(folder_ / enrolled_file, "enrolled", all.take());
}

} // namespace custos::load
