#pragma once
// Where challenges are made and evidence is judged on the thread that brought it, if that needs
// nobody else and takes no longer than a socket's thread may: a host that is bound, a boot log of
// the usual size, no IMA log that has to be judged. Everything else is for the verifier actors,
// which have the same table of hosts and the same memory of used tickets. See docs/decisions/0020.
//
// Thread-safe; never waits for anything but its own locks.

#include "actors/attestation/verifier/verifier_core.hpp"
#include "messages/clock.hpp"
#include "messages/config_cell.hpp"

#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <vector>

namespace custos::attestation {

/// Larger boot logs go to an actor; those of real machines have 15 to 50 KiB.
inline constexpr std::size_t inline_event_log_bytes_max = 256U << 10U;

struct inline_verifier_dependencies {
  std::shared_ptr<const verifier_keys> keys;
  std::shared_ptr<const config_cell> config;
  clock_source now;
  verifier_shared shared;
  /// Told of every appraisal: "ok", or the check or error that refused, and how long it took.
  std::function<void(const std::string& reason, std::uint64_t duration_us)> count;
  /// Microseconds of a clock that never goes back.
  std::function<std::uint64_t()> ticks_us;
};

class inline_verifier {
public:
  /// As many appraisals at once as there are `verifiers`; a host's evidence always goes to the same
  /// one, which remembers its keys.
  inline_verifier(inline_verifier_dependencies given, std::size_t verifiers);

  [[nodiscard]] challenge make_challenge() const;
  /// Nothing: this evidence is for an actor, and nothing was done with it.
  [[nodiscard]] std::optional<result<attestation_granted>> appraise(const evidence& e);
  /// Nothing: the log is needed, and nothing was done with the rest.
  [[nodiscard]] std::optional<result<attestation_granted>> appraise(const evidence_by_digest& e);
  /// Nothing: the evidence is needed, and its ticket is still good.
  [[nodiscard]] std::optional<result<attestation_granted>> appraise(const renewal& r);

private:
  template <class Evidence>
  std::optional<result<attestation_granted>> grant(const evidence& about, const Evidence& e);

  struct verifier {
    verifier(const inline_verifier_dependencies& given)
        : core(given.keys, given.shared), config(given.config) {}
    std::mutex mutex; ///< guards what follows
    verifier_core core;
    config_reader config;
  };

  inline_verifier_dependencies deps_;
  std::vector<std::unique_ptr<verifier>> verifiers_;
};

} // namespace custos::attestation
