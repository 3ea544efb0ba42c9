#include "actors/disks/datasets/dataset_tree.hpp"

#include "actors/disks/root/crypttab.hpp"
#include "adapters/text/shell_word.hpp"

#include <algorithm>
#include <set>
#include <sstream>

namespace custos::datasets {

result<void> check_encryption_root(const zfs::dataset& top) {
  if (top.encryption_root.empty())
    return make_error(errc::unsupported,
                      top.name + " is not encrypted, and ZFS cannot encrypt it in place. Move its "
                                 "data to a dataset from `zfs create -o encryption=on -o "
                                 "keyformat=passphrase`");
  if (top.encryption_root != top.name)
    return make_error(errc::unsupported, top.name + " inherits its key from " +
                                             top.encryption_root + ". Bind that dataset instead");
  return {};
}

result<void> check_descendants(const dataset_tree& tree) {
  const auto& top = tree.front().name;
  std::set<std::string> roots{top};
  for (const auto& one : tree)
    if (one.encryption_root == one.name && one.asks_for_key)
      roots.insert(one.name);
  for (const auto& one : tree)
    if (!roots.contains(one.encryption_root))
      return make_error(errc::forbidden,
                        top + " contains " + one.name +
                            (one.encryption_root.empty()
                                 ? ", which is not encrypted"
                                 : ", whose key comes from a file, a URL or another dataset") +
                            ". Move it elsewhere with `zfs rename`");
  return {};
}

result<void> check_identity(const zfs::dataset& top, const known_dataset& known) {
  const std::string change =
      top.encryption_root.empty()       ? "it is not encrypted"
      : top.encryption_root != top.name ? "it has the key of " + top.encryption_root
      : top.guid != known.guid          ? "its GUID is " + top.guid + " instead of " + known.guid
                                        : "";
  if (change.empty())
    return {};
  return make_error(errc::forbidden, top.name + " is not the dataset that was bound: " + change +
                                         ". If you have replaced it, run `custos-host unbind " +
                                         text::shell_operand(top.name) + "`");
}

std::vector<std::string> still_to_mount(const dataset_tree& tree) {
  std::vector<std::pair<std::string, std::string>> by_path;
  for (const auto& one : tree)
    if (!one.mountpoint.empty() && !one.is_mounted && one.encryption_root == tree.front().name)
      by_path.emplace_back(one.mountpoint, one.name);
  std::ranges::sort(by_path);
  std::vector<std::string> out;
  out.reserve(by_path.size());
  for (auto& [path, name] : by_path)
    out.push_back(std::move(name));
  return out;
}

result<void> check_not_needed_by_agent(const std::string& name, const std::string& mounts) {
  std::string escaped;
  for (const char c : name)
    escaped += c == ' ' ? "\\040" : std::string(1, c);
  std::istringstream lines(mounts);
  for (std::string source, path, type, rest;
       lines >> source >> path >> type && std::getline(lines, rest);)
    if (type == "zfs" && zfs::is_within(source, escaped) &&
        std::ranges::any_of(root::folders_of_agent,
                            [&path](const char* folder) { return zfs::is_within(folder, path); }))
      return make_error(errc::invalid_argument,
                        name + " holds " + path +
                            ", which the agent needs in order to start. Bind a dataset that has "
                            "only guests or other data");
  return {};
}

} // namespace custos::datasets
