#pragma once
// A place outside the servers that holds backups: a folder on an SFTP server, or in an S3 bucket.

#include "messages/error.hpp"
#include "messages/protocol/document.hpp"

namespace custos::protocol {

inline constexpr const char* backup_destination_path = "/api/custos/v1/backup-destination";
inline constexpr std::size_t backup_destination_bytes_max = 64U << 10U;

struct backup_destination {
  std::string url;           ///< sftp://USER@HOST[:PORT]/FOLDER or s3://BUCKET[/FOLDER]
  std::string endpoint = {}; ///< The URL of an S3 service other than Amazon's.
  std::string region = {};
  std::string access_key = {};  ///< The id of an S3 key.
  std::string secret = {};      ///< The secret of that key, or the SSH private key.
  std::string known_hosts = {}; ///< The SSH server's keys, as OpenSSH lists them.
};
BOOST_DESCRIBE_STRUCT(backup_destination, (),
                      (url, endpoint, region, access_key, secret, known_hosts))

struct store_address {
  bool is_sftp = false;
  std::string user = {};
  std::string host = {};
  std::uint16_t port = 0;
  std::string path = {}; ///< For S3, it begins with the bucket.
};

/// Returns whether the text begins like the URL of a destination.
bool is_store_url(std::string_view text);
/// Takes such a URL apart. Fails with errc::invalid_argument, and never repeats a password in it.
result<store_address> parse_store_url(std::string_view url);
/// Fails unless the destination has all that is needed to write there.
result<void> check_destination(const backup_destination& place);

} // namespace custos::protocol
