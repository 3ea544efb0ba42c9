#pragma once
// Reads HTTP/1.1 requests for servers that manage their own sockets. It is not thread-safe.

#include "adapters/http/http.hpp"

namespace custos::http {

class request_reader {
public:
  explicit request_reader(std::size_t body_bytes_max);
  ~request_reader();
  request_reader(const request_reader&) = delete;
  request_reader& operator=(const request_reader&) = delete;

  /// Appends bytes that the client has sent. Call next() until it needs more before adding more.
  void add(byte_view received);
  /// Returns the next request, or nullopt if it is not complete yet. Fails if the request is
  /// malformed or too large, and the connection must then be closed.
  result<std::optional<request>> next();
  /// Returns the header fields of the request whose body is being read, if there is one.
  [[nodiscard]] std::vector<header> pending_headers() const;
  /// Returns true once for each request whose client waits for "100 Continue".
  bool take_expectation();
  /// Returns whether the connection stays open after the response to the last request.
  [[nodiscard]] bool keeps_alive() const;

private:
  struct state;
  std::unique_ptr<state> state_;
};

/// Returns the status line and headers for a JSON body of this size.
std::string json_response_head(unsigned status, std::size_t body_bytes, bool keep_alive);

} // namespace custos::http
