#pragma once
// Lets a server that passes TCP connections on to another one name their callers. It sends a note
// before the TLS handshake, with a MAC under a key that both servers have. Unlike the PROXY
// protocol, this needs no list of trusted addresses.

#include "adapters/http/http.hpp"

namespace custos::http {

inline constexpr char forwarding_note_mark = '\x01';
inline constexpr std::size_t forwarding_note_bytes = 128;

/// Returns the note for a caller at address:port.
std::string forwarding_note(byte_view key, std::string_view caller);
/// Returns the caller, or nullopt unless the note was made with this key.
std::optional<std::string> read_forwarding_note(byte_view key, std::string_view note);

/// Makes a listener accept such notes. Call it before start().
void accept_forwarding_notes(server& listener, crypto::secret_ptr key);

} // namespace custos::http
