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
  /// Fails if an option is given, for a command that names no URL.
  [[nodiscard]] result<void> check_none_given() const;
  /// Reads the files. Fails if the URL is wrong, if the credentials do not fit its kind, or if the
  /// keys of an SSH server are missing.
  [[nodiscard]] result<protocol::backup_destination> destination_at(const std::string& url) const;
};

} // namespace custos::cli
