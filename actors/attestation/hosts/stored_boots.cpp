#include "actors/attestation/hosts/stored_boots.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::attestation {

namespace {

void append_boot(std::string& to, const boot_facts& boot) {
  auto head = boot;
  head.facts.clear();
  to.append(boost::json::serialize(protocol::encode(head))).append("\n");
  for (const auto& fact : boot.facts)
    to.append(boost::json::serialize(protocol::encode(*fact))).append("\n");
}

} // namespace

std::string encode_boots(const host_record& record) {
  std::string out;
  const auto& newest = record.last.boot;
  if (newest)
    append_boot(out, *newest);
  if (const auto& earlier = record.earlier_acceptance;
      earlier && earlier->boot && (!newest || newest->id != earlier->boot->id))
    append_boot(out, *earlier->boot);
  return out;
}

std::vector<facts_ptr> boots_reader::boots_in(std::string_view document) {
  constexpr std::size_t known_lines_max = 4096;
  if (known_.size() >= known_lines_max)
    known_.clear();
  std::vector<facts_ptr> out;
  std::shared_ptr<boot_facts> current;
  while (!document.empty()) {
    const std::string line(document.substr(0, document.find('\n')));
    document.remove_prefix(std::min(line.size() + 1, document.size()));
    auto fact = known_.find(line);
    if (fact == known_.end()) {
      const auto object = json::parsed_object(line);
      if (!object)
        return {};
      if (!object->contains(protocol::name_of<&boot_fact::kind>)) {
        out.push_back(current =
                          std::make_shared<boot_facts>(protocol::decode<boot_facts>(*object)));
        continue;
      }
      fact = known_.emplace(line, shared_fact(protocol::decode<boot_fact>(*object))).first;
    }
    if (!current)
      return {};
    current->facts.push_back(fact->second);
  }
  return out;
}

void boots_reader::complete(host_record& record, std::string_view document) {
  const auto boots = boots_in(document);
  const auto with_id = [&boots](const facts_ptr& wanted) {
    const auto found = std::ranges::find_if(
        boots, [&wanted](const facts_ptr& one) { return wanted && one->id == wanted->id; });
    return found == boots.end() ? nullptr : *found;
  };
  record.last.boot = with_id(record.last.boot);
  if (!record.earlier_acceptance)
    return;
  auto earlier = *record.earlier_acceptance;
  earlier.boot = with_id(earlier.boot);
  record.earlier_acceptance = std::make_shared<const host_verdict>(std::move(earlier));
}

std::string encode_past_boot(const past_boot& boot, std::int64_t number) {
  auto out = protocol::encode(boot);
  out["number"] = number;
  out["tpm"] = crypto::hex(boot.tpm);
  return boost::json::serialize(out);
}

std::optional<past_boot> decode_past_boot(std::string_view document, std::int64_t number) {
  const auto object = json::parsed_object(document);
  if (!object || json::value_of(*object, "number") != number)
    return std::nullopt;
  auto tpm = crypto::from_hex(json::text_of(*object, "tpm"));
  if (!tpm)
    return std::nullopt;
  auto out = protocol::decode<past_boot>(*object);
  out.tpm = *std::move(tpm);
  return out;
}

} // namespace custos::attestation
