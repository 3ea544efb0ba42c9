#pragma once
// The protocol of one connection, without its socket, so that tests and fuzzers can drive it.

#include "messages/secrets/wiped_bytes.hpp"

namespace custos::integrations {

enum class next_step : std::uint8_t {
  wait_for_input,
  check_for_input, ///< Work remains, but new input may cancel it.
  proceed,         ///< Work remains, and no more input should be read before it is done.
  close,
};

class conversation {
public:
  virtual ~conversation() = default;
  /// Takes the input, which may be empty, serves at most one request, and appends the bytes to
  /// send. It may block while the agent is called.
  virtual next_step step(byte_view input, crypto::wiped_bytes& output) = 0;
  /// Returns whether the peer is known to be a permitted client. Others are evicted first.
  [[nodiscard]] virtual bool is_authenticated() const = 0;
};

/// Appends a text to the output of a conversation.
inline void append(crypto::wiped_bytes& output, std::string_view text) {
  output.insert(output.end(), text.begin(), text.end());
}

} // namespace custos::integrations
