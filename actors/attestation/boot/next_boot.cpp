#include "actors/attestation/boot/next_boot.hpp"

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/announcement_conditions.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/explain/boot_change.hpp"
#include "actors/attestation/explain/rule_change.hpp"
#include "actors/attestation/rule/rule_build.hpp"
#include "actors/attestation/rule/rule_match.hpp"
#include "adapters/crypto/authenticode.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/text/text.hpp"
#include "messages/boot_ids.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace custos::attestation {

namespace {

/// What boot loaders and kernels measure.
constexpr std::uint32_t announced_pcrs =
    1U << programs_pcr | 1U << commands_pcr | 1U << files_pcr | 1U << sections_pcr;
constexpr auto bank = crypto::hash_alg::sha256;

error needs_approval(std::string why) {
  return make_error(errc::forbidden, std::move(why));
}

/// "kernel_cmdline: /vmlinuz ro" -> "/vmlinuz ro": GRUB measures what stands behind the colon.
std::string_view measured_text(std::string_view text) {
  const auto colon = text.find(": ");
  return colon == std::string_view::npos ? text : text.substr(colon + 2);
}

/// A kernel is named by its path, which no command of GRUB begins with: in quotes where it has a
/// space, and by numbers where it is a list of blocks (GRUB manual, "Block list syntax").
bool is_command_line(std::string_view measured) {
  constexpr std::string_view beginnings = "/(\"\\+0123456789";
  return !measured.empty() && beginnings.find(measured.front()) != std::string_view::npos;
}

bool is_loader(std::string_view word) {
  return word.starts_with("linux") || word == "chainloader";
}

/// A command that starts something whose arguments would not be found: files of a network have
/// names that look like commands, and what the firmware starts has arguments that GRUB measures
/// with the command alone.
bool hides_arguments(std::string_view command) {
  std::vector<std::string_view> words;
  for (std::size_t at = 0; at <= command.size(); at += words.back().size() + 1)
    words.push_back(command.substr(at, command.find(' ', at) - at));
  const auto loader = std::ranges::find_if(words, is_loader);
  const auto given = words.end() - loader;
  // Behind "!" or "time" it is a command as well; further on, it is an argument.
  const auto is_prefix = [](std::string_view word) { return word == "!" || word == "time"; };
  if (given < 2 || (loader - words.begin() > 1 && !std::all_of(words.begin(), loader, is_prefix)))
    return false;
  return *loader == "chainloader" || !is_command_line(loader[1]);
}

std::string_view arguments_of(std::string_view command_line) {
  const auto space = command_line.find(' ');
  return space == std::string_view::npos ? std::string_view() : command_line.substr(space + 1);
}

std::vector<bytes> running_programs(const eventlog::parsed_log& log) {
  std::vector<bytes> out;
  for (const auto& e : log.events)
    if (eventlog::is_judged(e, programs_pcr))
      out.push_back(to_bytes(log.digest(e, bank)));
  return out;
}

std::set<std::string, std::less<>> present_arguments(const eventlog::parsed_log& log) {
  std::set<std::string, std::less<>> out;
  for (const auto& e : log.events) {
    if (!eventlog::is_judged(e, commands_pcr))
      continue;
    const auto data = eventlog::measured_data(log, e, bank);
    if (data && is_command_line(as_text(*data)))
      out.emplace(arguments_of(as_text(*data)));
  }
  return out;
}

class next_boot_judge {
public:
  next_boot_judge(const predicted_boot& next, const base_image& image, const measured_boot& present,
                  std::span<const pcr_value> quoted, const accepted_boot* running)
      : next_(next), image_(image), present_(present), quoted_(quoted), running_(running) {}

  result<accepted_boot> judged() {
    if (!image_.updates)
      return needs_approval("the image " + image_.name + " accepts no updates by itself");
    if (image_.bank != crypto::to_string(bank))
      return needs_approval("base image " + image_.name + " judges the bank " + image_.bank +
                            ", and boots are announced in sha256");
    if (next_.menu && image_.rule)
      if (const auto runs = rule_of_boot(present_.log(), bank);
          runs && !runs->entries.front().program.empty())
        return judged_menu(*runs);
    if (next_.events.empty() && next_.menu) {
      CUSTOS_CHECK(check_programs_are_measured(image_, present_));
      return needs_approval("the host's GRUB script cannot be predicted, and base image " +
                            image_.name + " has no boot rule for it; export the image again");
    }
    CUSTOS_CHECK(check_programs(next_, present_.log(), image_.updates->signers,
                                "base image " + image_.name));
    CUSTOS_CHECK(check_command_lines());
    CUSTOS_TRY(auto out, accepted());
    CUSTOS_CHECK(check_programs_are_measured(image_, present_));
    // New values of PCR 4 alone permit no arguments that the image would refuse.
    if (pcrs_of(out) != 1U << programs_pcr)
      CUSTOS_CHECK(bind_arguments(out));
    keep_approved_pcrs(out);
    out.id = id_of(out);
    return out;
  }

  result<proposed_boot> proposed() const {
    // The description compares with the running boot, so its log must be true.
    const auto is_verified = [this](const pcr_policy& p) {
      return !has(announced_pcrs, p.pcr) || p.form == pcr_form::ignored || replays(p.pcr);
    };
    if (image_.bank != crypto::to_string(bank) || !std::ranges::all_of(image_.pcrs, is_verified))
      return needs_approval("the running boot has no verified log in the bank sha256");
    const auto runs = rule_of_boot(present_.log(), bank);
    CUSTOS_TRY(auto out,
               next_.menu&& image_.rule&& runs ? proposed_entry(*runs) : proposed_values());
    out.boot.announced = true;
    keep_approved_pcrs(out.boot);
    out.boot.id = id_of(out.boot);
    return out;
  }

private:
  [[nodiscard]] bool replays(std::uint32_t pcr) const {
    const auto* const replayed = present_.replayed().find(bank);
    return replayed != nullptr && std::ranges::any_of(quoted_, [&](const pcr_value& v) {
             return v.bank == static_cast<std::uint16_t>(bank) && v.pcr == pcr &&
                    leads_to(replayed->value(pcr), v.value, bank);
           });
  }

  /// A person sees only the default entry, so the running one is the only other that is kept.
  result<proposed_boot> proposed_entry(const boot_rule& runs) const {
    const auto any_arguments = [](const std::string&) { return true; };
    const auto any_program = [](const bytes&, const std::string&) { return result<void>(); };
    CUSTOS_TRY(auto menu, accept_menu(next_, {runs, any_arguments, any_program}));
    auto& entries = menu.rule.entries;
    const auto& running = runs.entries.front();
    const bool can_go_back =
        std::ranges::count(entries, running.initrds, &kernel_entry::initrds) != 0;
    entries.resize(1);
    if (can_go_back)
      entries.push_back(running);
    accepted_boot out;
    out.image = image_.name;
    auto change = next_boot_change(image_.name, runs, menu.rule,
                                   replays(secure_boot_pcr) &&
                                       digests_show_verification(present_.log(), bank));
    out.rule = std::make_shared<const boot_rule>(std::move(menu.rule));
    out.change = std::move(change.sentence);
    return proposed_boot{std::move(out), std::move(change.facts)};
  }

  result<proposed_boot> proposed_values() const {
    for (const auto& e : next_.events)
      if (e.pcr == commands_pcr &&
          !crypto::equal(crypto::sha256(as_bytes(measured_text(e.text))), e.digest))
        return needs_approval("the text of a measurement of PCR 8 is not what was measured");
    CUSTOS_TRY(auto out, accepted());
    octet_writer all;
    all.part(as_bytes("next boot of " + image_.name), 4);
    for (const auto& one : out.pcrs)
      all.number(one.pcr, 1).octets(one.value);
    out.change = join_change(
        {out.change, crypto::hex(crypto::sha256(all.view())).substr(0, change_digest_digits)});
    auto facts =
        describe_change(events_of(present_.log(), bank), events_of(next_), pcrs_of(out)).facts;
    return proposed_boot{std::move(out), std::move(facts)};
  }

  result<accepted_boot> judged_menu(const boot_rule& runs) const {
    CUSTOS_CHECK(check_programs_are_measured(image_, present_));
    CUSTOS_TRY(const auto is_signed,
               make_program_check(next_, present_.log(), image_.updates->signers,
                                  "base image " + image_.name));
    const auto& known = image_.rule->entries;
    const auto check_program = [&](const bytes& digest, const std::string& name) {
      const bool is_known = std::ranges::find(known, digest, &kernel_entry::program) != known.end();
      return is_known ? result<void>() : is_signed(digest, name);
    };
    const auto allows_arguments = [&](const std::string& arguments) {
      const auto has_them = [&](const kernel_entry& e) {
        return same_arguments(e.arguments, arguments);
      };
      return has_them(runs.entries.front()) || std::ranges::any_of(known, has_them) ||
             matches_a_pattern(arguments);
    };
    CUSTOS_TRY(auto menu, accept_menu(next_, {runs, allows_arguments, check_program}));
    accepted_boot out;
    out.image = image_.name;
    out.change = menu_in_words(menu);
    out.rule = std::make_shared<const boot_rule>(std::move(menu.rule));
    CUSTOS_CHECK(bind_arguments(out));
    keep_approved_pcrs(out);
    out.id = id_of(out);
    return out;
  }

  /// Adds the running boot's approved values that the update does not change, such as those of the
  /// firmware and the partition table. The host still needs them after it reboots.
  void keep_approved_pcrs(accepted_boot& boot) const {
    if (running_ == nullptr)
      return;
    const auto replaced = loader_pcrs | pcrs_of(boot);
    std::ranges::copy_if(running_->pcrs, std::back_inserter(boot.pcrs), [&](const auto& p) {
      return !has(replaced, p.pcr) && judged_policy(image_, p.pcr) != nullptr;
    });
    std::ranges::sort(boot.pcrs, {}, &accepted_pcr::pcr);
    if (has(pcrs_of(boot) & ~replaced, settings_pcr)) // A withdrawal finds the approval by this.
      boot.settings = running_->settings;
  }

  [[nodiscard]] std::string menu_in_words(const accepted_menu& menu) const {
    constexpr std::size_t named_kernels_max = 2;
    auto out = next_.events.empty() ? "kernel " + plain_name(menu.rule.entries.front().name)
                                    : change_in_words(events_of(present_.log(), bank),
                                                      events_of(next_), loader_pcrs);
    out.append(out.empty() ? "" : "; ").append(std::to_string(menu.rule.entries.size()));
    out.append(menu.rule.entries.size() == 1 ? " menu entry" : " menu entries");
    const auto& refused = menu.refused_kernels;
    for (std::size_t i = 0; i < std::min(refused.size(), named_kernels_max); ++i)
      out.append(i == 0 ? ", but not " : " or ").append(refused[i]);
    return out;
  }

  [[nodiscard]] bool matches_a_pattern(std::string_view arguments) const {
    return std::ranges::any_of(image_.updates->command_lines, [&](const std::string& pattern) {
      return text::matches_pattern(arguments, pattern);
    });
  }

  result<void> check_command_lines() const {
    const auto present = present_arguments(present_.log());
    bool has_commands = false;
    bool has_command_line = false;
    for (const auto& e : next_.events) {
      if (e.pcr != commands_pcr)
        continue;
      has_commands = true;
      const auto text = measured_text(e.text);
      // Who could hide what it measures could hide another command line.
      if (!crypto::equal(crypto::sha256(as_bytes(text)), e.digest))
        return needs_approval("the text of a measurement of PCR 8 is not what was measured");
      // Early versions of systemd-boot measure the kernel's arguments here, in UTF-16.
      if (const auto nul = text.find('\0'); nul != std::string_view::npos && nul + 1 < text.size())
        return needs_approval("a measurement of PCR 8 is not a command of GRUB: " +
                              plain_name(text));
      if (hides_arguments(text))
        return needs_approval("a command starts a program in a way that is not judged: " +
                              std::string(text));
      if (!is_command_line(text))
        continue;
      const auto arguments = arguments_of(text);
      if (!matches_a_pattern(arguments) && !present.contains(arguments))
        return needs_approval("the kernel has another command line: " + std::string(arguments));
      if (const auto path = text.substr(0, text.find(' ')); !bootloader::is_plain_kernel_path(path))
        return needs_approval("the kernel's path " + plain_name(path) +
                              " may contain only letters, digits and /._+~(),-@");
      has_command_line = true;
    }
    if (has_commands && !has_command_line)
      return needs_approval("the announced commands of GRUB have no kernel command line");
    return {};
  }

  /// Adds the reset value of each PCR in which other arguments would show.
  result<void> bind_arguments(accepted_boot& boot) const {
    CUSTOS_TRY(const auto keep_empty, check_arguments_are_measured(next_, image_, present_));
    const bytes reset(crypto::digest_size(bank), 0);
    for (const auto pcr : pcrs_in(keep_empty)) {
      const auto is_empty = [&](const pcr_value& v) {
        return v.bank == static_cast<std::uint16_t>(bank) && v.pcr == pcr &&
               leads_to(reset, v.value, bank);
      };
      // Otherwise the host would learn only after the reboot that the boot is refused.
      if (!quoted_.empty() && std::ranges::none_of(quoted_, is_empty))
        return needs_approval("PCR " + std::to_string(pcr) +
                              " must be empty and among the `pcrs` that custos-host quotes, to "
                              "show that the kernel gets no other arguments");
      boot.pcrs.push_back({pcr, reset});
    }
    std::ranges::sort(boot.pcrs, {}, &accepted_pcr::pcr);
    return {};
  }

  /// The values that the events lead to, and behind them what the operating system measures; but
  /// for the word that ends them, which accepted_boot_of() knows.
  result<accepted_boot> accepted() const {
    std::map<std::uint32_t, bytes> values;
    const auto extend = [&values](std::uint32_t pcr, byte_view digest) {
      auto& value = values.try_emplace(pcr, bytes(crypto::digest_size(bank), 0)).first->second;
      value = to_bytes(byte_view(crypto::digest(bank, {value, digest})));
    };
    for (const auto& e : next_.events) {
      if (e.pcr >= eventlog::pcrs_max || (announced_pcrs >> e.pcr & 1U) == 0)
        return needs_approval("PCR " + std::to_string(e.pcr) +
                              " is the firmware's: a host cannot announce it");
      extend(e.pcr, e.digest);
    }
    const auto& log = present_.log();
    for (const auto& e : log.events)
      if (e.type == eventlog::event_type::systemd && values.contains(e.pcr))
        extend(e.pcr, log.digest(e, bank));
    accepted_boot out;
    out.image = image_.name;
    for (auto& [pcr, value] : values)
      if (judged_policy(image_, pcr) != nullptr)
        out.pcrs.push_back({pcr, std::move(value)});
    if (out.pcrs.empty())
      return needs_approval("base image " + image_.name + " judges nothing of what was announced");
    out.change = change_in_words(events_of(log, bank), events_of(next_), pcrs_of(out));
    return out;
  }

  const predicted_boot& next_;
  const base_image& image_;
  const measured_boot& present_;
  std::span<const pcr_value> quoted_;
  const accepted_boot* running_;
};

} // namespace

result<program_check> make_program_check(const predicted_boot& next,
                                         const eventlog::parsed_log& present,
                                         const std::vector<bytes>& signers,
                                         const std::string& trusted_by) {
  auto known = running_programs(present);
  std::vector<crypto::certificate> certificates;
  for (const auto& der : signers) {
    CUSTOS_TRY(auto one, crypto::certificate_from_der(der));
    certificates.push_back(std::move(one));
  }
  std::string refused;
  for (const auto& signature : next.signatures)
    if (const auto digest = crypto::verify_authenticode(signature, certificates))
      known.push_back(to_bytes(byte_view(*digest)));
    else
      refused = ": " + digest.failure().message;
  return program_check(
      [known, trusted_by, refused](const bytes& digest, const std::string& name) -> result<void> {
        if (std::ranges::find(known, digest) != known.end())
          return {};
        return needs_approval("nobody whom " + trusted_by + " trusts signed " +
                              (name.empty() ? "a program" : name) + refused);
      });
}

result<void> check_programs(const predicted_boot& next, const eventlog::parsed_log& present,
                            const std::vector<bytes>& signers, const std::string& trusted_by) {
  CUSTOS_TRY(const auto check, make_program_check(next, present, signers, trusted_by));
  for (const auto& e : next.events)
    if (e.pcr == programs_pcr)
      CUSTOS_CHECK(check(e.digest, e.text));
  return {};
}

result<accepted_boot> judge_next_boot(const predicted_boot& next, const base_image& image,
                                      const measured_boot& present,
                                      std::span<const pcr_value> quoted,
                                      const accepted_boot* running) {
  return next_boot_judge(next, image, present, quoted, running).judged();
}

result<proposed_boot> propose_next_boot(const predicted_boot& next, const base_image& image,
                                        const measured_boot& current,
                                        std::span<const pcr_value> quoted,
                                        const accepted_boot* running) {
  return next_boot_judge(next, image, current, quoted, running).proposed();
}

const waiting_boot* waiting_boot_of(const config_snapshot& config, const host_record& host) {
  const auto found = host.last.accepted ? config.boots.find(host.host) : config.boots.end();
  if (found == config.boots.end())
    return nullptr;
  const auto& next = found.shared()->waiting;
  return next && next->reset_count == host.reset_count &&
                 are_all_among(next->running, found->second.boots)
             ? &*next
             : nullptr;
}

host_boots with_next_boot(host_boots all, byte_view ek_spki_sha256, std::string_view running,
                          accepted_boot next) {
  const bool same_tpm = crypto::equal(all.ek_spki_sha256, ek_spki_sha256);
  std::erase_if(all.boots, [&](const accepted_boot& b) {
    return !same_tpm || ((b.by.empty() || b.announced) && !names_boot(running, b.id));
  });
  // The oldest may leave, and the host still has to attest with those that it runs.
  std::stable_partition(all.boots.begin(), all.boots.end(),
                        [running](const accepted_boot& b) { return !names_boot(running, b.id); });
  const auto known = std::ranges::find(all.boots, next.id, &accepted_boot::id);
  if (known != all.boots.end() && !known->by.empty()) // what a person approved stays so
    next.by = known->by;
  return with_boot(std::move(all), ek_spki_sha256, std::move(next));
}

} // namespace custos::attestation
