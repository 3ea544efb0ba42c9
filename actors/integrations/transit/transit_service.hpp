#pragma once
// Authenticates the programs that call the transit API, and gives each its own keyring. It is
// thread-safe.

#include "actors/integrations/conversation.hpp"
#include "actors/integrations/keyring.hpp"
#include "actors/integrations/transit/client_record.hpp"

namespace custos::integrations {

struct transit_dependencies {
  /// Reads a program's record. It is called for each request, so a removal applies immediately.
  std::function<result<client_record>(std::string_view name)> find_client;
  /// Logs a record that cannot be read, or the failed request of an authenticated program.
  std::function<void(std::string_view name, const error&)> log_failure;
  agent_call agent;
  clock_source now;
  std::int64_t cache_s = 0;
};

class transit_service {
public:
  explicit transit_service(transit_dependencies given) : given_(std::move(given)) {}

  /// Returns the HTTP protocol for a new connection. It must not outlive the service.
  std::unique_ptr<conversation> accept();
  /// Uses the program's current key, so that the register of keys shows even an idle program after
  /// a restore. A failure is logged.
  void register_client(const std::string& name);
  /// Wipes the keys that have expired.
  void sweep();

private:
  class connection;

  /// Returns null unless the token is that of a known program.
  std::shared_ptr<keyring> keyring_for(std::string_view token);
  std::shared_ptr<keyring> keyring_for(const std::string& name, const client_record& record);

  const transit_dependencies given_;
  std::mutex mutex_;
  std::map<std::string, std::shared_ptr<keyring>> keyrings_;
};

} // namespace custos::integrations
