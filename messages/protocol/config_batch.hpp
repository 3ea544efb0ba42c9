#pragma once
// Several writes to the configuration that take effect together or not at all. The replicated log
// has a batch in the same form as the node API, so what is accepted here must not change.

#include "messages/config_commands.hpp"
#include "messages/error.hpp"

namespace custos::protocol {

inline constexpr const char* config_batch_path = "/config/v1/batches";
inline constexpr std::size_t batch_writes_max = 4096;

struct config_write {
  object_kind kind = object_kind::tpm_ca;
  std::string name;
  std::string document = {}; ///< An empty document erases the object.
  /// If set, the batch fails unless this is digest_of_document() of the object before the batch.
  std::optional<std::string> expected = {};

  /// Returns the same write as a command without a condition.
  [[nodiscard]] config_command command() const;
};
using config_writes = std::vector<config_write>;

/// Returns the SHA-256 of a canonical document in hex, or an empty text for a missing object.
std::string digest_of_document(std::string_view canonical);

/// Returns {"writes": [{"kind", "name", "object", "expected"}, ...]}.
std::string encode_batch(const config_writes& writes);

/// Reads such a document. Fails if it is empty, or writes an object that the cluster itself makes.
result<config_writes> decode_batch(std::string_view document);

} // namespace custos::protocol
