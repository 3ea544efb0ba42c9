#pragma once
// Judges a host's software against the catalogue, by digests alone. Pure.

#include "messages/config.hpp"
#include "messages/software_standing.hpp"

#include <unordered_map>

namespace custos::attestation {

/// It remembers what it has found out about packages, so the configuration must outlive it.
class software_judge {
public:
  explicit software_judge(const config_snapshot& config) : config_(config) {}

  /// Notes in the state that the host has loaded this file.
  void add(const loaded_file& file, const std::string& host, software_state& to);
  /// Returns whether the state can be judged with this configuration. If not, the host's whole log
  /// is needed.
  bool can_judge(const software_state& state, const std::string& host);
  /// Judges the state's foreign files again, and marks it as judged with this configuration.
  void update(software_state& state, const std::string& host);
  software_standing standing_of(const software_state& state, const std::string& host);
  /// Returns those of the files that are foreign now, each with the reason.
  std::vector<foreign_file> still_foreign(std::span<const loaded_file> files,
                                          const std::string& host);

private:
  /// Returns whether the catalogue has packages with this id, and trusts all of them.
  bool trusts(digest_prefix id);
  /// Returns false if no trusted package has the file. Otherwise notes one that has it.
  bool note_package(const code_digest& digest, software_state& in);
  [[nodiscard]] foreign_file described(const loaded_file& file) const;

  const config_snapshot& config_;
  std::unordered_map<digest_prefix, bool> trusted_;
};

} // namespace custos::attestation
