#include "runtime/host/software/software_commands.hpp"

#include "adapters/files/files.hpp"
#include "adapters/process/consent.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/protocol/host_report.hpp"
#include "runtime/host/software/upload_queue.hpp"
#include "runtime/program/child_process.hpp"

#include <iostream>
#include <unistd.h>

namespace custos::runtime {

namespace fs = std::filesystem;

namespace {

/// It sorts before 70debconf, which already runs scripts of the new packages. The hooks of the
/// initramfs and the timer take this file as the switch.
constexpr const char* apt_hook_name = "05custos-software";
constexpr const char* initramfs_policy = "/usr/libexec/custos-software/policy-1";
/// This file in apt's state exists from a change of the switch until the initramfs is rebuilt.
constexpr const char* rebuild_mark_name = "custos-rebuild";
constexpr std::chrono::hours repeated_search_interval{1};

bool is_there(const fs::path& file) {
  std::error_code unreadable;
  return fs::exists(file, unreadable);
}

result<void> write_apt_hook(const apt_folders& apt, const host::agent_address& agent) {
  std::error_code failed;
  const auto program = text::shell_word(fs::read_symlink("/proc/self/exe", failed).string());
  const auto command = "test ! -x " + program + " || " + program + " --socket " +
                       text::shell_word(agent.socket) + " software upload --from-apt || true";
  if (failed || command.find_first_of("\"\n") != command.npos)
    return make_error(errc::invalid_argument, "apt cannot run this command: " + command);
  const auto hook = "// `custos-host software on` has written this file, and `off` removes it.\n"
                    "DPkg::Pre-Install-Pkgs { \"" +
                    command + "\"; };\n";
  if (const auto current = files::read_octet_file(apt.settings / apt_hook_name, hook.size());
      current && *current == hook)
    return {};
  return files::write_file(apt.settings / apt_hook_name, as_bytes(hook), 0644);
}

result<void> rebuild_initramfs() {
  const bool has_dracut = is_there("/usr/bin/dracut") && !(is_there("/usr/sbin/mkinitramfs") &&
                                                           is_there("/usr/sbin/update-initramfs"));
  const auto command = has_dracut
                           ? std::vector<std::string>{"dracut", "--force", "--regenerate-all"}
                           : std::vector<std::string>{"update-initramfs", "-u", "-k", "all"};
  CUSTOS_TRY(const bool is_rebuilt, run_program(command));
  if (!is_rebuilt)
    return make_error(errc::io_failure,
                      command.front() +
                          " has failed. Mend what it reports, and repeat the command");
  if (has_dracut) // update-initramfs has a hook for this.
    CUSTOS_CHECK(run_program({"/etc/kernel/postinst.d/zzz-custos-host"}));
  return {};
}

result<void> mark_rebuild(const apt_folders& apt) {
  return files::write_file(apt.state / rebuild_mark_name, {}, 0644);
}

/// Rebuilds only after a change, because a new initramfs is a new boot that may need an approval.
result<void> rebuild_if_marked(const apt_folders& apt, const software_options& options) {
  const auto mark = apt.state / rebuild_mark_name;
  if (options.keeps_initramfs || !is_there(mark))
    return {};
  CUSTOS_CHECK(rebuild_initramfs());
  if (std::error_code failed; !fs::remove(mark, failed) && failed)
    return make_error(errc::storage_failure, mark.string() + ": " + failed.message());
  return {};
}

result<void> check_can_measure(const software_options& options) {
  if (is_there("/etc/ima/ima-policy"))
    return make_error(
        errc::already_exists,
        "this host has its own IMA policy in /etc/ima/ima-policy, and the kernel takes "
        "only one. Move that file away first");
  if (!options.keeps_initramfs && !is_there(initramfs_policy))
    return make_error(errc::not_found, std::string(initramfs_policy) +
                                           " is missing. Install the package custos-host");
  return {};
}

/// Prints the packages that the site lacks, and returns whether there are any.
bool report_left_out(const package_uploads& uploads) {
  for (const auto& [name, why] : uploads.left_out())
    std::cerr << "custos-host: " << text::printable(name + " will count as foreign: " + why)
              << "\n";
  return !uploads.left_out().empty();
}

/// Gets a new verdict, because the last one may have lacked these packages.
void attest_after(const package_uploads& uploads, const host::agent_address& agent) {
  if (uploads.uploaded() == 0)
    return;
  if (const auto status = host::ask_status(agent, true); !status)
    std::cerr << "custos-host: " << text::printable(status.failure().message) << "\n";
}

/// Does not fail, because an unreachable site must never stop apt.
void upload_for_apt(const apt_folders& apt, const host::agent_address& agent) {
  std::vector<fs::path> files;
  for (std::string line; std::getline(std::cin, line);)
    if (!line.empty())
      files.emplace_back(line);
  if (files.empty())
    return;
  package_uploads uploads(agent);
  const auto sent = uploads.upload_files(files, {apt.lists});
  if (sent) {
    report_left_out(uploads);
    return;
  }
  const auto kept = upload_queue(apt).add(files);
  std::cerr << "custos-host: the site has not got these packages: "
            << text::printable(sent.failure().message) << ". They count as foreign until it has. "
            << (kept ? "They are kept, and will be uploaded within minutes of its return."
                     : "They could not be kept (" + text::printable(kept.failure().message) +
                           "), so they will be downloaded again.")
            << "\n";
}

/// Returns the host's foreign files as a text, which is empty if it has none.
result<std::string> foreign_digests(const host::agent_address& agent) {
  CUSTOS_TRY(const auto status, host::ask_status(agent, false));
  const auto report = protocol::decode<protocol::host_report>(
      json::parsed_object(status.text()).value_or(boost::json::object()));
  if (!report.software || report.software->state != software_states::foreign)
    return std::string();
  auto out = std::to_string(report.software->more_files) + "\n";
  for (const auto& file : report.software->files)
    out += file.sha256 + "\n";
  return out;
}

/// Searches the installed packages if the host has foreign files, but only hourly for the same
/// ones.
result<void> search_if_foreign(const apt_folders& apt, const host::agent_address& agent,
                               package_uploads& uploads) {
  CUSTOS_TRY(const auto foreign, foreign_digests(agent));
  const auto stamp = apt.state / "custos-searched";
  const auto searched = files::read_octet_file(stamp, 1U << 16U);
  std::error_code missing;
  if (foreign.empty() ||
      (searched && *searched == foreign &&
       std::chrono::abs(fs::file_time_type::clock::now() - fs::last_write_time(stamp, missing)) <
           repeated_search_interval))
    return {};
  CUSTOS_CHECK(uploads.upload_installed(apt));
  return files::write_file(stamp, as_bytes(foreign), 0644);
}

} // namespace

result<int> upload_software(const host::agent_address& agent, const software_options& options) {
  CUSTOS_TRY(const auto apt, find_apt_folders());
  if (options.is_from_apt) {
    upload_for_apt(apt, agent);
    return exit_ok;
  }
  // A kept copy may be damaged or superseded, so only the search decides what the site lacks.
  package_uploads kept(agent);
  CUSTOS_CHECK(upload_queue(apt).upload(kept));
  attest_after(kept, agent);
  package_uploads uploads(agent);
  CUSTOS_CHECK(options.only_if_needed ? search_if_foreign(apt, agent, uploads)
                                      : uploads.upload_installed(apt));
  attest_after(uploads, agent);
  const bool lacks_some = report_left_out(uploads);
  if (options.only_if_needed)
    return exit_ok;
  std::cout << (lacks_some ? "The site lacks the packages that are named above.\n"
                           : "The site has all installed packages.\n");
  return lacks_some ? exit_failure : exit_ok;
}

result<int> start_measuring(const host::agent_address& agent, const software_options& options) {
  CUSTOS_TRY(const auto apt, find_apt_folders());
  CUSTOS_CHECK(check_can_measure(options));
  package_uploads uploads(agent);
  CUSTOS_CHECK(uploads.upload_installed(apt));
  if (!is_there(apt.settings / apt_hook_name))
    CUSTOS_CHECK(mark_rebuild(apt));
  CUSTOS_CHECK(write_apt_hook(apt, agent));
  report_left_out(uploads);
  if (!is_there(apt.state / rebuild_mark_name)) {
    std::cout << "Measuring is already on.\n";
    return exit_ok;
  }
  CUSTOS_CHECK(rebuild_if_marked(apt, options));
  std::cout << "apt now uploads new packages to the site. Measuring begins with the first boot of "
            << (options.keeps_initramfs ? "a rebuilt" : "the new")
            << " initramfs, and turns off kexec and kdump.\n";
  return exit_ok;
}

result<int> stop_measuring(const software_options& options) {
  CUSTOS_TRY(const auto apt, find_apt_folders());
  if (is_there(apt.settings / apt_hook_name)) {
    CUSTOS_CHECK(require_consent(options.yes,
                                 "after the next boot, providers that require software=packaged "
                                 "will refuse this host"));
    CUSTOS_CHECK(mark_rebuild(apt));
  } else if (!is_there(apt.state / rebuild_mark_name)) {
    std::cout << "Measuring is already off.\n";
    return exit_ok;
  }
  std::error_code failed;
  fs::remove(apt.settings / apt_hook_name, failed);
  if (failed)
    return make_error(errc::storage_failure,
                      (apt.settings / apt_hook_name).string() + ": " + failed.message());
  upload_queue(apt).clear();
  CUSTOS_CHECK(rebuild_if_marked(apt, options));
  std::cout << "apt no longer uploads packages. Measuring ends with the first boot of "
            << (options.keeps_initramfs ? "a rebuilt" : "the new")
            << " initramfs. Providers that require software=packaged will then refuse this host.\n";
  return exit_ok;
}

} // namespace custos::runtime
