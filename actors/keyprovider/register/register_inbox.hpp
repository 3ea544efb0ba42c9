#pragma once
// The queue between key requests and the register of keys. A request only appends to it, and never
// waits for the register. It is thread-safe.

#include "actors/keyprovider/register/unproven_roots.hpp"
#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

namespace custos::keyprovider {

inline constexpr std::size_t register_notes_waiting_max = 32768;

enum class key_sighting : std::uint8_t {
  made,
  opened,
  verified,  ///< The host has shown the ciphertext, and did not get the key.
  rewrapped, ///< The host gets this new ciphertext, but may fail to store it.
  refused,   ///< The host owns the ciphertext, but it did not open. The note has no id.
};

/// One ciphertext that this node has made or opened for an attested host.
struct register_note {
  key_sighting what = key_sighting::verified;
  std::string host;
  std::string id;
  bytes ciphertext;
  bytes context;
  std::string label;         ///< As the host sent it.
  bool is_up_to_date = true; ///< A rewrap would not change the ciphertext.
  std::int64_t at_ms = 0;    ///< The inbox sets this.
  std::string refusal = {};  ///< The reason why it did not open.
  bool lacks_primary_key = false;
  bool in_initramfs = false; ///< The host's token has proven that phase.
  friend bool operator==(const register_note&, const register_note&) = default;
};

class register_inbox {
public:
  explicit register_inbox(std::function<std::int64_t()> now_ms) : now_ms_(std::move(now_ms)) {}

  /// Queues a note, or drops and counts it if the queue is full. Fails while the node is leaving,
  /// so that the host uses another node. A key that was opened never fails, because a boot may
  /// depend on it.
  result<void> add(register_note note);
  /// Sets whether this node is leaving its cluster, which will then accept no entries from it.
  void set_leaving(bool is_leaving);
  std::vector<register_note> take();
  [[nodiscard]] std::uint64_t dropped() const;
  /// Returns the one part of the register that key requests read.
  [[nodiscard]] const std::shared_ptr<unproven_roots>& roots() const { return roots_; }

private:
  bool merge_repetition(const register_note& note);

  const std::function<std::int64_t()> now_ms_;
  const std::shared_ptr<unproven_roots> roots_ = std::make_shared<unproven_roots>();
  mutable std::mutex mutex_;
  std::vector<register_note> waiting_;
  std::uint64_t dropped_ = 0;
  bool is_leaving_ = false;
};

} // namespace custos::keyprovider
