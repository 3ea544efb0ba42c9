#include "cli/offsite/backup_store.hpp"

#include "adapters/crypto/succession.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/site_backup.hpp"
#include "runtime/program/child_process.hpp"

#include <sstream>

namespace custos::cli {

namespace {

/// This is enough for the names of a million files.
constexpr std::size_t store_listing_bytes_max = 128U << 20U;
constexpr std::size_t store_complaint_bytes_max = 300;
constexpr std::string_view stored_era_mark = "-of-";

std::string zero_padded(std::uint64_t number, std::size_t digits) {
  auto out = std::to_string(number);
  return out.insert(0, digits - std::min(digits, out.size()), '0');
}

std::string stored_stem(const backup::description& about) {
  const auto history = about.history.value_or(backup::place_in_history());
  auto time = about.created;
  std::erase_if(time, [](char c) { return c == '-' || c == ':'; });
  return "k" + zero_padded(static_cast<std::uint64_t>(crypto::rekey_number(about.signer)), 3) +
         "-e" + zero_padded(static_cast<std::uint64_t>(history.era.number), 3) + "-r" +
         zero_padded(about.revision, 9) + "-p" + zero_padded(history.position, 10) + "-" + time +
         "-" + about.id.substr(0, 6) + std::string(stored_era_mark) + about.cluster_id.substr(0, 8);
}

std::vector<std::string> sftp_settings(const protocol::store_address& at, const std::string& key) {
  std::string one_line;
  for (const char c : key)
    if (c != '\r')
      one_line += c == '\n' ? "\\n" : std::string(1, c);
  return {"RCLONE_SFTP_HOST=" +
              (at.host.find(':') == std::string::npos ? at.host : "[" + at.host + "]"),
          "RCLONE_SFTP_PORT=" + std::to_string(at.port),
          "RCLONE_SFTP_USER=" + at.user,
          "RCLONE_SFTP_KEY_PEM=" + one_line,
          "RCLONE_SFTP_SHELL_TYPE=none",
          "RCLONE_SFTP_DISABLE_HASHCHECK=true",
          "RCLONE_SFTP_SET_MODTIME=false",
          "RCLONE_INPLACE=true"}; // Later versions would write under another name, and rename.
}

std::vector<std::string> s3_settings(const protocol::backup_destination& place) {
  return {std::string("RCLONE_S3_PROVIDER=") + (place.endpoint.empty() ? "AWS" : "Other"),
          "RCLONE_S3_ENDPOINT=" + place.endpoint,
          "RCLONE_S3_REGION=" + place.region,
          "RCLONE_S3_ACCESS_KEY_ID=" + place.access_key,
          "RCLONE_S3_SECRET_ACCESS_KEY=" + place.secret,
          "RCLONE_S3_NO_CHECK_BUCKET=true",
          "RCLONE_S3_NO_HEAD=true"}; // The store checks the digest, and a key may only write.
}

} // namespace

std::string era_in_stored_name(const std::string& name) {
  const auto at = name.rfind(stored_era_mark);
  return at == std::string::npos ? "" : name.substr(at, stored_era_mark.size() + 8);
}

result<std::unique_ptr<backup_store>>
backup_store::open(const protocol::backup_destination& place) {
  CUSTOS_TRY(const auto address, protocol::parse_store_url(place.url));
  std::unique_ptr<backup_store> out(new backup_store);
  std::error_code failed;
  if (const auto base = std::filesystem::temp_directory_path(failed);
      failed || !out->folder_.make(base / "custos-"))
    return field_error(errc::storage_failure, base, "no folder can be made there. Set TMPDIR");
  out->url_ = place.url;
  out->remote_ = (address.is_sftp ? ":sftp:" : ":s3:") + address.path;
  out->settings_ = address.is_sftp ? sftp_settings(address, place.secret) : s3_settings(place);
  if (!place.known_hosts.empty()) {
    const auto file = out->folder_.path() / "known_hosts";
    CUSTOS_CHECK(files::write_file(file, as_bytes(place.known_hosts), 0600));
    out->settings_.push_back("RCLONE_SFTP_KNOWN_HOSTS_FILE=" + file.string());
  }
  return out;
}

result<std::string> backup_store::run(std::vector<std::string> words) const {
  words.insert(words.begin(), {"rclone", "--config=/dev/null", "--quiet", "--retries=1",
                               "--low-level-retries=2", "--contimeout=10s", "--timeout=15s"});
  auto done = runtime::run_for_output(std::move(words), settings_, store_listing_bytes_max);
  if (!done)
    return field_error(done.failure().code, url_, done.failure().message);
  if (done->has_succeeded)
    return std::move(done->out);
  std::ranges::replace_if(
      done->err, [](char c) { return c == '\n' || c == '\t'; }, ' ');
  return field_error(errc::unavailable, url_,
                     "rclone failed: " +
                         text::printable(text::trimmed(done->err, " "), store_complaint_bytes_max) +
                         ". Check the address and the credentials");
}

result<void> backup_store::add(const std::string& file, const std::string& name) const {
  // rclone would take a relative name with a colon for a remote.
  CUSTOS_CHECK(run({"copyto", "--no-check-dest", "--", file.starts_with('/') ? file : "./" + file,
                    remote_ + name}));
  return {};
}

result<void> backup_store::add_backup(const backup::description& about, const std::string& cluster,
                                      const std::string& coordinator) const {
  const auto stem = stored_stem(about);
  CUSTOS_CHECK(add(coordinator, stem + coordinator_backup_ending));
  return add(cluster, stem + cluster_backup_ending);
}

result<void> backup_store::check_writable() const {
  const auto file = folder_.path() / "check";
  CUSTOS_CHECK(
      files::write_file(file, as_bytes("Custos can write here. You may delete this.\n"), 0600));
  return add(file,
             "check-" + backup_time_stamp() + "-" + crypto::hex(crypto::random_bytes(2)) + ".txt");
}

result<std::vector<std::string>> backup_store::list() const {
  CUSTOS_TRY(const auto text, run({"lsf", "--recursive", "--files-only", "--", remote_}));
  std::vector<std::string> out;
  std::istringstream lines(text);
  // The store is not trusted, so no name may lead out of the folder for downloads.
  for (std::string line; std::getline(lines, line);)
    if (!line.starts_with('/') && ("/" + line + "/").find("/../") == std::string::npos)
      out.push_back(std::move(line));
  return out;
}

result<void> backup_store::fetch(const std::vector<std::string>& paths) const {
  const auto names = folder_.path() / "names";
  CUSTOS_CHECK(files::replace_file(names, as_bytes(text::joined(paths, "\n") + "\n"), 0600));
  CUSTOS_CHECK(run({"copy", "--files-from-raw=" + names.string(), "--no-traverse", "--", remote_,
                    downloads().string()}));
  return {};
}

} // namespace custos::cli
