#include "messages/protocol/attestation/boot_difference.hpp"

#include "messages/protocol/attestation/boot_facts.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/attestation/secure_boot_change.hpp"

#include <algorithm>
#include <set>

namespace custos::attestation {

namespace {

constexpr std::uint32_t pcr_count = 24;

/// Returns the change of a PCR in which no event explains more.
changed_part change_of_pcr(std::uint32_t pcr) {
  const auto by_number = [pcr](changed_part part) {
    part.pcrs = 1U << pcr;
    return part;
  };
  switch (pcr) {
  case 0:
    return routine_change(boot_part::firmware);
  case settings_pcr:
    return routine_change(boot_part::firmware_settings);
  case 2:
  case 3:
    return unusual_change(boot_part::option_roms);
  case boot_manager_pcr:
    return routine_change(boot_part::partition_table);
  case secure_boot_pcr:
    return unusual_change(boot_part::secure_boot);
  case commands_pcr:
    return by_number(routine_change(boot_part::loader_settings));
  case files_pcr:
    return routine_change(boot_part::loader_files);
  case outside_arguments_pcr:
    return by_number(unusual_change(boot_part::command_line));
  default:
    return by_number(routine_change(boot_part::others));
  }
}

/// Returns the change between two versions of a kernel, without a flavour such as "-amd64" that
/// both have.
changed_part kernel_version_change(boot_part part, std::string_view before,
                                   std::string_view after) {
  std::size_t same = 0;
  for (std::size_t i = 1; i < std::min(before.size(), after.size()); ++i) {
    const auto at = before.size() - i;
    if (before[at] != after[after.size() - i])
      break;
    if (before[at] == '-' && i > 1 && (before[at + 1] < '0' || before[at + 1] > '9'))
      same = i;
  }
  before.remove_suffix(same);
  after.remove_suffix(same);
  return routine_change(part, before, after);
}

std::string first_label(const item_list& items) {
  const auto found =
      std::ranges::find_if(items, [](const fact_item* item) { return !item->label.empty(); });
  return found == items.end() ? "" : (*found)->label;
}

std::set<std::string_view> labels_of(const item_list& items) {
  std::set<std::string_view> out;
  for (const auto* const item : items)
    out.insert(item->label);
  return out;
}

/// One of the two boots.
class compared_boot {
public:
  explicit compared_boot(const boot_facts& boot) : boot_(boot) {
    for (const auto& fact : boot.facts)
      for (const auto& item : fact->items)
        known_.emplace(item.pcr, item.digest);
  }

  [[nodiscard]] bool knows(const fact_item& item) const {
    return known_.contains({item.pcr, item.digest});
  }

  /// Returns the items of a kind in these PCRs.
  [[nodiscard]] item_list items(std::string_view kind, std::uint32_t pcrs) const {
    item_list out;
    if (const auto* const fact = fact_of(boot_, kind))
      for (const auto& item : fact->items)
        if (item.pcr < pcr_count && has(pcrs, item.pcr))
          out.push_back(&item);
    return out;
  }

  /// Returns those of them that the other boot should have too, and lacks.
  [[nodiscard]] item_list missing_in(const compared_boot& other, std::string_view kind,
                                     std::uint32_t pcrs) const {
    auto out = items(kind, pcrs);
    std::erase_if(out, [&](const fact_item* one) { return one->is_optional || other.knows(*one); });
    return out;
  }

  [[nodiscard]] std::string kernel_version() const {
    const auto* const kernel = fact_of(boot_, "kernel");
    return kernel == nullptr ? "" : kernel->label;
  }

  /// Returns the last command line in this PCR, or an empty item.
  [[nodiscard]] fact_item command_line(std::uint32_t pcr) const {
    const auto all = items("command-line", 1U << pcr);
    return all.empty() ? fact_item{} : *all.back();
  }

private:
  const boot_facts& boot_;
  std::set<std::pair<std::uint32_t, std::string_view>> known_;
};

class boot_comparison {
public:
  boot_comparison(const boot_facts& before, const boot_facts& after, const pcr_comparison& pcrs)
      : before_(before), after_(after), pcrs_(pcrs), differing_(pcrs.by_events | pcrs.by_value) {}

  boot_change compare() {
    if (differing_ == 0)
      return {};
    if (pcrs_.unlogged != 0)
      parts_.emplace_back(unusual_change(boot_part::unlogged)).pcrs = pcrs_.unlogged;
    const auto authorities = add_secure_boot();
    add_firmware();
    add_boot_loader();
    add_kernel();
    add_if_changed(routine_change(boot_part::initrd));
    add_command_line();
    add_stub_arguments();
    add_revealed_software();
    parts_.insert(parts_.end(), authorities.begin(), authorities.end());
    add_if_changed(unusual_change(boot_part::mok_list));
    add_if_changed(routine_change(boot_part::microcode));
    add_if_changed(unusual_change(boot_part::option_roms));
    add_if_changed(routine_change(boot_part::firmware_settings));
    add_if_changed(routine_change(boot_part::partition_table));
    add_loader_settings();
    add_rest();
    auto out = facts_of_parts(parts_);
    if ((pcrs_.revealed & loader_pcrs) != 0)
      out.unusual = "the boot before it had no log to compare with";
    out.unchanged = unchanged_parts();
    return out;
  }

private:
  struct changed_items {
    item_list gone;
    item_list come;
    [[nodiscard]] bool empty() const { return gone.empty() && come.empty(); }
  };

  changed_items changes_of(std::string_view kind, std::uint32_t pcrs) {
    changed_items out{before_.missing_in(after_, kind, pcrs),
                      after_.missing_in(before_, kind, pcrs)};
    for (const auto* const items : {&out.gone, &out.come})
      for (const auto* const item : *items)
        explained_ |= 1U << item->pcr;
    return out;
  }
  changed_items changes_of(std::string_view kind) { return changes_of(kind, pcrs_.by_events); }

  void add_if_changed(changed_part changed) {
    if (!changes_of(changed.part).empty())
      parts_.push_back(std::move(changed));
  }

  /// Adds the variables, and returns the authorities, which follow from what was started.
  std::vector<changed_part> add_secure_boot() {
    auto authorities = changes_of("authorities");
    changed_items variables;
    for (const auto* const kind : {"secure-boot", "signers", "revocations"}) {
      const auto changed = changes_of(kind);
      for (const auto* const item : changed.gone)
        (item->name == sbat_variable ? authorities : variables).gone.push_back(item);
      for (const auto* const item : changed.come)
        (item->name == sbat_variable ? authorities : variables).come.push_back(item);
    }
    const auto changes = variable_changes(variables.gone, variables.come);
    parts_.insert(parts_.end(), changes.begin(), changes.end());
    auto out = authority_changes(authorities.come);
    const auto is_unnamed = [](const fact_item* item) { return item->name.empty(); };
    if (std::ranges::any_of(variables.come, is_unnamed) ||
        std::ranges::any_of(authorities.come, is_unnamed) ||
        (changes.empty() && out.empty() && !(variables.empty() && authorities.empty())))
      parts_.push_back(unusual_change(boot_part::secure_boot));
    return out;
  }

  void add_firmware() {
    const auto changed = changes_of("firmware", differing_);
    if (changed.empty())
      return;
    const auto old = first_label(changed.gone);
    const auto now = first_label(changed.come);
    parts_.push_back(old.empty() || now.empty() || old == now
                         ? routine_change(boot_part::firmware)
                         : routine_change(boot_part::firmware, old, now));
  }

  void add_boot_loader() {
    const auto changed = changes_of("boot-loader");
    loader_differs_ = !changed.empty();
    if (!loader_differs_)
      return;
    auto& part = parts_.emplace_back(routine_change(boot_part::boot_loader));
    for (const auto* const name : {"shim", "GRUB", "systemd-boot"})
      if (labels_of(changed.gone).contains(name) || labels_of(changed.come).contains(name))
        part.added.emplace_back(name);
  }

  void add_kernel() {
    const bool differs = !changes_of("kernel").empty();
    const auto old = before_.kernel_version();
    const auto now = after_.kernel_version();
    const bool is_named = !old.empty() && !now.empty();
    if (!differs && (!is_named || old == now))
      return;
    kernel_differs_ = true;
    const bool is_unified = !after_.items("kernel", 1U << sections_pcr).empty();
    const auto part = is_unified ? boot_part::unified_kernel : boot_part::kernel;
    const auto programs = after_.items("kernel", pcrs_.by_events & 1U << programs_pcr);
    const auto is_known = [this](const fact_item* item) { return before_.knows(*item); };
    if (is_named && old != now)
      parts_.push_back(kernel_version_change(part, old, now));
    if (std::ranges::any_of(programs, is_known) && !std::ranges::all_of(programs, is_known)) {
      parts_.emplace_back(routine_change(boot_part::kernel)).how = changed_how::beside;
    } else if (!is_named || old == now) {
      auto& changed = parts_.emplace_back(routine_change(part));
      changed.name = now;
      if (!now.empty())
        changed.how = is_named ? changed_how::rebuilt : changed_how::named;
    }
  }

  /// The kernel's path is in its command line, so another path alone is only another kernel.
  void add_command_line() {
    const auto changed = changes_of("command-line");
    if (changed.empty())
      return;
    std::uint32_t started = 0;
    for (const auto* const item : changed.come)
      started += item->pcr == commands_pcr ? std::max(item->count, 1U) : 0;
    const auto pcr = has_commanded_line() ? commands_pcr : outside_arguments_pcr;
    const auto old = before_.command_line(pcr);
    const auto now = after_.command_line(pcr);
    // A new command line that is not the last one would otherwise hide behind that.
    if (started == 1 && pcr == commands_pcr && before_.knows(now))
      started = static_cast<std::uint32_t>(after_.items("command-line", 1U << pcr).size());
    if (started <= 1 && old.label == now.label && old.name != now.name) {
      path_differs_ = true;
      return;
    }
    command_line_differs_ = true;
    auto& part = parts_.emplace_back(started > 1 ? unusual_change(boot_part::command_line)
                                                 : command_line_change(old.label, now.label));
    if (started > 1) {
      part.how = changed_how::several;
      part.more = started;
    }
    // No text shows the new arguments, and no new kernel explains them.
    part.unusual = part.unusual || (old.label == now.label && !kernel_differs_);
  }

  [[nodiscard]] bool has_commanded_line() const {
    return !before_.items("command-line", 1U << commands_pcr).empty();
  }

  /// Adds the arguments in PCR 12, unless add_command_line() has compared those.
  void add_stub_arguments() {
    if (has(pcrs_.by_events, outside_arguments_pcr) && !has_commanded_line())
      return;
    for (const auto* const item :
         after_.missing_in(before_, "command-line", differing_ & 1U << outside_arguments_pcr))
      parts_.push_back(command_line_change("", item->label));
  }

  /// Names the kernel and the arguments if the first boot has no log that could show what is new.
  void add_revealed_software() {
    const auto add_named = [this](boot_part part, std::string name) {
      auto& changed = parts_.emplace_back(routine_change(part));
      if (!name.empty())
        changed.how = changed_how::named;
      changed.name = std::move(name);
    };
    if (!kernel_differs_ && !after_.items("kernel", pcrs_.revealed).empty())
      add_named(boot_part::kernel, after_.kernel_version());
    for (const auto* const line : after_.items("command-line", pcrs_.revealed & 1U << commands_pcr))
      add_named(boot_part::command_line, line->label);
  }

  /// Menus and their files follow from the kernels that are installed, and modules from the boot
  /// loader.
  void add_loader_settings() {
    const auto settings = changes_of("loader-settings");
    const bool is_menu = !changes_of("boot-menu").empty() || path_differs_;
    const bool has_files = !changes_of("loader-files").empty();
    const auto is_file = [](const fact_item* item) { return item->pcr != commands_pcr; };
    if (labels_of(settings.gone) != labels_of(settings.come) ||
        std::ranges::any_of(settings.come, is_file))
      parts_.push_back(routine_change(boot_part::loader_settings));
    else if (is_menu && !kernel_differs_ && !command_line_differs_)
      parts_.push_back(routine_change(boot_part::boot_menu));
    if (has_files && !loader_differs_)
      parts_.push_back(routine_change(boot_part::loader_files));
  }

  /// Adds the PCRs that no event explains, such as a value alone or another order.
  void add_rest() {
    std::uint32_t others = 0;
    const auto changed = changes_of("others");
    for (const auto* const items : {&changed.gone, &changed.come})
      for (const auto* const item : *items)
        others |= 1U << item->pcr;
    // A command whose text the log hides may have started a kernel with any arguments.
    if (std::ranges::count(changed.come, commands_pcr, &fact_item::pcr) != 0)
      parts_.push_back(unusual_change(boot_part::command_line));
    for (const auto pcr : pcrs_in(
             parts_.empty() ? differing_ : others | (differing_ & ~explained_ & ~pcrs_.unknown)))
      if (auto part = change_of_pcr(pcr); std::ranges::count(parts_, part) == 0)
        parts_.push_back(std::move(part));
  }

  [[nodiscard]] std::vector<std::string> unchanged_parts() const {
    std::vector<std::string> out;
    if (has(pcrs_.equal, 0))
      out.emplace_back(to_string(boot_part::firmware));
    if (has(pcrs_.equal, secure_boot_pcr))
      out.emplace_back(to_string(boot_part::secure_boot));
    if (has(pcrs_.equal, programs_pcr) ||
        (has(pcrs_.by_events & ~pcrs_.sets, programs_pcr) && !loader_differs_ &&
         !before_.items("boot-loader", 1U << programs_pcr).empty()))
      out.emplace_back(to_string(boot_part::boot_loader));
    return out;
  }

  compared_boot before_;
  compared_boot after_;
  pcr_comparison pcrs_;
  std::uint32_t differing_;
  std::uint32_t explained_ = 0; ///< The PCRs with an item that only one of the boots has.
  bool loader_differs_ = false;
  bool kernel_differs_ = false;
  bool path_differs_ = false;
  bool command_line_differs_ = false;
  std::vector<changed_part> parts_;
};

/// Returns whether `one` adds and removes at least the arguments that `other` does.
bool covers_arguments(const changed_part& one, const changed_part& other) {
  const auto has_all = [](std::string_view all, std::string_view wanted) {
    const auto words = kernel_arguments_in(all);
    return std::ranges::all_of(kernel_arguments_in(wanted), [&words](std::string_view word) {
      return std::ranges::count(words, word) != 0;
    });
  };
  return is_change_of(other, boot_part::command_line) && one.part == other.part &&
         other.how.empty() && other.name.empty() && other.more == 0 && other.pcrs == 0 &&
         !(other.before.empty() && other.after.empty()) && has_all(one.after, other.after) &&
         has_all(one.before, other.before);
}

/// Returns whether `shown` leaves nothing of `other` to be added. Arguments and signers are
/// granted one by one, and every other part as a whole.
bool covers(const std::vector<changed_part>& shown, const changed_part& other) {
  const bool is_list =
      is_change_of(other, boot_part::command_line) || is_change_of(other, boot_part::secure_boot);
  return std::ranges::any_of(shown, [&](const changed_part& one) {
    return one == other || covers_arguments(one, other) ||
           (!is_list && one.part == other.part && one.pcrs == other.pcrs);
  });
}

} // namespace

boot_change difference(const boot_facts& before, const boot_facts& after,
                       const pcr_comparison& pcrs) {
  return boot_comparison(before, after, pcrs).compare();
}

pcr_comparison compare_pcrs(const boot_facts& before, const boot_facts& after) {
  pcr_comparison out;
  for (const auto pcr : pcrs_in(after.logged | after.unlogged)) {
    if (register_of(before, pcr) == register_of(after, pcr))
      out.equal |= 1U << pcr;
    else if (has(before.logged & after.logged, pcr))
      out.by_events |= 1U << pcr;
    else
      out.by_value |= 1U << pcr;
  }
  out.unlogged = out.by_value & before.logged;
  out.revealed = out.by_value & before.unlogged & after.logged;
  return out;
}

boot_change difference(const boot_facts& before, const boot_facts& after) {
  return difference(before, after, compare_pcrs(before, after));
}

boot_change change_since(const past_boot& last, const waiting_change& waiting) {
  auto out = last.boot ? difference(*last.boot, waiting.boot) : boot_change();
  if (out.parts.empty()) {
    out = waiting.also;
  } else {
    auto parts = out.parts;
    for (const auto& other : waiting.also.parts)
      if (is_change_of(other, boot_part::unlogged) &&
          is_change_of(parts.front(), boot_part::unlogged)) {
        parts.front().pcrs |= other.pcrs;
      } else if (is_change_of(other, boot_part::unlogged)) {
        parts.insert(parts.begin(), other);
      } else if (!covers(out.parts, other)) {
        parts.push_back(other);
        std::erase(out.unchanged, other.part);
      }
    auto both = facts_of_parts(parts);
    out.parts = std::move(both.parts);
    out.omitted += both.omitted + waiting.also.omitted;
    if (out.unusual.empty())
      out.unusual = std::move(both.unusual);
    out.compared_with = last.last_seen;
  }
  out.from_image.clear();
  out.to_image.clear();
  if (!last.image.empty() && !waiting.image.empty() && last.image != waiting.image) {
    out.from_image = last.image;
    out.to_image = waiting.image;
    out.unusual = "it moves to another image";
  }
  return out;
}

} // namespace custos::attestation
