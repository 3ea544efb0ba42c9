#pragma once
// The connections of a service that calls the agent's socket often. It is thread-safe.

#include "adapters/files/descriptor.hpp"
#include "messages/error.hpp"
#include "messages/secrets/secret_bytes.hpp"

#include <condition_variable>
#include <mutex>
#include <vector>

namespace custos::runtime {

/// The agent waits for another request after one that begins like this. To an agent of an earlier
/// release it is white space, of a kind that no script sends by chance.
inline constexpr std::string_view keep_open_prefix = "\r\t\r";

class agent_connections {
public:
  agent_connections(std::string path, unsigned timeout_s)
      : path_(std::move(path)), timeout_s_(timeout_s) {}

  /// Does the same as ask_local(), but keeps the connection for the next call. It waits while too
  /// many other calls are at the agent.
  result<crypto::secret_bytes> ask(std::string_view line);

private:
  /// The agent accepts 64 connections from one user, and both integrations run as the same one.
  static constexpr std::size_t calls_max = 40;

  result<crypto::secret_bytes> ask_over(files::descriptor& socket, byte_view line) const;

  const std::string path_;
  const unsigned timeout_s_;
  std::mutex mutex_;
  std::condition_variable has_room_;
  std::size_t calls_ = 0;
  std::vector<files::descriptor> idle_;
};

} // namespace custos::runtime
