#pragma once
// The entries of the register of keys, and the pages in which nodes list them
// (docs/decisions/0049). Times that end in _ms are Unix milliseconds, and 0 means never.

#include "messages/error.hpp"
#include "messages/protocol/document.hpp"

#include <map>
#include <optional>
#include <string>
#include <vector>

namespace custos::keyprovider {

inline constexpr std::size_t key_id_digits = 32;
inline constexpr std::size_t register_page_entries_max = 1000;
inline constexpr const char* register_path = "/keys/v1/admin/register";
inline constexpr const char* register_copies_path = "/keys/v1/register-copies";

/// Returns whether the text is a whole key id.
bool is_key_id(std::string_view text);

/// The values of register_entry::root_phase.
struct root_phases {
  /// An earlier release has recorded the key, so the host's initramfs may never have had to prove
  /// its phase.
  static constexpr std::int64_t unproven = 0;
  static constexpr std::int64_t required = 1; ///< The key has never opened outside an initramfs.
  static constexpr std::int64_t proven = 2;   ///< The host has opened a root key in its initramfs.
};

/// What one host has done with one key. Only calls of that host change it. Each group of members
/// has its own time, so that nodes can merge their versions in any order.
struct register_entry {
  std::string host;
  std::string id;
  std::string provider;
  std::int64_t made_ms = 0;
  std::int64_t opened_ms = 0;
  std::int64_t seen_ms = 0;
  std::int64_t forgotten_ms = 0;
  std::int64_t given_up_ms = 0;

  std::int64_t used_ms = 0; ///< The next two describe the ciphertext that the host used last.
  std::string primary_key;
  std::string owner_id;

  std::int64_t named_ms = 0;
  std::string kind;
  std::string name;
  std::string device; ///< The disk or TPM of a virtual machine.

  std::int64_t filed_ms = 0;
  std::string file;
  std::vector<std::string> named_files; ///< Each file of `get-key NAME` that has held the key.

  std::int64_t copy_rank = 0; ///< Of two copies, the one with the higher rank is kept.
  std::string ciphertext;     ///< base64url
  std::string context;        ///< base64url
  std::string ciphertext_primary_key;

  std::int64_t root_phase = root_phases::unproven; ///< Only the key of a root volume has it.

  [[nodiscard]] bool is_forgotten() const { return forgotten_ms >= seen_ms; }
  /// Returns whether the host has stopped using the key. The entry keeps its ciphertext, so that a
  /// host cannot destroy that copy, and counts again when the host uses it.
  [[nodiscard]] bool is_given_up() const { return given_up_ms > used_ms; }
  /// Returns whether this is its file, or one of its named files.
  [[nodiscard]] bool has_file(std::string_view path) const;
  /// Returns "HOST/ID". Entries are sorted by it.
  [[nodiscard]] std::string position() const { return host + "/" + id; }
  /// Returns "file" or "other" if the host has not said what the key opens.
  [[nodiscard]] std::string_view shown_kind() const;
  friend bool operator==(const register_entry&, const register_entry&) = default;
};
BOOST_DESCRIBE_STRUCT(register_entry, (),
                      (host, id, provider, made_ms, opened_ms, seen_ms, forgotten_ms, given_up_ms,
                       used_ms, primary_key, owner_id, named_ms, kind, name, device, filed_ms, file,
                       named_files, copy_rank, ciphertext, context, ciphertext_primary_key,
                       root_phase))
inline bool keeps_empty(const register_entry& /*entry*/, const void* /*member*/) {
  return false;
}

/// Returns the entry as JSON. This is several times faster than protocol::encode().
std::string document_of(const register_entry& entry);

/// Adds what another version of the same entry knows.
void merge(register_entry& into, const register_entry& other);

/// The first making and the last opening of a key, by any host.
struct key_history {
  std::int64_t made_ms = 0;
  std::string made_by;
  std::int64_t opened_ms = 0;
  std::string opened_by;
};
BOOST_DESCRIBE_STRUCT(key_history, (), (made_ms, made_by, opened_ms, opened_by))
void merge(key_history& into, const key_history& other);

struct listed_revocation {
  std::int64_t since = 0; ///< unix seconds
  std::string by;
  std::string reason;
};
BOOST_DESCRIBE_STRUCT(listed_revocation, (), (since, by, reason))

struct listed_entry {
  register_entry entry;
  key_history history;
  std::string owner;    ///< The owner's name, for people.
  bool current = false; ///< The host's ciphertext is under the provider's current primary key.
  std::optional<listed_revocation> revoked;
};
BOOST_DESCRIBE_STRUCT(listed_entry, (), (entry, history, owner, current, revoked))

struct register_page {
  std::vector<listed_entry> entries;
  bool more = false;
  std::int64_t total = 0;    ///< The entries that match the filters, on all pages.
  boost::json::object kinds; ///< The same total for each kind.
  std::int64_t revoked = 0;
  std::vector<std::string> warnings;
};
BOOST_DESCRIBE_STRUCT(register_page, (), (entries, more, total, kinds, revoked, warnings))

/// Moves a host's entries to another name.
struct register_move {
  std::string from, to;
  /// If this has the id of a TPM, only the keys that other TPMs own are moved.
  std::string except_tpm = {};
};
BOOST_DESCRIBE_STRUCT(register_move, (), (from, to, except_tpm))
inline constexpr const char* register_moves_path = "/keys/v1/admin/register-moves";

/// Selects entries. A filter that is empty matches all of them.
struct register_query {
  std::string host;
  std::string provider;
  std::string primary_key;
  std::string kind;    ///< One or more kinds, separated by commas.
  std::string id;      ///< The beginning of an id.
  std::string search;  ///< A part of the id, the host, the name or the file.
  std::string revoked; ///< "true" or "false"
  std::string after;   ///< The position of the last entry of the previous page.
  std::size_t limit = 100;
  bool ciphertexts = false;
};
/// Reads the parameters of a URL. Errors name the parameter.
result<register_query>
register_query_of(const std::map<std::string, std::string, std::less<>>& given);
/// Returns the query as part of a URL, beginning with '?'.
std::string text_of(const register_query& query);

} // namespace custos::keyprovider
