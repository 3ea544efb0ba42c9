// copy-host-records STORE COUNT adds COUNT copies of a host's record to the store of a node that is
// stopped. large_fleet_bench.py uses it, because enrolling 100,000 hosts takes a quarter of an
// hour. With a third argument, each copy gets three registered keys of that provider.
// As in a real fleet, the copies have a few kernels, and each has its own initrd, command line and
// partition table.

#include "actors/attestation/hosts/host_records.hpp"
#include "actors/attestation/hosts/stored_boots.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/rocksdb/kv_store.hpp"
#include "adapters/text/characters.hpp"
#include "cluster/store/register_place.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <iostream>
#include <map>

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

std::string digest_of_text(const std::string& text) {
  return crypto::hex(crypto::sha256(as_bytes(text))).substr(0, attestation::fact_digest_digits);
}

/// Every hundredth copy has the argument apparmor=0, and every fourth has each kernel.
facts_ptr boot_of_copy(const boot_facts& original, std::uint32_t number) {
  const auto own = digest_of_text(name_of_copy(number));
  auto uuid = own;
  for (const std::size_t dash : {8U, 13U, 18U, 23U})
    uuid.insert(dash, 1, '-');
  const auto kernel = "6.1.0-" + std::to_string(40 + number % 4) + "-amd64";
  auto line = "root=UUID=" + uuid + " ro console=tty0 console=ttyS0,115200 intel_iommu=on quiet";
  line += number % 100 == 0 ? " apparmor=0" : "";
  const std::map<std::string_view, std::string> labels{
      {"partition-table", ""}, {"kernel", kernel}, {"initrd", kernel}, {"command-line", line}};
  auto out = original;
  out.id = own;
  out.facts.clear();
  for (const auto& kind : attestation::fact_kinds) {
    const std::string name(kind.kind);
    if (const auto label = labels.find(name); label != labels.end()) {
      const auto digest = digest_of_text(name == "kernel" ? kernel : name + own);
      out.facts.push_back(std::make_shared<const boot_fact>(boot_fact{
          name, digest, label->second, name == "command-line", {{9, digest, label->second}}}));
    } else if (const auto* const fact = attestation::fact_of(original, name)) {
      out.facts.push_back(std::make_shared<const boot_fact>(*fact));
    }
  }
  return std::make_shared<const boot_facts>(std::move(out));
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
  const std::string boots_prefix = "boots/";
  CUSTOS_TRY(const auto boots, store->scan(boots_prefix));
  if (!boots.empty())
    attestation::boots_reader().complete(record, as_text(boots.back().value));
  const auto original = record.last.boot;
  if (!original)
    return make_error(errc::not_found, "the record has no facts. Let its host attest again");
  rocksdb::write_batch batch;
  for (std::uint32_t i = 0; i < count; ++i) {
    record.last.boot = boot_of_copy(*original, i);
    // Facts count only for the bound TPM, and the benchmark binds this digest.
    record.last.tpm = to_bytes(byte_view(crypto::sha256(as_bytes(std::to_string(i)))));
    batch.put(prefix + name_of_copy(i), attestation::encode_record(record));
    batch.put(boots_prefix + name_of_copy(i), attestation::encode_boots(record));
  }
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
