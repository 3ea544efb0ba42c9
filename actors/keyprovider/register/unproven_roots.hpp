#pragma once
// The hosts whose root keys still open in the running system (docs/decisions/0040). An earlier
// release let a provider without the claim "phase" serve an initramfs that could not prove its
// phase, so such a host is exempt until it has proven that once. The register of keys maintains
// this list, and key requests read it. It is thread-safe.

#include "messages/error.hpp"

#include <map>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace custos::keyprovider {

class unproven_roots {
public:
  /// Counts one more or one fewer entry of this host at this provider.
  void count(const std::string& provider, const std::string& host, bool adds);
  [[nodiscard]] bool contains(const std::string& provider, const std::string& host) const;
  /// Returns pairs of a provider and a host, sorted.
  [[nodiscard]] std::vector<std::pair<std::string, std::string>> all() const;

  /// Sets whether the register is still being read from the disk.
  void set_loading(bool is_loading);
  /// Fails unless the host may open its root keys outside an initramfs. While the register is being
  /// read, the failure is temporary.
  [[nodiscard]] result<void> check_exempt(const std::string& provider,
                                          const std::string& host) const;

private:
  mutable std::mutex mutex_;
  std::map<std::pair<std::string, std::string>, std::size_t> entries_;
  bool is_loading_ = false;
};

/// Returns the refusal of a root key that was requested outside an initramfs.
error root_key_refusal();

} // namespace custos::keyprovider
