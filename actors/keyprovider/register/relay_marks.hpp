#pragma once
// Remembers which entries from other nodes may not have reached every node yet. If their sender
// fails, this node passes on only those. It is pure.

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace custos::keyprovider {

/// How far a sender has come, in its own change numbers. An earlier release reports nothing.
struct sender_progress {
  std::string instance;
  std::uint64_t through = 0; ///< The last change in this batch.
  std::uint64_t settled = 0; ///< All other nodes have acknowledged the changes up to this one.
};

class relay_marks {
public:
  /// Records a batch that has taken this node's table from the change `before` to `after`.
  void note(const sender_progress& from, std::uint64_t before, std::uint64_t after);
  /// Returns this node's last change before all unconfirmed entries, and forgets them. Returns
  /// nullopt if there are none.
  std::optional<std::uint64_t> take();

private:
  struct batches {
    std::uint64_t before = 0;
    std::uint64_t through = 0;
  };
  /// The older batches stay as they are, so that they get confirmed even under constant load.
  struct unconfirmed {
    batches older;
    std::optional<batches> newer;
  };
  std::map<std::string, unconfirmed> senders_; ///< By instance.
};

} // namespace custos::keyprovider
