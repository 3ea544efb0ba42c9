#pragma once
// The format of the user property in which `custos-host bind` stores a ZFS dataset's ciphertexts
// (decision 70). Its content is neither secret nor trusted. Pure.

#include "messages/error.hpp"
#include "messages/keys.hpp"

#include <string>
#include <vector>

namespace custos::protocol {

inline constexpr const char* dataset_property = "custos:binding";
/// The longest value of a user property.
inline constexpr std::size_t dataset_binding_bytes_max = 8191;
inline constexpr std::size_t dataset_keys_max = 8;

/// A passphrase as a provider has encrypted it.
struct dataset_key {
  std::string provider;
  rewrap_item item;        ///< With the events that no node knows of yet.
  std::int64_t rekey = 0;  ///< The latest rekey of the site when the passphrase was made.
  std::string sealed = {}; ///< The passphrase as a JWE; empty if it was printed instead.
  bool is_shown = false;   ///< The sealed passphrase was shown, so it has to be replaced.
};

/// The newest comes first. There are several only while the wrapping key is being changed.
using dataset_keys = std::vector<dataset_key>;

/// Returns the value of the property, which is empty without keys. Fails with errc::too_large if
/// they do not fit.
result<std::string> encode_dataset_binding(const dataset_keys& keys);

/// Reads that value. Fails with errc::unsupported if a later release has written it, and otherwise
/// with the errors of adapters/json.
result<dataset_keys> read_dataset_binding(std::string_view value);

} // namespace custos::protocol
