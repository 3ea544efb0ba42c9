#include "adapters/zfs/datasets.hpp"

#include "adapters/process/run_program.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"

#include <filesystem>

namespace custos::zfs {

namespace {

/// Enough for 100,000 datasets.
constexpr std::size_t listing_bytes_max = 64U << 20U;
constexpr std::size_t complaint_bytes_max = 400;

/// Returns the standard output without its last line end. Fails with `code` unless it exits with 0.
result<std::string> run_zfs(const std::vector<std::string>& words, errc code,
                            byte_view input = {}) {
  auto done = runtime::run_for_output(words, {"LC_ALL=C"}, listing_bytes_max, input);
  if (!done)
    return make_error(code, done.failure().message);
  if (!done->has_succeeded)
    return make_error(code,
                      "`" + words[0] + " " + words[1] + "` failed for " + words.back() + ": " +
                          text::printable(text::trimmed(done->err, " .\n"), complaint_bytes_max));
  if (done->out.ends_with('\n'))
    done->out.pop_back();
  return std::move(done->out);
}

result<void> run_silent_zfs(const std::vector<std::string>& words, errc code,
                            byte_view input = {}) {
  CUSTOS_CHECK(run_zfs(words, code, input));
  return {};
}

} // namespace

bool may_name_dataset(const std::string& operand) {
  std::error_code absent;
  const auto status = std::filesystem::status(operand, absent);
  return is_dataset_name(operand) &&
         (!std::filesystem::exists(status) || std::filesystem::is_directory(status));
}

result<std::vector<dataset>> list_tree(const std::string& name) {
  CUSTOS_TRY(const auto listing, run_zfs({"zfs", "list", "-Hpr", "-t", "filesystem,volume", "-o",
                                          listed_properties, name},
                                         errc::not_found));
  return read_listing(listing, name);
}

result<std::string> own_property(const std::string& name, const std::string& property) {
  return run_zfs({"zfs", "get", "-Hp", "-s", "local,received", "-o", "value", property, name},
                 errc::not_found);
}

result<void> set_property(const std::string& name, const std::string& property,
                          const std::string& value) {
  if (value.empty())
    return run_silent_zfs({"zfs", "inherit", property, name}, errc::storage_failure);
  return run_silent_zfs({"zfs", "set", property + "=" + value, name}, errc::storage_failure);
}

result<void> test_key(const std::string& name, const crypto::secret_bytes& key) {
  return run_silent_zfs({"zfs", "load-key", "-n", "-L", "prompt", name}, errc::forbidden,
                        key.reveal_secret());
}

result<void> load_key(const std::string& name, const crypto::secret_bytes& key) {
  return run_silent_zfs({"zfs", "load-key", "-L", "prompt", name}, errc::forbidden,
                        key.reveal_secret());
}

result<void> change_key(const std::string& name, const crypto::secret_bytes& passphrase) {
  return run_silent_zfs(
      {"zfs", "change-key", "-o", "keyformat=passphrase", "-o", "keylocation=prompt", name},
      errc::storage_failure, passphrase.reveal_secret());
}

result<void> mount(const std::string& name) {
  return run_silent_zfs({"zfs", "mount", name}, errc::storage_failure);
}

result<bool> is_in_default_cache(const std::string& pool) {
  CUSTOS_TRY(const auto file,
             run_zfs({"zpool", "get", "-Hp", "-o", "value", "cachefile", pool}, errc::not_found));
  return file == "-" || file == "/etc/zfs/zpool.cache";
}

} // namespace custos::zfs
