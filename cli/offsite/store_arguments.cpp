#include "cli/offsite/store_arguments.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"

#include <sstream>

namespace custos::cli {

namespace {

constexpr std::size_t store_file_bytes_max = 24U << 10U;

/// Takes the key from a file like ~/.aws/credentials. Fails unless it has exactly one.
result<void> read_s3_key(const std::string& file, const std::string& text,
                         protocol::backup_destination& out) {
  std::istringstream lines(text);
  unsigned found = 0;
  for (std::string line; std::getline(lines, line);) {
    const auto sign = line.find('=');
    const auto name =
        text::lower_case(text::trimmed(std::string_view(line).substr(0, sign), " \t"));
    auto* const member = name == "aws_access_key_id"       ? &out.access_key
                         : name == "aws_secret_access_key" ? &out.secret
                                                           : nullptr;
    if (member == nullptr || sign == std::string::npos)
      continue;
    *member = text::trimmed(std::string_view(line).substr(sign + 1), " \t\r\"'");
    ++found;
  }
  if (found == 2 && !out.access_key.empty() && !out.secret.empty())
    return {};
  return field_error(errc::invalid_argument, file,
                     "expected one line aws_access_key_id = ID and one line aws_secret_access_key "
                     "= SECRET");
}

} // namespace

void store_arguments::add_to(CLI::App* command) {
  add_file(command, "--credentials", credentials,
           "For sftp://, an SSH private key without a passphrase. For s3://, a file with "
           "aws_access_key_id and aws_secret_access_key");
  add_file(command, "--known-hosts", known_hosts,
           "For sftp://, the server's keys, as ssh-keyscan prints them");
  command->add_option("--endpoint", endpoint, "For s3://, the URL of a store other than Amazon's");
  command->add_option("--region", region, "For s3://, the region of the bucket");
}

result<void> store_arguments::check_none_given() const {
  for (const auto& [option, value] :
       {std::pair("--credentials", &credentials), std::pair("--known-hosts", &known_hosts),
        std::pair("--endpoint", &endpoint), std::pair("--region", &region)})
    if (!value->empty())
      return field_error(errc::invalid_argument, option,
                         "this option is only for a URL that begins with sftp:// or s3://");
  return {};
}

result<protocol::backup_destination> store_arguments::destination_at(const std::string& url) const {
  CUSTOS_TRY(const auto address, protocol::parse_store_url(url));
  if (credentials.empty())
    return field_error(errc::invalid_argument, "--credentials",
                       std::string("name the file with ") +
                           (address.is_sftp ? "the SSH private key" : "the key of the bucket"));
  if (address.is_sftp ? !endpoint.empty() || !region.empty() : !known_hosts.empty())
    return field_error(errc::invalid_argument, url,
                       "--known-hosts is only for sftp://, and --endpoint and --region for s3://");
  protocol::backup_destination out{url, endpoint, region};
  CUSTOS_TRY(const auto text, files::read_text_file(credentials, store_file_bytes_max));
  if (!address.is_sftp) {
    CUSTOS_CHECK(read_s3_key(credentials, text, out));
    CUSTOS_CHECK(protocol::check_destination(out));
    return out;
  }
  if (text.find("PRIVATE KEY-----") == std::string::npos)
    return field_error(errc::invalid_argument, credentials,
                       "expected a private key, such as `ssh-keygen -t ed25519 -N ''` makes");
  out.secret = text;
  if (!known_hosts.empty()) {
    CUSTOS_TRY(out.known_hosts, files::read_text_file(known_hosts, store_file_bytes_max));
  }
  CUSTOS_CHECK(protocol::check_destination(out));
  return out;
}

} // namespace custos::cli
