#include "actors/host/agent/judged_ima.hpp"

#include "actors/host/agent/enrolment.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "messages/attestation.hpp"
#include "messages/protocol/attestation/or_default.hpp"

#include <boost/json.hpp>

namespace custos::host {

namespace bj = boost::json;

namespace {

constexpr std::string_view judged_key = "judged_ima";
constexpr std::size_t judged_ima_bytes_max = 128U << 10U;
constexpr std::size_t receipt_bytes_max = 4096;
constexpr std::size_t name_bytes_max = 66;

result<judged_ima> parse_judged_ima(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document, judged_ima_bytes_max));
  judged_ima out;
  CUSTOS_TRY(out.ak_name, o.hex("ak_name", name_bytes_max));
  CUSTOS_TRY(const auto resets, o.integer("resets", 0, UINT32_MAX));
  out.resets = static_cast<std::uint32_t>(resets);
  CUSTOS_TRY(const auto entries, o.integer("entries", 0, INT64_MAX));
  out.entries = static_cast<std::uint64_t>(entries);
  CUSTOS_TRY(out.receipt, o.string("receipt", receipt_bytes_max));
  CUSTOS_TRY(out.software_receipt, attestation::or_default(o.optional_string(
                                       "software_receipt", software_receipt_bytes_max)));
  CUSTOS_CHECK(o.finish());
  return out;
}

} // namespace

judged_ima load_judged_ima(const rocksdb::kv_store& store) {
  const auto found = store.get(judged_key);
  if (!found || !*found)
    return {};
  auto read = parse_judged_ima(as_text(**found));
  return read ? *std::move(read) : judged_ima{};
}

result<void> save_judged_ima(rocksdb::kv_store& store, const judged_ima& j) {
  rocksdb::write_batch batch;
  batch.put(std::string(judged_key),
            json::canonical(bj::object{{"ak_name", crypto::hex(j.ak_name)},
                                       {"resets", j.resets},
                                       {"entries", j.entries},
                                       {"receipt", j.receipt},
                                       {"software_receipt", j.software_receipt}}));
  return store.write(batch, rocksdb::durability::buffered);
}

result<void> erase_judged_ima(rocksdb::kv_store& store) {
  rocksdb::write_batch batch;
  batch.erase(std::string(judged_key));
  return store.write(batch);
}

} // namespace custos::host
