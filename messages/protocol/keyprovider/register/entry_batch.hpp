#pragma once
// Reads the entries that one node sends to another. Nearly all batches have exactly the form that
// document_of() writes, and reading those directly saves a tenth of the cost of a new key.

#include "messages/protocol/keyprovider/register/register_entry.hpp"

namespace custos::keyprovider {

struct received_entry {
  register_entry entry;
  /// The part of the batch that equals document_of(entry). It may be empty instead.
  std::string_view document;
};

struct entry_batch {
  boost::json::object others; ///< All members except for "entries".
  std::vector<received_entry> entries;
};

/// Returns the batch, which refers to `body`, or nullopt if that is not a JSON object.
std::optional<entry_batch> read_entry_batch(std::string_view body);

} // namespace custos::keyprovider
