#include "actors/attestation/explain/boot_change.hpp"

#include "actors/attestation/boot/pcrs.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/explain/command_line_change.hpp"
#include "actors/attestation/explain/secure_boot_change.hpp"
#include "adapters/eventlog/event_types.hpp"

#include <algorithm>
#include <array>
#include <set>
#include <utility>

namespace custos::attestation {

namespace {

namespace et = eventlog::event_type;

/// GRUB measures whole menus as one text.
constexpr std::size_t text_chars_max = 4200;

/// What a PCR is of, where no event tells more.
change_phrase pcr_phrase(std::uint32_t pcr) {
  switch (pcr) {
  case 0:
    return {routine_change(boot_part::firmware), "firmware"};
  case 1:
    return {routine_change(boot_part::firmware_settings), "firmware settings"};
  case 2:
  case 3:
    return {unusual_change(boot_part::option_roms), "option ROMs"};
  case programs_pcr:
    return {routine_change(boot_part::others), "boot loader or kernel"};
  case 5:
    return {routine_change(boot_part::partition_table), "partition table"};
  case secure_boot_pcr:
    return {unusual_change(boot_part::secure_boot), "Secure Boot"};
  case commands_pcr:
    return {routine_change(boot_part::loader_settings), "boot loader's commands"};
  case files_pcr:
    return {routine_change(boot_part::loader_files), "files of the boot loader"};
  case outside_arguments_pcr:
    return {unusual_change(boot_part::command_line), "PCR " + std::to_string(pcr)};
  default:
    return {routine_change(boot_part::others), "PCR " + std::to_string(pcr)};
  }
}

void replace_unprintable(std::string& text) {
  std::ranges::replace_if(
      text, [](char c) { return c < 0x20 || c > 0x7E; }, '?');
}

/// As eventlog::describe() ends what it cuts.
std::string cut(std::string_view text) {
  return text.size() <= text_chars_max ? std::string(text)
                                       : std::string(text.substr(0, text_chars_max)) + "...";
}

using event_list = std::vector<const boot_event*>;

/// One of the boots, by parts.
class boot_side {
public:
  explicit boot_side(std::span<const boot_event> events)
      : events_(events), parts_(parts_of(events)) {
    for (const auto& e : events_) {
      if (e.pcr >= eventlog::pcrs_max || et::is_of_os(e.type))
        continue;
      known_.emplace(e.pcr, as_text(e.digest));
      order_.at(e.pcr).emplace_back(e.type, as_text(e.digest));
      summaries_ |= e.is_summary ? 1U << e.pcr : 0;
      sets_ |= e.is_optional ? 1U << e.pcr : 0;
    }
  }

  [[nodiscard]] bool judges(std::uint32_t pcr) const { return !order_.at(pcr).empty(); }
  /// PCRs of which this boot tells what they may have, not what they have.
  [[nodiscard]] bool is_set(std::uint32_t pcr) const { return has(sets_, pcr); }
  [[nodiscard]] bool same_in(std::uint32_t pcr, const boot_side& other) const {
    const auto is_subset = [pcr](const boot_side& a, const boot_side& b) {
      return std::ranges::all_of(a.order_.at(pcr), [&](const auto& e) {
        return b.known_.contains({pcr, e.second});
      });
    };
    if (has(summaries_, pcr))
      return is_subset(*this, other) && is_subset(other, *this);
    return order_.at(pcr) == other.order_.at(pcr);
  }
  [[nodiscard]] bool knows(const boot_event& e) const {
    return known_.contains({e.pcr, as_text(e.digest)});
  }
  /// Events of a part, in these PCRs, that the other boot lacks.
  [[nodiscard]] event_list missing_in(const boot_side& other, boot_part part,
                                      std::uint32_t pcrs) const {
    event_list out;
    for (std::size_t i = 0; i < events_.size(); ++i) {
      const auto& e = events_[i];
      if (parts_[i] == part && e.pcr < eventlog::pcrs_max && has(pcrs, e.pcr) && !e.is_optional &&
          !et::is_of_os(e.type) && !other.knows(e))
        out.push_back(&e);
    }
    return out;
  }
  /// Of the last event of a part in this PCR; empty: there is none.
  [[nodiscard]] std::string_view text_of(boot_part part, std::uint32_t pcr) const {
    for (auto i = events_.size(); i-- > 0;)
      if (parts_[i] == part && events_[i].pcr == pcr)
        return events_[i].text;
    return {};
  }
  /// Command lines are measured, and names of files are not: those count only without the first.
  [[nodiscard]] std::string kernel_version() const {
    auto out = version_in(kernel_call_in(text_of(boot_part::command_line, commands_pcr)).path);
    for (const auto pcr : {programs_pcr, files_pcr})
      if (out.empty())
        out = version_in(text_of(boot_part::kernel, pcr));
    return out;
  }
  /// Everything that ran until the last boot loader did, whatever the host calls it.
  [[nodiscard]] event_list boot_loaders() const {
    event_list out;
    std::size_t end = 0;
    for (std::size_t i = 0; i < events_.size(); ++i) {
      const bool is_loader = parts_[i] == boot_part::boot_loader;
      if (events_[i].pcr != programs_pcr || (!is_loader && parts_[i] != boot_part::kernel))
        continue;
      out.push_back(&events_[i]);
      end = is_loader ? out.size() : end;
    }
    out.resize(end);
    return out;
  }
  [[nodiscard]] event_list kernels() const {
    event_list out;
    for (std::size_t i = 0; i < events_.size(); ++i)
      if (events_[i].pcr == programs_pcr && parts_[i] == boot_part::kernel)
        out.push_back(&events_[i]);
    return out;
  }

private:
  std::span<const boot_event> events_;
  std::vector<boot_part> parts_;
  std::set<std::pair<std::uint32_t, std::string_view>> known_;
  std::array<std::vector<std::pair<std::uint32_t, std::string_view>>, eventlog::pcrs_max> order_;
  std::uint32_t sets_ = 0;
  std::uint32_t summaries_ = 0;
};

/// Returns a phrase such as "firmware 1.07 -> 1.08".
change_phrase version_phrase(const std::string& name, changed_part fact) {
  auto text = name + " " + fact.before + " -> " + fact.after;
  return {std::move(fact), std::move(text)};
}

/// Returns the change between two versions of a kernel, without a flavour such as "-amd64" that
/// both have.
changed_part version_change(boot_part part, std::string_view before, std::string_view after) {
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

std::string firmware_version(const event_list& events) {
  for (const auto* const e : events)
    // Some firmware measures a number of 16 octets in place of a text.
    if (e->type == et::s_crtm_version && e->text.size() > 2 &&
        e->text.find("\\x") == std::string::npos)
      return plain_name(e->text);
  return {};
}

std::string loader_names(const event_list& events) {
  std::string out;
  for (const auto& [part, name] :
       {std::pair{"shim", "shim"}, std::pair{"grub", "GRUB"}, std::pair{"systemd", "systemd-boot"}})
    if (std::ranges::any_of(events, [part = std::string_view(part)](const boot_event* e) {
          return e->text.find(part) != std::string::npos;
        }))
      out.append(out.empty() ? " (" : ", ").append(name);
  return out.empty() ? out : out + ")";
}

std::set<std::string> texts_without_uuids(const event_list& events) {
  std::set<std::string> out;
  for (const auto* const e : events)
    out.insert(without_uuids(e->text));
  return out;
}

class boot_comparison {
public:
  boot_comparison(std::span<const boot_event> before, std::span<const boot_event> after,
                  std::uint32_t pcrs)
      : before_(before), after_(after) {
    for (const auto pcr : pcrs_in(pcrs)) {
      if (!before_.judges(pcr))
        pcrs_ |= 1U << pcr;
      else if (!before_.same_in(pcr, after_))
        by_events_ |= 1U << pcr;
    }
    pcrs_ |= by_events_;
  }

  described_change describe() {
    if (pcrs_ == 0)
      return {};
    add_secure_boot();
    add_firmware();
    add_boot_loader();
    add_kernel();
    add_part(boot_part::initrd, "a different initrd");
    add_command_line();
    add_stub_arguments();
    phrases_.insert(phrases_.end(), authorities_.begin(), authorities_.end());
    add_unusual_part(boot_part::mok_list, "MokList");
    add_part(boot_part::microcode, "microcode");
    add_unusual_part(boot_part::option_roms, "option ROMs");
    add_part(boot_part::firmware_settings, "firmware settings");
    add_part(boot_part::partition_table, "partition table");
    add_loader_settings();
    add_rest();
    auto out = listed();
    if (const auto equal = equal_parts(); !equal.empty())
      out.sentence.append("; ").append(equal);
    replace_unprintable(out.sentence);
    return out;
  }

private:
  struct difference {
    event_list gone;
    event_list come;
    [[nodiscard]] bool empty() const { return gone.empty() && come.empty(); }
  };
  difference of(boot_part part) {
    difference out{before_.missing_in(after_, part, by_events_),
                   after_.missing_in(before_, part, by_events_)};
    for (const auto* const events : {&out.gone, &out.come})
      for (const auto* const e : *events)
        explained_ |= 1U << e->pcr;
    return out;
  }

  void add_routine(boot_part part, std::string text) {
    phrases_.push_back({routine_change(part), std::move(text)});
  }

  void add_unusual(boot_part part, std::string text) {
    phrases_.push_back({unusual_change(part), std::move(text)});
  }

  void add_part(boot_part part, std::string text) {
    if (!of(part).empty())
      add_routine(part, std::move(text));
  }

  void add_unusual_part(boot_part part, std::string text) {
    if (!of(part).empty())
      add_unusual(part, std::move(text));
  }

  void add_secure_boot() {
    const auto changed = of(boot_part::secure_boot);
    phrases_ = secure_boot_changes(changed.gone, changed.come);
    authorities_ = authority_changes(changed.come);
    if (!changed.empty() && phrases_.empty() && authorities_.empty())
      add_unusual(boot_part::secure_boot, "Secure Boot");
  }

  void add_firmware() {
    const auto changed = of(boot_part::firmware);
    if (changed.empty())
      return;
    const auto old = firmware_version(changed.gone);
    const auto now = firmware_version(changed.come);
    if (old.empty() || now.empty())
      add_routine(boot_part::firmware, "firmware");
    else
      phrases_.push_back(version_phrase("firmware", routine_change(boot_part::firmware, old, now)));
  }

  void add_boot_loader() {
    auto changed = of(boot_part::boot_loader).gone;
    if (has(by_events_, programs_pcr))
      for (const auto* const e : after_.boot_loaders())
        if (!before_.knows(*e))
          changed.push_back(e);
    loader_differs_ = !changed.empty();
    if (loader_differs_)
      add_routine(boot_part::boot_loader, "boot loader" + loader_names(changed));
  }

  void add_kernel() {
    const bool differs = !of(boot_part::kernel).empty();
    const auto old = before_.kernel_version();
    const auto now = after_.kernel_version();
    const bool is_named = !old.empty() && !now.empty();
    if (!differs && (!is_named || old == now))
      return;
    kernel_differs_ = true;
    const bool is_unified = !after_.text_of(boot_part::kernel, sections_pcr).empty();
    const auto part = is_unified ? boot_part::unified_kernel : boot_part::kernel;
    const std::string name = is_unified ? "unified kernel image" : "kernel";
    const auto programs = after_.kernels();
    const auto is_known = [this](const boot_event* e) { return before_.knows(*e); };
    if (is_named && old != now)
      phrases_.push_back(version_phrase(name, version_change(part, old, now)));
    else if (has(by_events_, programs_pcr) && std::ranges::any_of(programs, is_known) &&
             !std::ranges::all_of(programs, is_known))
      add_routine(boot_part::kernel, "another program beside the kernel");
    else if (is_named)
      add_routine(part, name + " " + now + " rebuilt");
    else
      add_routine(part, now.empty() ? name : name + " now " + now);
  }

  /// The kernel's path is in its command line: another path alone is another kernel.
  void add_command_line() {
    const auto changed = of(boot_part::command_line);
    if (changed.empty())
      return;
    const auto started = std::ranges::count_if(
        changed.come, [](const boot_event* e) { return e->pcr == commands_pcr; });
    if (started > 1) {
      command_line_differs_ = true;
      add_unusual(boot_part::command_line, std::to_string(started) + " command lines");
      return;
    }
    const auto pcr = before_.text_of(boot_part::command_line, commands_pcr).empty()
                         ? outside_arguments_pcr
                         : commands_pcr;
    const auto old = kernel_call_in(before_.text_of(boot_part::command_line, pcr));
    const auto now = kernel_call_in(after_.text_of(boot_part::command_line, pcr));
    if (old.arguments == now.arguments && old.path != now.path)
      return;
    command_line_differs_ = true;
    phrases_.push_back(command_line_change(old.arguments, now.arguments));
  }

  /// Shows the arguments in PCR 12, unless add_command_line() has compared those.
  void add_stub_arguments() {
    if (before_.judges(outside_arguments_pcr) &&
        before_.text_of(boot_part::command_line, commands_pcr).empty())
      return;
    for (const auto* const e :
         after_.missing_in(before_, boot_part::command_line, pcrs_ & 1U << outside_arguments_pcr))
      phrases_.push_back(command_line_change("", e->text));
  }

  /// Menus and their files follow from the kernels that are installed, and modules from the boot
  /// loader.
  void add_loader_settings() {
    const auto settings = of(boot_part::loader_settings);
    const bool is_menu = !of(boot_part::boot_menu).empty();
    const bool has_files = !of(boot_part::loader_files).empty();
    const auto is_file = [](const boot_event* e) { return e->pcr != commands_pcr; };
    if (texts_without_uuids(settings.gone) != texts_without_uuids(settings.come) ||
        std::ranges::any_of(settings.come, is_file))
      add_routine(boot_part::loader_settings, "boot loader's settings");
    else if (is_menu && !kernel_differs_ && !command_line_differs_)
      add_routine(boot_part::boot_menu, "boot menu");
    if (has_files && !loader_differs_)
      add_routine(boot_part::loader_files, "files of the boot loader");
  }

  /// What no event explains: a value alone, another order.
  void add_rest() {
    std::uint32_t others = 0;
    const auto changed = of(boot_part::others);
    for (const auto* const events : {&changed.gone, &changed.come})
      for (const auto* const e : *events)
        others |= 1U << e->pcr;
    const auto rest = phrases_.empty() ? pcrs_ : others | (pcrs_ & ~explained_);
    for (const auto pcr : pcrs_in(rest))
      if (auto phrase = pcr_phrase(pcr);
          std::ranges::count(phrases_, phrase.text, &change_phrase::text) == 0)
        phrases_.push_back(std::move(phrase));
  }

  /// Returns the phrases that fit into the sentence, and their facts.
  [[nodiscard]] described_change listed() const {
    std::string out;
    std::vector<changed_part> parts;
    for (const auto& [fact, text] : phrases_) {
      if (!parts.empty() && out.size() + text.size() > change_chars_max)
        break;
      out.append(parts.empty() ? "" : ", ").append(text);
      parts.push_back(fact);
      replace_unprintable(parts.back().before);
      replace_unprintable(parts.back().after);
    }
    if (parts.size() < phrases_.size())
      out.append(" and ").append(std::to_string(phrases_.size() - parts.size())).append(" more");
    return {std::move(out), facts_of_parts(parts)};
  }

  [[nodiscard]] std::string equal_parts() const {
    std::vector<std::string_view> equal;
    const auto is_equal = [this](std::uint32_t pcr) {
      return before_.judges(pcr) && !has(pcrs_, pcr);
    };
    if (is_equal(0))
      equal.emplace_back("firmware");
    if (is_equal(secure_boot_pcr))
      equal.emplace_back("Secure Boot");
    if (is_equal(programs_pcr) ||
        (has(by_events_, programs_pcr) && !loader_differs_ && !before_.is_set(programs_pcr) &&
         !before_.boot_loaders().empty()))
      equal.emplace_back("boot loader");
    std::string out;
    for (std::size_t i = 0; i < equal.size(); ++i)
      out.append(i == 0 ? "" : i + 1 == equal.size() ? " and " : ", ").append(equal[i]);
    return out.append(equal.empty() ? "" : equal.size() == 1 ? " is equal" : " are equal");
  }

  boot_side before_;
  boot_side after_;
  std::uint32_t pcrs_ = 0;      ///< that differ
  std::uint32_t by_events_ = 0; ///< those of which both boots have events
  std::uint32_t explained_ = 0; ///< those with an event that only one of the boots has
  bool loader_differs_ = false;
  bool kernel_differs_ = false;
  bool command_line_differs_ = false;
  std::vector<change_phrase> phrases_;
  /// They follow from what was started, and stand behind it.
  std::vector<change_phrase> authorities_;
};

/// Commands are told only as far as the digest vouches for them: who boots something else may write
/// another log.
std::string text_of(const eventlog::parsed_log& log, const eventlog::event& e,
                    crypto::hash_alg bank) {
  if (e.pcr == outside_arguments_pcr &&
      e.type == et::ipl) { // The text is UTF-16, and a hint would be cut.
    std::string whole(as_text(e.data));
    std::erase(whole, '\0');
    return cut(whole);
  }
  if (e.pcr != commands_pcr)
    return eventlog::describe(e);
  const auto measured = eventlog::measured_data(log, e, bank);
  if (!measured || measured->empty())
    return {};
  auto text = as_text(e.data);
  if (text.ends_with('\0'))
    text.remove_suffix(1);
  return cut(text);
}

} // namespace

std::vector<boot_event> events_of(const base_image& image) {
  std::vector<boot_event> out;
  for (const auto& policy : image.pcrs)
    for (const auto& e : policy.events)
      out.push_back({policy.pcr, e.type, e.digest, e.hint, policy.form == pcr_form::set});
  return out;
}

std::vector<boot_event> events_of(const eventlog::parsed_log& log, crypto::hash_alg bank) {
  std::vector<boot_event> out;
  for (const auto& e : log.events) {
    if (!eventlog::is_judged(e, e.pcr))
      continue;
    out.push_back({e.pcr, e.type, to_bytes(log.digest(e, bank)), text_of(log, e, bank)});
    if (e.pcr == secure_boot_pcr)
      if (const auto measured = eventlog::measured_data(log, e, bank, {.shim_extra_byte = true}))
        out.back().variable = *measured;
  }
  return out;
}

std::vector<boot_event> events_of(const predicted_boot& boot) {
  std::vector<boot_event> out;
  for (const auto& e : boot.events)
    out.push_back({e.pcr, e.type, e.digest, cut(e.text)});
  return out;
}

described_change describe_change(std::span<const boot_event> before,
                                 std::span<const boot_event> after, std::uint32_t pcrs) {
  return boot_comparison(before, after, pcrs).describe();
}

std::string change_in_words(std::span<const boot_event> before, std::span<const boot_event> after,
                            std::uint32_t pcrs) {
  return describe_change(before, after, pcrs).sentence;
}

} // namespace custos::attestation
