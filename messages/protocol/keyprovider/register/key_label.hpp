#pragma once
// A host's description of what a key opens. It never decides who gets a key.

#include "adapters/json/json.hpp"

#include <boost/json/fwd.hpp>
#include <string>
#include <string_view>

namespace custos::keyprovider {

/// The label travels in a header, because earlier nodes refuse unknown members of a body.
inline constexpr const char* key_label_header = "Custos-Key-Label";
inline constexpr std::size_t key_kind_bytes_max = 32;
/// Longer names and paths are cut.
inline constexpr std::size_t key_label_text_bytes_max = 256;
inline constexpr std::size_t encoded_key_label_bytes_max = 2048;

/// Keys that have only a name are in this folder.
inline constexpr const char* named_keys_folder = "/etc/custos/keys";

/// Returns whether `custos-host get-key NAME` could use this file.
bool is_named_key(std::string_view file);

struct key_label {
  std::string kind; ///< "disk", "unit" or another word. It may be empty.
  std::string name; ///< The device, the unit, or whatever else the kind has.
  std::string file; ///< The path of the ciphertext on the host.
  /// The ciphertext belongs to a key kept in the TPM, so the host's file may still be an older one.
  bool kept = false;
  bool is_given_up = false; ///< The host no longer uses the key. Earlier nodes ignore this.
};

/// Returns the label as a JSON object, with its texts made printable and cut.
boost::json::object json_of(const key_label& label);
/// Reads such an object. Fails if a member has the wrong type or the kind is not a lower-case word.
result<key_label> read_key_label(json::object o);

/// Returns the value of key_label_header.
std::string encode_key_label(const key_label& label);
/// Returns an empty label if the text is not valid, because a label must never cost a host its key.
key_label decode_key_label(std::string_view encoded);

} // namespace custos::keyprovider
