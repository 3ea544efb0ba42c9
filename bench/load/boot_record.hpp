#pragma once
// What all hosts of a fleet booted: computed once, sent by every host. Immutable, so any thread may
// read it. Pure.

#include "adapters/crypto/crypto.hpp"
#include "messages/attestation.hpp"

#include <string>
#include <vector>

namespace custos::load {

/// Which PCRs a host quotes unless it is told otherwise (custos-host --pcrs): 0-9 and 11-15.
inline constexpr std::uint32_t quoted_pcrs = 0xFBFF;

class boot_record {
public:
  /// Replays the log; the hosts quote all its banks. Fails if the log is not one.
  /// With an IMA log, they also quote PCR 10, and ask for a verdict on their software.
  static result<boot_record> of(bytes event_log, byte_view ima_log = {});

  /// Returns the members of evidence for that verdict, each with a comma, or an empty text.
  [[nodiscard]] std::string software_members(const std::string& receipt) const;

  [[nodiscard]] const bytes& event_log() const { return event_log_; }
  [[nodiscard]] const std::vector<pcr_value>& values() const { return values_; }
  /// TPML_PCR_SELECTION, marshalled.
  [[nodiscard]] const bytes& selection() const { return selection_; }
  /// What a quote of these values has as its pcrDigest, with SHA-256.
  [[nodiscard]] const bytes& digest() const { return digest_; }
  /// The members of evidence that are the same for all: `"pcrs":[..],"event_log":".."`.
  [[nodiscard]] const std::string& json() const { return json_; }
  /// The same with "event_log_sha256".
  [[nodiscard]] const std::string& json_by_digest() const { return json_by_digest_; }

private:
  boot_record() = default;
  bytes event_log_;
  std::vector<pcr_value> values_;
  bytes selection_;
  bytes digest_;
  std::string json_;
  std::string json_by_digest_;
  std::string ima_log_; ///< base64url
  std::size_t ima_entries_ = 0;
};

} // namespace custos::load
