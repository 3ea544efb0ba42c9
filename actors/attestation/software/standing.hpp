#pragma once
// Judges a host's software against the catalogue, by digests alone. Pure.

#include "messages/config.hpp"
#include "messages/software_standing.hpp"

#include <unordered_map>

namespace custos::attestation {

/// A preview has the revision of the configuration that it is made from, but other rules.
enum class config_origin : std::uint8_t { stored, maybe_preview };

/// It remembers what it has found out about files, so the configuration must outlive it.
class software_judge {
public:
  explicit software_judge(const config_snapshot& config,
                          config_origin origin = config_origin::stored);

  /// Notes in the state that the host has loaded this file.
  void add(const loaded_file& file, const std::string& host, software_state& to);
  /// Returns whether the state can be continued with this configuration. If not, the host's whole
  /// log is needed.
  bool can_continue(const software_state& state, const std::string& host);
  /// Judges the state's foreign files again, and marks it as judged with this configuration.
  void update(software_state& state, const std::string& host);
  software_standing standing_of(const software_state& state, const std::string& host);
  /// Returns those of the files that are foreign now, each with the reason.
  std::vector<foreign_file> still_foreign(std::span<const loaded_file> files,
                                          const std::string& host);

private:
  /// The status of a file in the catalogue, from the least to the most decisive.
  enum class holders : std::uint8_t { none, untrusted, banned, trusted };
  holders holders_of(const code_digest& digest);
  /// Returns whether the catalogue has files with this prefix, and trusts all of them.
  bool trusts_all(digest_prefix prefix);
  /// A ban outweighs an allowance.
  bool is_acceptable(const code_digest& digest, const std::string& host);
  /// Returns the files that were trusted when the state was made, and may no longer be. A digest is
  /// zero if the catalogue no longer has the file.
  std::vector<loaded_file> doubtful_files(const software_state& state, const std::string& host);
  [[nodiscard]] bool has_same_rules(const software_state& state) const;
  [[nodiscard]] foreign_file described(const loaded_file& file) const;

  const config_snapshot& config_;
  config_origin origin_;
  digest_prefix rules_;
  std::unordered_map<const software_package*, holders> packages_;
  std::unordered_map<digest_prefix, bool> prefixes_;
};

} // namespace custos::attestation
