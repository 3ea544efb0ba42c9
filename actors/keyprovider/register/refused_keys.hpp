#pragma once
// The ciphertexts that this node could not open for their owners. The register cannot show them,
// because only an opened key has an id. It is pure, and not thread-safe.

#include "messages/protocol/document.hpp"

#include <map>
#include <tuple>

namespace custos::keyprovider {

inline constexpr std::size_t refused_keys_max = 1000;
inline constexpr std::size_t refused_keys_per_host_max = 8;
/// A refusal is dropped if the host has not tried again for this long.
inline constexpr std::int64_t refusal_life_ms = 7LL * 24 * 3600 * 1000;

struct refused_key {
  std::string host, provider;
  std::string context; ///< base64url
  std::string file;    ///< As the host has labelled it.
  std::string primary_key;
  bool lacks_primary_key = false;
  std::string reason;
  std::int64_t at_ms = 0;
};
BOOST_DESCRIBE_STRUCT(refused_key, (),
                      (host, provider, context, file, primary_key, lacks_primary_key, reason,
                       at_ms))

/// The stored form of all refusals.
struct refused_key_list {
  std::vector<refused_key> refusals;
};
BOOST_DESCRIBE_STRUCT(refused_key_list, (), (refusals))

class refused_keys {
public:
  using position = std::tuple<std::string, std::string, std::string, std::string>;

  /// Records a refusal. At a limit, the oldest one of the host or of all hosts makes room.
  void add(refused_key refusal);

  /// Returns the refusals, sorted by host.
  [[nodiscard]] const std::map<position, refused_key>& all() const { return all_; }
  /// Returns a number that grows with each refusal that should be stored.
  [[nodiscard]] std::uint64_t last_change() const { return last_change_; }

private:
  std::map<position, refused_key> all_;
  std::uint64_t last_change_ = 0;
};

} // namespace custos::keyprovider
