#include "cli/setup/local_server.hpp"

#include "adapters/files/files.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/node_key_options.hpp"
#include "cli/warn.hpp"
#include "cluster/secrets/cluster_keys.hpp"
#include "cluster/store/node_store.hpp"
#include "runtime/program/child_process.hpp"
#include "runtime/program/machine_name.hpp"

#include <array>
#include <fstream>
#include <netdb.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

namespace custos::cli {

namespace {

std::filesystem::path drop_in_of(const std::string& unit) {
  return runtime::machine_path("/etc/systemd/system/" + unit + ".service.d/setup.conf");
}

result<void> write_drop_in(const std::string& unit, const std::string& settings) {
  const auto file = drop_in_of(unit);
  if (const auto failed = files::make_folders(file.parent_path()))
    return field_error(errc::storage_failure, file.parent_path(),
                       "cannot be created: " + failed.message());
  const auto text = "# Written by `custos init` or `custos join`.\n[Service]\n" + settings;
  return files::replace_file(file, as_bytes(text), 0644);
}

result<cluster::node_key_request> node_key_of_server(const server_arguments& a) {
  node_key_arguments key;
  key.source = a.uses_tpm() ? "tpm" : "file";
  return new_node_key_request(key);
}

} // namespace

void server_arguments::add_to(CLI::App* command) {
  command->add_option("--address", address,
                      "DNS name or IP address at which the other machines reach this one; default: "
                      "its fully qualified name");
  add_choice(
      command, "--node-key", node_key, {"tpm", "file"},
      "Where the node keeps the key that protects its secrets; default: tpm. A machine without "
      "one needs file, with which anyone who has the disk can read them");
}

std::string server_arguments::own_address() const {
  return address.empty() ? runtime::machine_address() : address;
}

std::string server_arguments::link_address() const {
  const auto* const demo = runtime::this_demo_machine();
  return text::host_and_port(own_address(),
                             demo != nullptr ? demo->link_port : cluster::default_link_port);
}

bool server_arguments::uses_tpm() const {
  return cluster::is_initialized(node_data_folder) ? has_node_key_in_tpm(node_data_folder)
                                                   : node_key != "file";
}

result<void> server_arguments::check_node_key() const {
  if (!cluster::is_initialized(node_data_folder))
    CUSTOS_CHECK(node_key_of_server(*this));
  else if (!node_key.empty() && (node_key == "tpm") != uses_tpm())
    return field_error(errc::invalid_argument, "--node-key",
                       "this server's node key is not protected by " + node_key +
                           ", and only `custos cluster rotate-node-key` changes that");
  return {};
}

bool is_root_on_server() {
  return ::geteuid() == 0 && ::access(node_data_folder.c_str(), F_OK) == 0;
}

result<void> check_installed(const std::string& program) {
  std::error_code unreadable;
  if (const auto file = runtime::machine_path("/etc/custos/" + program + ".toml");
      !std::filesystem::exists(file, unreadable))
    return make_error(errc::not_found, "this command is for a server, and " + std::string(file) +
                                           " is missing. Run it on a server, or install the "
                                           "package custos-server, which includes custos-" +
                                           program);
  if (::geteuid() != 0 && runtime::this_demo_machine() == nullptr)
    return make_error(errc::forbidden, "this command sets up system services. Run it as root");
  return {};
}

result<void> check_address(const std::string& address) {
  if (address.find_first_of("_[") != std::string::npos)
    return field_error(errc::invalid_argument, "--address",
                       address + " cannot be in a certificate. Give a name without underscores, or "
                                 "an IP address without brackets");
  addrinfo* found = nullptr;
  if (const int failed = ::getaddrinfo(address.c_str(), nullptr, nullptr, &found); failed != 0)
    return field_error(errc::invalid_argument, "--address",
                       address + " cannot be resolved: " + ::gai_strerror(failed) +
                           ". Give a name or an IP address of this machine");
  bool is_only_local = true;
  for (const auto* one = found; one != nullptr; one = one->ai_next) {
    std::array<char, NI_MAXHOST> numeric{};
    ::getnameinfo(one->ai_addr, one->ai_addrlen, numeric.data(), numeric.size(), nullptr, 0,
                  NI_NUMERICHOST);
    const std::string_view ip = numeric.data();
    is_only_local = is_only_local && (ip.starts_with("127.") || ip == "::1");
  }
  ::freeaddrinfo(found);
  if (is_only_local && runtime::this_demo_machine() == nullptr)
    warn(address + " resolves only to a loopback address here. If other machines cannot resolve "
                   "it, they need another --address for this server.");
  return {};
}

result<void> give_to_user(const std::filesystem::path& folder, const std::string& user) {
  if (runtime::this_demo_machine() != nullptr) // One user runs all services of the demo.
    return {};
  // systemd changes the owner of the files only if the folder itself has another owner.
  CUSTOS_TRY(const bool is_owned,
             runtime::run_program({"chown", "--recursive", user + ":" + user, folder.string()}));
  if (!is_owned)
    return field_error(errc::storage_failure, folder,
                       "it cannot be given to the user " + user + ". Run `systemd-sysusers`");
  return {};
}

result<void> enable_node() {
  CUSTOS_CHECK(give_to_user(node_data_folder, "custos-node"));
  return runtime::systemctl({"enable", "--now", "custos-node", "--quiet"});
}

result<cluster::node_key_request> prepare_node_key(const server_arguments& a) {
  CUSTOS_TRY(auto request, node_key_of_server(a));
  if (a.uses_tpm())
    CUSTOS_CHECK(extend_unit("custos-node", tpm_unit_settings));
  else if (!unit_extension("custos-node").empty()) // A failed run has granted access to the TPM.
    CUSTOS_CHECK(extend_unit("custos-node", ""));
  return request;
}

result<void> allow_tpm_for_node(const std::filesystem::path& data_dir,
                                const cluster::node_key_choice& choice) {
  const auto settings = unit_extension("custos-node");
  if (choice.source != cluster::node_key_source::tpm || !check_installed("node") ||
      (data_dir / "").lexically_normal() != node_data_folder / "" ||
      settings.contains(tpm_unit_settings))
    return {};
  CUSTOS_CHECK(write_drop_in("custos-node", settings + tpm_unit_settings));
  // The package may be in a container without systemd; see sd_booted(3).
  std::error_code unreadable;
  return std::filesystem::exists("/run/systemd/system", unreadable)
             ? runtime::systemctl({"daemon-reload"})
             : result<void>();
}

result<void> check_node_may_open_tpm(const std::filesystem::path& data_dir,
                                     const cluster::node_key_choice& choice) {
  std::error_code unreadable;
  if (choice.source != cluster::node_key_source::tpm ||
      (data_dir / "").lexically_normal() != node_data_folder / "" ||
      !std::filesystem::exists("/run/systemd/system", unreadable))
    return {};
  const auto folder = drop_in_of("custos-node").parent_path();
  for (const auto& entry : std::filesystem::directory_iterator(folder, unreadable)) {
    std::ifstream file(entry.path());
    for (std::string line; std::getline(file, line);)
      if (line.starts_with("DeviceAllow="))
        return {};
  }
  return field_error(errc::invalid_argument, "--node-key",
                     "the unit custos-node may not open the TPM, so the node would not start. "
                     "Nothing has changed. Run `systemctl edit custos-node`, and add "
                     "PrivateDevices=no, DeviceAllow=/dev/tpmrm0 rw and SupplementaryGroups=tss "
                     "under [Service]");
}

std::string unit_extension(const std::string& unit) {
  std::ifstream file(drop_in_of(unit));
  std::string settings;
  for (std::string line; std::getline(file, line);)
    if (!line.starts_with('#') && line != "[Service]")
      settings.append(line).append("\n");
  return settings;
}

result<void> extend_unit(const std::string& unit, const std::string& settings) {
  CUSTOS_CHECK(write_drop_in(unit, settings));
  return runtime::systemctl({"daemon-reload"});
}

result<void> keep_service_owner(const std::filesystem::path& folder) {
  struct stat found {};
  if (::geteuid() != 0 || ::stat(folder.c_str(), &found) != 0)
    return {};
  for (const char* const name : {"custos-node", "custos-coordinator"})
    if (const passwd* const user = ::getpwnam(name);
        user != nullptr && user->pw_uid == found.st_uid)
      return give_to_user(folder / ".", name);
  return {};
}

} // namespace custos::cli
