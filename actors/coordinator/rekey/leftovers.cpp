#include "actors/coordinator/rekey/leftovers.hpp"

#include <algorithm>

namespace custos::coordinator {

std::string rekey_problem_of(const std::optional<protocol::host_report>& report,
                             std::int64_t rekey) {
  if (!report)
    return "it does not answer. If that lasts, start it or upgrade its agent. If it is gone for "
           "good, use `custos host remove`";
  if (!report->rekey || report->rekey->number < rekey)
    return "it does not have the new CA yet. If that lasts, run `custos services remediate`";
  if (report->state != "attested")
    return "it has not attested with the new keys yet. If it is refused or quarantined, admit it "
           "or use `custos host remove`";
  if (report->rekey->old_files)
    return "it has not rewrapped all its files yet. `custos-host rewrap` there shows why. Move the "
           "files of revoked keys away";
  if (report->boot_check && report->boot_check->stale_initramfs)
    return "its initramfs must be rebuilt. `custos-host check-boot` there shows how";
  if (report->rekey->unchecked_volumes)
    return "it checks its volumes within an hour";
  if (report->rekey->old_data_volumes)
    return "a data volume has its old key. `custos-host refresh-volumes` there shows why";
  if (report->rekey->old_root_volumes)
    return "a root volume has its old key until the next boot. Reboot the host";
  return {};
}

std::string rekey_problem_of(const protocol::old_provider& provider,
                             const std::vector<keyprovider::node_uses>& uses) {
  if (!provider.uses_new_key)
    return "it still uses an old primary key. Run `custos cluster rekey` to continue";
  for (const auto& node : uses) {
    if (!node.problem.empty())
      return "the register of keys on " + node.node + " cannot be read: " + node.problem;
    for (const auto& key : provider.old_keys)
      if (const auto found = node.registered.find(key);
          found != node.registered.end() && found->second != 0)
        return "hosts have keys under an old primary key. See `custos key list --primary-key " +
               key +
               "`. Add their folders to `rewrap` in host.toml, or use `custos key forget` for keys "
               "that are revoked or no longer used";
  }
  if (std::ranges::any_of(uses, &keyprovider::node_uses::has_embedded_keys))
    return "Kubernetes or transit clients may have data under an old primary key. Rewrite that "
           "data, and run `custos provider retire " +
           provider.name + " --force --key " + provider.old_keys.front() + "`";
  return {};
}

} // namespace custos::coordinator
