#pragma once
// The stored documents of the newest configuration, which any thread can read without asking the
// ConfigStore's actor. It is thread-safe.

#include "cluster/config/config_state.hpp"

#include <mutex>

namespace custos::cluster {

class document_cell {
public:
  void publish(const config_state& state);
  /// Makes every later read fail, because the node is out of service.
  void close(error why);
  /// Fails with errc::not_found if there is no such object.
  [[nodiscard]] result<config_document> read(const get_config_object& wanted) const;

private:
  mutable std::mutex mutex_;
  std::array<object_table, object_kinds> tables_;
  std::uint64_t revision_ = 0;
  std::optional<error> closed_;
};

} // namespace custos::cluster
