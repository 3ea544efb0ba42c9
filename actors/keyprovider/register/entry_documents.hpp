#pragma once
// The JSON of the register's latest changes. Each is sent to every node and stored, but encoded
// only once in the cluster. It is not thread-safe.

#include "messages/protocol/keyprovider/register/register_entry.hpp"

#include <unordered_map>

namespace custos::keyprovider {

class entry_documents {
public:
  /// Returns the document of the entry that has this change number. It is valid until the next
  /// call.
  const std::string& of(std::uint64_t change, const register_entry& entry) {
    auto& document = place_of(change);
    if (document.empty())
      document = document_of(entry);
    return document;
  }
  /// Keeps a document that another node has encoded.
  void add(std::uint64_t change, std::string_view document) { place_of(change) = document; }
  void clear() { by_change_.clear(); }

private:
  static constexpr std::size_t documents_max = 20'000;

  std::string& place_of(std::uint64_t change) {
    if (by_change_.size() >= documents_max && !by_change_.contains(change))
      clear();
    return by_change_[change];
  }

  std::unordered_map<std::uint64_t, std::string> by_change_;
};

} // namespace custos::keyprovider
