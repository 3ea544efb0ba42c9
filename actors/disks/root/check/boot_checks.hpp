#pragma once
// The checks that `custos-host check-boot` is made of. None of them writes to a volume.
// Thread rule: one thread, blocking.

#include "actors/disks/root/bound_volume.hpp"
#include "actors/disks/root/check/boot_findings.hpp"
#include "actors/disks/root/check/next_initramfs.hpp"

#include <map>
#include <string>

namespace custos::root {

/// The outcome of a rewrap of each volume's ciphertext, by UUID.
using node_answers = std::map<std::string, result<void>>;

struct check_request {
  host::agent_address agent;
  folders in;
  std::string event_log;
  bootloader::boot_files places;
  std::string crypttab = "/etc/crypttab";
  /// If this is set, the host attests again, asks for its keys, and repeats its last announcement.
  bool thorough = false;
  /// A node is not asked again about these volumes.
  node_answers answers;
};

struct boot_check {
  boot_findings findings;
  /// It names the reason if the initramfs lacks the host's current name or trusted certificates.
  std::string outdated_trust;
};

/// Runs all checks and reports the result to the agent. Without bound volumes it returns no
/// findings, and the agent forgets the last result. Fails if the settings cannot be read.
result<boot_check> run_boot_checks(check_request request);

/// Runs the checks in a hurry. Prints the answer and the findings from `least` up on standard
/// error, unless the answer is a plain yes.
void check_in_passing(check_request request, check_result least);

/// Returns whether both have the same name and trust the same certificates.
bool has_same_trust(const boot_settings& settings, const std::string& host,
                    const host_services& services);

/// Checks that the initramfs contains Custos and the current settings.
void check_initramfs(const result<next_initramfs>& image, const folders& in,
                     const boot_settings& settings, const result<host_identity>& identity,
                     bool is_running_boot, boot_check& out);
/// Checks that the initramfs opens the bound volumes, and asks for no other passphrase.
void check_opened_volumes(const next_initramfs& image, const folders& in,
                          const boot_settings& settings, boot_findings& out);
/// Checks that the system itself asks for no passphrase once the initramfs has ended.
void check_later_volumes(const next_initramfs& image, const check_request& request,
                         const boot_settings& data, boot_findings& out);
/// Checks that / and /usr would pass the check that the initramfs makes of them.
void check_system_mounts(const next_initramfs& image, const boot_settings& settings,
                         boot_findings& out);
/// Checks that the initramfs has a network configuration that is known to work.
boot_finding check_boot_network(const next_initramfs& image, const folders& in,
                                bool is_running_boot);
/// Checks that systemd will not obey the firmware's credentials or the EFI variable SystemdOptions,
/// and warns if this machine has such inputs. No finding is worse than a warning.
void check_firmware_inputs(const next_initramfs& image, boot_findings& out);
/// Reports what becomes of a hibernated system, if the boot has a device to resume from. No finding
/// is worse than a warning.
void check_resume(const next_initramfs& image, const boot_settings& settings, boot_findings& out);
/// Checks that all bound volumes exist.
void check_missing_volumes(const result<next_initramfs>& image, const folders& in,
                           const boot_settings& settings, boot_findings& out);
/// Checks the header, key and recovery key of each bound volume that exists, and that a node
/// answers.
void check_bound_volumes(const check_request& request, const boot_settings& settings,
                         const result<host_identity>& identity, boot_findings& out);
/// Returns a finding unless the provider's rules give the key to this host exactly when it is
/// needed.
std::optional<boot_finding> check_key_rules(const check_request& request, const bound_volume& v,
                                            const std::string& host);
/// Checks that the slot of the recovery key is intact.
boot_finding check_recovery_key(const bound_volume& v);
/// Checks the data volumes that crypttab opens at boot.
void check_data_volumes(const check_request& request, const boot_settings& data,
                        boot_findings& out);
/// Checks that the nodes accept the host, and then its next boot. `log` is the running boot's.
void check_acceptance(const check_request& request, const std::string& host, byte_view log,
                      const result<predicted_boot>& next, boot_findings& out);

} // namespace custos::root
