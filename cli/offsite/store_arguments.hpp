#pragma once
// The options with which a command reaches an SFTP server or an S3 bucket.

#include "cli/session.hpp"
#include "messages/protocol/backup_destination.hpp"

namespace custos::cli {

struct store_arguments {
  std::string credentials;
  std::string endpoint;
  std::string region;
  std::string known_hosts;

  void add_to(CLI::App* command);
  /// Reads the files. Fails if the URL is wrong, or the credentials do not fit its kind.
  [[nodiscard]] result<protocol::backup_destination> destination_at(const std::string& url) const;
};

} // namespace custos::cli
