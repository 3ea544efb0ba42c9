// copy-host-records STORE COUNT adds COUNT copies of a host's record to the store of a node that is
// stopped. large_fleet_bench.py uses it, because enrolling 100,000 hosts takes a quarter of an
// hour.

#include "actors/attestation/hosts/host_records.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "adapters/text/characters.hpp"

#include <iostream>

namespace {

using namespace custos;

/// The benchmark binds hosts with the same names.
std::string name_of_copy(std::uint32_t number) {
  return "host-" + std::to_string(number) + ".fleet.example.org";
}

result<void> copy_records(const std::string& folder, std::uint32_t count) {
  const std::string prefix = "record/";
  CUSTOS_TRY(const auto store, rocksdb::open_store(folder));
  CUSTOS_TRY(const auto stored, store->scan(prefix));
  if (stored.empty())
    return make_error(errc::not_found, "the store has no record to copy. Let a host attest first");
  CUSTOS_TRY(auto record, attestation::decode_record("", as_text(stored.back().value)));
  record.evidence_sha256.clear();
  rocksdb::write_batch batch;
  for (std::uint32_t i = 0; i < count; ++i)
    batch.put(prefix + name_of_copy(i), attestation::encode_record(record));
  return store->write(batch);
}

} // namespace

int main(int argc, char** argv) {
  const auto count = argc == 3 ? text::number_of<std::uint32_t>(argv[2]) : std::nullopt;
  const auto done = count ? copy_records(argv[1], *count)
                          : make_error(errc::invalid_argument, "expected STORE COUNT");
  if (!done)
    std::cerr << "copy-host-records: " << done.failure().message << "\n";
  return done ? 0 : 1;
}
