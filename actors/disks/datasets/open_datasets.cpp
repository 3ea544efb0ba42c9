// `custos-host open-datasets`, which custos-zfs.service runs before guests start.

#include "actors/disks/datasets/commands.hpp"
#include "actors/disks/datasets/dataset_tree.hpp"
#include "actors/disks/datasets/wrapping_key.hpp"
#include "adapters/process/exit_codes.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/zfs/datasets.hpp"

#include <set>
#include <thread>

namespace custos::datasets {

namespace {

/// The audit log has each refused request, so the pauses grow.
constexpr std::chrono::milliseconds first_dataset_pause{250}, longest_dataset_pause{15000};

/// Returns the listing, if it is that of the dataset that was bound and all of it is encrypted.
result<dataset_tree> verified_tree(const known_dataset& known) {
  CUSTOS_TRY(auto tree, zfs::list_tree(known.name));
  CUSTOS_CHECK(check_identity(tree.front(), known));
  CUSTOS_CHECK(check_descendants(tree));
  return tree;
}

result<void> open_dataset(const host::agent_address& agent, const known_dataset& known) {
  CUSTOS_TRY(auto tree, verified_tree(known));
  if (!is_unlocked(tree.front())) {
    CUSTOS_TRY(const auto keys, stored_keys(known.name));
    CUSTOS_TRY(const auto working, find_working_key(agent, known.name, keys, &known, true));
    if (!tree.front().is_key_loaded)
      CUSTOS_CHECK(zfs::load_key(known.name, working.passphrase));
    root::say(known.name + " is unlocked");
    CUSTOS_TRY(tree, verified_tree(known));
  }
  for (const auto& name : still_to_mount(tree)) {
    auto mounted = zfs::mount(name);
    if (!mounted && name == known.name)
      return mounted;
    if (!mounted) // A child from an unfinished `zfs receive` must not hold back all guests.
      root::say("warning: " + mounted.failure().message);
  }
  return {};
}

/// Tries each dataset once, and returns the failures.
std::vector<error> try_to_open_all(const host::agent_address& agent, const root::folders& in) {
  const auto all = load_datasets(in);
  if (!all)
    return {all.failure()};
  std::vector<error> failures;
  for (const auto& known : all->datasets)
    if (const auto opened = open_dataset(agent, known); !opened)
      failures.push_back(opened.failure());
  return failures;
}

} // namespace

int open_all(const host::agent_address& agent, const root::folders& in, bool waits,
             const root::error_printer& complain) {
  std::set<std::string> printed;
  for (auto pause = first_dataset_pause;; pause = std::min(pause * 2, longest_dataset_pause)) {
    const auto failures = try_to_open_all(agent, in);
    int code = runtime::exit_ok;
    std::set<std::string> current;
    for (const auto& failure : failures) {
      current.insert(failure.message);
      if (printed.insert(failure.message).second)
        code = complain(failure);
    }
    if (failures.empty() || !waits)
      return code;
    if (pause == first_dataset_pause)
      root::say("guests wait until each bound dataset is open. If one gets no key, approve this "
                "host, or enter the recovery key in `zfs load-key`. To start them without it, run "
                "`systemctl stop custos-zfs`");
    printed = std::move(current);
    std::this_thread::sleep_for(pause);
  }
}

result<void> require_all_open(const root::folders& in) {
  CUSTOS_TRY(const auto all, load_datasets(in));
  for (const auto& known : all.datasets) {
    CUSTOS_TRY(const auto tree, verified_tree(known));
    const auto& top = tree.front();
    if (top.is_key_loaded && !top.asks_for_key)
      return make_error(errc::forbidden, top.name +
                                             " takes its key from a file or a URL. Run "
                                             "`custos-host bind " +
                                             text::shell_operand(top.name) + "`");
    if (!top.is_key_loaded || (!top.mountpoint.empty() && !top.is_mounted))
      return make_error(errc::unavailable,
                        top.name + " is not open. Run `custos-host open-datasets`");
  }
  return {};
}

} // namespace custos::datasets
