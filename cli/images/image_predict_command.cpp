// custos image predict: the next version of an image, from the files of an update instead of a
// boot.

#include "actors/attestation/boot/next_boot.hpp"
#include "actors/attestation/tools/image_predict.hpp"
#include "adapters/bootloader/boot_menu.hpp"
#include "adapters/files/files.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/image_export.hpp"
#include "cli/inputs.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "runtime/program/child_process.hpp"

#include <algorithm>
#include <array>
#include <cerrno>
#include <filesystem>
#include <unistd.h>

namespace custos::cli {

namespace {

namespace fs = std::filesystem;

struct predict_arguments {
  std::string event_log;
  std::string boot = "/boot";
  std::string esp = "/boot/efi";
  std::vector<std::string> packages;
  std::vector<std::string> signers;
  image_options image;
};

/// --boot with the kernels of packages in it, as if they were installed: links to all that is
/// there, and to what GRUB reads beside it.
class updated_boot {
public:
  result<void> link(const std::string& boot) {
    std::error_code failed;
    const auto temporary = fs::temp_directory_path(failed);
    if (failed || !root_.make(temporary / "custos-boot-"))
      return make_error(errc::storage_failure, "no temporary folder can be made: set TMPDIR");
    const auto from = fs::canonical(boot, failed);
    folder_ = root_.path() / "machine" / from.filename();
    if (!failed)
      fs::create_directories(folder_, failed);
    if (!failed)
      link_all(from.parent_path(), folder_.parent_path(), failed);
    if (!failed)
      link_all(from, folder_, failed);
    if (failed)
      return field_error(errc::not_found, "--boot", boot + ": " + failed.message());
    return {};
  }

  result<void> add(const std::string& package) {
    std::error_code failed;
    const auto unpacked = root_.path() / "package";
    CUSTOS_CHECK(unpack(fs::absolute(package, failed), unpacked));
    const auto before = kernels_.size();
    for (auto each = fs::directory_iterator(unpacked / "boot", failed);
         !failed && each != fs::end(each); each.increment(failed)) {
      const auto name = each->path().filename();
      if (!name.string().starts_with("vmlinuz-"))
        continue;
      fs::remove(folder_ / name, failed);
      fs::rename(each->path(), folder_ / name, failed);
      kernels_.push_back(name);
    }
    if (failed || kernels_.size() == before)
      return field_error(errc::malformed, package, "expected a package with /boot/vmlinuz-VERSION");
    fs::remove_all(unpacked, failed);
    return {};
  }

  /// A kernel that the menu does not start would be left out without a word.
  [[nodiscard]] result<void> check_started(const predicted_boot& next) const {
    for (const auto& kernel : kernels_)
      if (!starts(next, kernel))
        return field_error(errc::invalid_argument, "--package",
                           "the boot loader does not start " + kernel +
                               " next: expected a --boot folder whose menu does");
    return {};
  }

  [[nodiscard]] const fs::path& folder() const { return folder_; }

private:
  static bool starts(const predicted_boot& next, const std::string& kernel) {
    if (next.events.empty())
      return next.menu->entries.front().name.ends_with(kernel);
    return std::ranges::any_of(next.events, [&kernel](const predicted_event& e) {
      return e.pcr == attestation::files_pcr && e.text.ends_with(kernel);
    });
  }

  /// But for what is there already.
  static void link_all(const fs::path& from, const fs::path& to, std::error_code& failed) {
    for (auto each = fs::directory_iterator(from, failed); !failed && each != fs::end(each);
         each.increment(failed)) {
      const auto link = to / each->path().filename();
      if (fs::exists(fs::symlink_status(link)))
        continue;
      if (each->is_symlink()) // /boot/vmlinuz may lead to a kernel that is replaced here
        fs::copy_symlink(each->path(), link, failed);
      else
        fs::create_symlink(each->path(), link, failed);
      if (failed)
        return;
    }
  }

  static result<void> unpack(const std::string& package, const std::string& to) {
    const auto unpacked = runtime::run_program({"dpkg-deb", "-x", package, to});
    if (!unpacked)
      return field_error(errc::unavailable, "--package",
                         "dpkg-deb cannot be run: install dpkg. This option reads only .deb files; "
                         "with other packages, install the update and predict without --package");
    if (!*unpacked)
      return field_error(errc::malformed, package,
                         "dpkg-deb cannot unpack it. --package reads only .deb files; with other "
                         "packages, install the update and predict without --package");
    return {};
  }

  files::temporary_folder root_;
  fs::path folder_;
  std::vector<std::string> kernels_;
};

result<predicted_boot> next_boot_of(const predict_arguments& a, byte_view last_log) {
  if (a.packages.empty())
    return bootloader::describe_next_boots(last_log, {a.boot, a.esp});
  updated_boot updated;
  CUSTOS_CHECK(updated.link(a.boot));
  for (const auto& package : a.packages)
    CUSTOS_CHECK(updated.add(package));
  CUSTOS_TRY(auto next, bootloader::describe_next_boots(last_log, {updated.folder(), a.esp}));
  CUSTOS_CHECK(updated.check_started(next));
  return next;
}

/// A file that somebody changed must not get into an image because it lies beside an update.
/// Returns the check for the other entries of the menu.
result<attestation::program_check> check_signatures(const predict_arguments& a,
                                                    const predicted_boot& next,
                                                    const eventlog::parsed_log& last) {
  std::vector<bytes> signers;
  CUSTOS_TRY(const auto given, read_certificates(a.signers));
  for (const auto& one : given)
    signers.push_back(one.der());
  auto rule = attestation::rule_of_distribution(last, crypto::hash_alg::sha256);
  if (rule)
    signers.insert(signers.end(), rule->signers.begin(), rule->signers.end());
  if (signers.empty()) {
    warn("no signatures were checked, for the boot log names no signers: give them with --signer");
    return attestation::program_check(
        [](const bytes&, const std::string&) { return result<void>(); });
  }
  if (const auto checked = attestation::check_programs(next, last, signers, "the distribution");
      !checked)
    return field_error(errc::forbidden, "--signer",
                       checked.failure().message + ". Give the certificate of who did");
  return attestation::make_program_check(next, last, signers, "the distribution");
}

result<void> predict_image(session& s, const predict_arguments& a) {
  CUSTOS_CHECK(cluster::check_object_name(object_kind::base_image, a.image.name));
  golden_files last;
  if (!a.event_log.empty())
    last.event_logs.push_back(a.event_log);
  CUSTOS_TRY(const auto hosts, read_golden_hosts(last));
  const auto& host = hosts.front();
  CUSTOS_TRY(const auto image, make_image(s, a.image, hosts));
  CUSTOS_TRY(const auto boot, attestation::measured_boot::read(host.event_log, host.os_log, {}));
  CUSTOS_TRY(const auto next, next_boot_of(a, host.event_log));
  CUSTOS_TRY(const auto check_program, check_signatures(a, next, boot.log()));
  CUSTOS_TRY(auto predicted, attestation::image_of_next_boot(image, next, boot.log()));
  CUSTOS_TRY(predicted, attestation::with_rule_of_next_boot(predicted, next, check_program));
  if (image.rule && !predicted.rule)
    warn("the image has no boot rule, so it accepts only exactly the next boot: GRUB's menu cannot "
         "be read, or the next boot does not follow a rule");
  return write_image(s, a.image, predicted);
}

} // namespace

void add_image_predict(command_set& commands, CLI::App* group) {
  const auto [c, a] =
      commands.command(group, "predict",
                       "Create the next version of a base image from the files of an update, "
                       "without a boot. PCRs 4, 8 and 9, and 11 of a unified kernel image, are "
                       "predicted; the others are copied from the last boot",
                       predict_image);
  c->add_option("name", a.image.name, "Name of the image")->required();
  add_file(c, "--event-log", a.event_log,
           "Binary boot log of the last boot. Default: the log and PCR values of this machine");
  add_folder(c, "--boot", a.boot, "Folder with kernels and the boot loader's configuration")
      ->capture_default_str();
  add_folder(c, "--esp", a.esp, "Folder of the EFI system partition")->capture_default_str();
  add_file(c, "--package", a.packages,
           "Debian package of a kernel, which is used as if it were installed; repeatable. Its "
           "initrd has to be in --boot")
      ->allow_extra_args(false);
  add_file(
      c, "--signer", a.signers,
      "PEM file: accepted signers of boot loaders and kernels, in addition to the distribution")
      ->allow_extra_args(false);
  add_image_options(c, a.image);
}

} // namespace custos::cli
