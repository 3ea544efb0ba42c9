// copy-host-records STORE COUNT adds COUNT copies of a host's record to the store of a node that is
// stopped. large_fleet_bench.py uses it, because enrolling 100,000 hosts takes a quarter of an
// hour. With a third argument, each copy gets three registered keys of that provider.

#include "actors/attestation/hosts/host_records.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "adapters/text/characters.hpp"
#include "cluster/store/register_place.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <iostream>

namespace {

using namespace custos;

/// The benchmark binds hosts with the same names.
std::string name_of_copy(std::uint32_t number) {
  return "host-" + std::to_string(number) + ".fleet.example.org";
}

void add_keys(rocksdb::write_batch& batch, std::uint32_t number, const std::string& provider) {
  keyprovider::register_entry entry;
  entry.host = name_of_copy(number);
  entry.provider = provider;
  entry.seen_ms = 1;
  entry.owner_id = to_string(
      key_owner{owner_kind::host, tpm_id(crypto::sha256(as_bytes(std::to_string(number))))});
  for (const auto* const disk : {"/dev/vda", "/dev/vdb", "/dev/vdc"}) {
    entry.name = disk;
    entry.id = crypto::hex(crypto::sha256(as_bytes(entry.host + disk)))
                   .substr(0, keyprovider::key_id_digits);
    batch.put(std::string(cluster::register_store_prefix) + entry.position(),
              boost::json::serialize(protocol::encode(entry)));
  }
}

result<void> copy_records(const std::string& folder, std::uint32_t count,
                          const std::string& provider) {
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
  for (std::uint32_t i = 0; i < count && !provider.empty(); ++i)
    add_keys(batch, i, provider);
  return store->write(batch);
}

} // namespace

int main(int argc, char** argv) {
  const auto count =
      argc == 3 || argc == 4 ? text::number_of<std::uint32_t>(argv[2]) : std::nullopt;
  const auto done = count ? copy_records(argv[1], *count, argc == 4 ? argv[3] : "")
                          : make_error(errc::invalid_argument, "expected STORE COUNT [PROVIDER]");
  if (!done)
    std::cerr << "copy-host-records: " << done.failure().message << "\n";
  return done ? 0 : 1;
}
