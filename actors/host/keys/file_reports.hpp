#pragma once
// Decides which ciphertext files the agent reports to the register of keys. A file is reported once
// after the agent's start, when it changes, and once a day, which refills a register that was lost.

#include "actors/host/keys/ciphertext_file.hpp"
#include "adapters/crypto/crypto.hpp"
#include "messages/keys.hpp"

#include <map>

namespace custos::host {

inline constexpr std::int64_t file_report_interval_s = 24L * 3600;

struct file_report {
  std::string provider;
  std::vector<rewrap_item> items; ///< There are few enough for one call.
};

class file_reports {
public:
  /// Returns the calls for the files that are due. Files below `credentials` are those of units.
  std::vector<file_report> due(const std::vector<ciphertext_file>& files,
                               const std::filesystem::path& credentials, std::int64_t now);
  /// Notes that a node has recorded or refused this item.
  void settle(const rewrap_item& item, std::int64_t now);

private:
  std::map<crypto::sha256_digest, std::int64_t> settled_at_;
};

} // namespace custos::host
