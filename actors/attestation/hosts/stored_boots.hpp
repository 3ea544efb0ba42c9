#pragma once
// The facts of a host's boots as a node stores them, beside the host's record. Pure.

#include "messages/host_verdict.hpp"

#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

namespace custos::attestation {

/// Returns the boots of the record's verdicts. Each is a line of JSON, followed by a line for each
/// of its facts.
std::string encode_boots(const host_record& record);

/// Reads what encode_boots() has written. Most facts are those of other hosts too, so it parses
/// equal lines only once.
class boots_reader {
public:
  /// Replaces the ids in the record's verdicts with the facts in `document`. A boot that is missing
  /// or damaged there becomes unknown until the host's next attestation.
  void complete(host_record& record, std::string_view document);

private:
  std::vector<facts_ptr> boots_in(std::string_view document);

  std::unordered_map<std::string, fact_ptr> known_; ///< By their lines.
};

/// Returns the document of the host's boot with that number.
std::string encode_past_boot(const past_boot& boot, std::int64_t number);

/// Returns nullopt unless `document` is that of the boot with this number.
std::optional<past_boot> decode_past_boot(std::string_view document, std::int64_t number);

} // namespace custos::attestation
