// The checks of check-boot on bound datasets.

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/dataset_tree.hpp"
#include "actors/disks/datasets/wrapping_key.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"

#include <fstream>
#include <unistd.h>

namespace custos::datasets {

namespace {

using root::boot_finding;
using root::check_result;

/// Returns a finding unless something imports the pool at boot.
std::optional<boot_finding> check_pool_import(const std::string& pool) {
  const auto is_cached = zfs::is_in_default_cache(pool);
  std::error_code absent;
  // Proxmox VE imports the pools of its storages itself.
  if ((is_cached && *is_cached) || std::filesystem::exists("/etc/pve/storage.cfg", absent))
    return std::nullopt;
  for (const std::string unit :
       {"multi-user.target.wants/custos-zfs-import@", "zfs-import.target.wants/zfs-import@"})
    if (std::filesystem::is_symlink("/etc/systemd/system/" + unit + pool + ".service", absent))
      return std::nullopt;
  return boot_finding{"datasets", check_result::unknown,
                      "nothing is known to import the pool " + pool + " at boot",
                      "Run `zpool set cachefile=/etc/zfs/zpool.cache " + text::shell_operand(pool) +
                          "`, or enable custos-zfs-import@ for a pool on bound volumes"};
}

/// Returns a finding if zfs-mount-generator(8) will ask for the passphrase before the agent starts.
std::optional<boot_finding> check_mount_generator(const std::string& pool,
                                                  const std::string& name) {
  std::ifstream cache("/etc/zfs/zfs-list.cache/" + pool);
  // The last column is the property that the advice sets.
  for (std::string line; std::getline(cache, line);)
    if (line.starts_with(name + "\t") && !line.ends_with("\ton"))
      return boot_finding{
          "datasets", check_result::unknown,
          "ZFS's mount generator may ask for the passphrase of " + name + " at boot",
          "Run `zfs set org.openzfs.systemd:ignore=on " + text::shell_operand(name) + "`"};
  return std::nullopt;
}

result<working_key> try_dataset(const host::agent_address& agent, const known_dataset& known) {
  CUSTOS_TRY(const auto tree, zfs::list_tree(known.name));
  CUSTOS_CHECK(check_identity(tree.front(), known));
  CUSTOS_CHECK(check_descendants(tree));
  CUSTOS_TRY(const auto keys, stored_keys(known.name));
  return find_working_key(agent, known.name, keys, &known);
}

boot_finding check_dataset(const host::agent_address& agent, const known_dataset& known) {
  const auto name = "the dataset " + known.name;
  const auto working = try_dataset(agent, known);
  if (!working && ::geteuid() != 0)
    return {"datasets", check_result::unknown,
            name + " cannot be checked: " + working.failure().message, "Run this command as root"};
  if (!working) {
    const bool is_unknown = runtime::exit_code_of(working.failure()) == runtime::exit_unavailable &&
                            !root::is_host_refused(agent);
    return {"datasets", is_unknown ? check_result::unknown : check_result::failed,
            name + " does not open: " + working.failure().message,
            "Guests wait for it. If it is gone, run `custos-host unbind " +
                text::shell_operand(known.name) + "`"};
  }
  const auto pool = known.name.substr(0, known.name.find('/'));
  if (auto problem = check_pool_import(pool))
    return *std::move(problem);
  if (auto problem = check_mount_generator(pool, known.name))
    return *std::move(problem);
  if (!known.recipient.empty() && working->stored.sealed.empty())
    return {"recovery-key", check_result::unsafe, name + " no longer has its sealed recovery key",
            "Run `custos-host bind --replace " + text::shell_operand(known.name) + "`"};
  return {"datasets", check_result::ok, name + " opens"};
}

} // namespace

void check_all(const host::agent_address& agent, const root::folders& in,
               root::boot_findings& out) {
  const auto all = load_datasets(in);
  if (!all) {
    out.push_back(
        {"datasets", check_result::failed, all.failure().message, "Guests wait until then"});
    return;
  }
  for (const auto& known : all->datasets)
    out.push_back(check_dataset(agent, known));
}

} // namespace custos::datasets
