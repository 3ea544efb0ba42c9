#include "cli/setup/context.hpp"

#include "actors/audit/former_signers.hpp"
#include "adapters/files/files.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/setup/server_login.hpp"
#include "cli/warn.hpp"
#include "messages/config_commands.hpp"

#include <cstdlib>
#include <unistd.h>

namespace custos::cli {

namespace {

constexpr std::size_t context_url_bytes_max = 1024;
constexpr const char* former_signers_name = "former-signers.crt";

std::string environment_value(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr ? "" : value;
}

result<std::filesystem::path> default_settings_folder() {
  if (const auto base = environment_value("XDG_CONFIG_HOME"); base.starts_with('/'))
    return std::filesystem::path(base) / "custos";
  const auto home = environment_value("HOME");
  if (home.empty())
    return make_error(errc::not_found, "HOME is not set. Set it, or XDG_CONFIG_HOME");
  return std::filesystem::path(home) / ".config/custos";
}

} // namespace

std::shared_ptr<protocol::era_memory> eras_of_login(const std::filesystem::path& folder) {
  // A login on a read-only file system works as before, and learns for one command.
  const bool is_writable = ::access(folder.c_str(), W_OK) == 0;
  return std::make_shared<protocol::era_memory>(folder / "eras", [is_writable](const error& e) {
    if (is_writable)
      warn("the login may forget a restore or a recovery: " + e.field + ": " + e.message);
  });
}

std::string selected_site() {
  return environment_value("CUSTOS_SITE");
}

std::string command_for_site(const std::string& words) {
  const auto site = selected_site();
  return "custos " + (site.empty() ? "" : "--site " + text::shell_word(site) + " ") + words;
}

result<std::filesystem::path> settings_folder() {
  const auto site = selected_site();
  if (!site.empty() && !is_object_name(site))
    return field_error(errc::invalid_argument, "CUSTOS_SITE",
                       "expected letters, digits, dots, hyphens and underscores, not " + site);
  CUSTOS_TRY(const auto base, default_settings_folder());
  return site.empty() ? base : base / "sites" / site;
}

result<std::map<std::string, std::string>> stored_sites() {
  CUSTOS_TRY(const auto base, default_settings_folder());
  std::map<std::string, std::string> out;
  const auto add = [&out](const std::string& site, const std::filesystem::path& folder) {
    global_options stored;
    apply_context(folder / "context", stored);
    if (!stored.coordinator.empty())
      out[site] = stored.coordinator;
  };
  add("", base);
  std::error_code absent;
  for (const auto& site : std::filesystem::directory_iterator(base / "sites", absent))
    add(site.path().filename(), site.path());
  return out;
}

result<std::filesystem::path> context_folder() {
  CUSTOS_TRY(const auto settings, settings_folder());
  return settings / "context";
}

result<void> write_servers(const std::filesystem::path& folder, const std::string& coordinator,
                           const std::string& trusted_pem) {
  CUSTOS_CHECK(files::replace_file(folder / "ca.crt", as_bytes(trusted_pem), 0644));
  return files::replace_file(folder / "coordinator", as_bytes(coordinator + "\n"), 0644);
}

result<void> write_identity(const std::filesystem::path& folder, const std::string& certificate,
                            const crypto::secret_bytes& key) {
  CUSTOS_CHECK(write_login_key(folder, certificate, key));
  return files::replace_file(folder / "admin.crt", as_bytes(certificate), 0644);
}

bool has_identity(const std::filesystem::path& folder) {
  std::error_code unreadable;
  return std::filesystem::exists(folder / "admin.crt", unreadable);
}

void apply_context(const std::filesystem::path& folder, global_options& options) {
  const auto url = files::read_text_file(folder / "coordinator", context_url_bytes_max);
  if (!url)
    return;
  const auto stored = url->substr(0, url->find_first_of("\r\n"));
  if (options.coordinator.empty())
    options.coordinator = stored;
  // Another coordinator may belong to another site, whose calls must not go to this one's servers.
  if (options.coordinator == stored)
    options.context = folder;
  if (options.ca.empty())
    options.ca = folder / "ca.crt";
  // The stored certificate must not add its rights to those of a caller who names an identity.
  if (options.certificate.empty() && options.key.empty() && options.user.empty()) {
    options.certificate = folder / "admin.crt";
    options.key = folder / "admin.key";
  }
}

void apply_stored_context(global_options& options) {
  if (const auto folder = context_folder())
    apply_context(*folder, options);
}

result<std::string> read_former_signers(const std::filesystem::path& folder) {
  constexpr std::size_t bytes_max = 8U << 20U;
  const auto file = folder / former_signers_name;
  if (std::error_code unreadable; !std::filesystem::exists(file, unreadable))
    return std::string();
  return files::read_text_file(file, bytes_max);
}

result<void> add_former_signers(const std::filesystem::path& folder, const std::string& pem) {
  CUSTOS_TRY(auto all, read_former_signers(folder));
  CUSTOS_TRY(const auto added, audit::read_former_signers(pem));
  for (const auto& one : added)
    if (all.find(one.pem()) == std::string::npos)
      all += one.pem();
  if (added.empty())
    return {};
  return files::replace_file(folder / former_signers_name, as_bytes(all), 0644);
}

} // namespace custos::cli
