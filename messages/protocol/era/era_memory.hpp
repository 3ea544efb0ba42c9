#pragma once
// The eras that a host, a login or a server has seen. A proof counts only against eras that the
// same key has signed, so neither another site nor a CA from before a rekey can end one.
// Thread-safe.

#include "messages/protocol/era/era.hpp"

#include <atomic>
#include <filesystem>
#include <functional>
#include <map>
#include <mutex>

namespace custos::protocol {

class era_memory {
public:
  using complaint = std::function<void(const error&)>;
  using filter = std::function<bool(const signed_era&)>;

  /// Loads the proofs in `file`, and writes new ones there. An empty path stores nothing.
  /// `complain` gets every failure to read or write it.
  explicit era_memory(std::filesystem::path file = {}, complaint complain = {});

  /// Remembers the valid proofs in the value of a header, if `is_wanted` accepts them. Returns the
  /// era of the first one, or null if that is not among them.
  era_ptr learn(std::string_view header, const filter& is_wanted = {});
  /// Remembers an era that the caller has signed. Fails if it cannot be stored.
  result<void> add(signed_era era);

  /// Returns the eras in the order in which they were learnt.
  [[nodiscard]] std::vector<era_ptr> all() const;
  /// Returns a number that changes whenever all() does.
  [[nodiscard]] std::uint64_t changes() const { return changes_; }
  /// Returns an era of this signer that has ended `id`, or null if there is none.
  [[nodiscard]] era_ptr successor_of(std::string_view signer, std::string_view id) const;
  /// Returns all that the proofs of any signer contain about an era.
  [[nodiscard]] era_facts facts_of(std::string_view id) const;
  /// Returns the proofs that a server may lack. It is empty if no site was restored or recovered.
  [[nodiscard]] std::string request_header() const;

private:
  era_ptr learn_one(std::string_view proof, const filter& is_wanted);
  /// These need the lock. keep() returns whether the era is news.
  bool keep(const era_ptr& era);
  [[nodiscard]] era_ptr find_successor(std::string_view signer, std::string_view id) const;
  void update_request_header();
  [[nodiscard]] result<void> load();
  [[nodiscard]] result<void> store() const;

  const std::filesystem::path file_;
  const complaint complain_;
  std::atomic<std::uint64_t> changes_ = 0;
  mutable std::mutex mutex_;
  std::vector<era_ptr> eras_;
  std::map<std::string, era_ptr, std::less<>> verified_; ///< By proof.
  std::string request_header_;
};

} // namespace custos::protocol
