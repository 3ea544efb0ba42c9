#include "actors/attestation/rule/rule_match.hpp"

#include "adapters/bootloader/grub_small_files.hpp"
#include "adapters/bootloader/kernel_stub.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/attestation/change_words.hpp"
#include "messages/protocol/attestation/command_line_change.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

using bootloader::loader_event;

constexpr std::size_t shown_label_bytes_max = 100;
constexpr std::size_t shown_digest_digits = 16;
/// The script on the EFI system partition and the environment block can be rebuilt.
constexpr std::size_t rebuilt_files_max = 2;

error rule_error(const loader_event& e, std::string message) {
  auto out = make_error(errc::forbidden, std::move(message));
  out.pcr = e.pcr;
  out.event = e.index;
  return out;
}

std::string quoted_label(std::string_view label) {
  return "'" + text::printable_ascii(label, shown_label_bytes_max) + "'";
}

std::string label_and_digest(const loader_event& e) {
  return quoted_label(e.text) + " (" + crypto::hex(e.digest).substr(0, shown_digest_digits) + ")";
}

bool has_digest(const loader_event& e, byte_view digest) {
  return std::ranges::equal(e.digest, digest);
}

class trace_judge {
public:
  trace_judge(const bootloader::grub_trace& trace, const rule_scope& scope)
      : trace_(trace), scope_(scope) {}

  result<bool> judge() && {
    CUSTOS_CHECK(check_commands());
    CUSTOS_CHECK(find_kernel());
    CUSTOS_TRY(const auto* const entry, find_entry());
    CUSTOS_CHECK(check_files(*entry));
    return needs_host_rule_;
  }

private:
  /// Returns whether the image's rule or the host's satisfies the predicate.
  bool is_allowed(const auto& by) {
    if (by(scope_.of_image))
      return true;
    const bool by_host = scope_.of_host != nullptr && by(*scope_.of_host);
    needs_host_rule_ = needs_host_rule_ || by_host;
    return by_host;
  }

  result<void> check_commands() {
    for (const auto& e : trace_.unusual_commands)
      if (!is_allowed([&e](const boot_rule& rule) {
            return std::ranges::find(rule.commands, e.text) != rule.commands.end();
          }))
        return rule_error(e, "GRUB ran a command that is not known to be harmless: " +
                                 quoted_label(e.text));
    return {};
  }

  /// The first known kernel counts. If a later one did, a system could boot with any initrd, append
  /// the right kernel and initrd, and pass the real ones off as configuration files.
  result<void> find_kernel() {
    for (; kernel_ < trace_.files.size(); ++kernel_) {
      for (const auto* const rule : {&scope_.of_image, scope_.of_host})
        if (rule != nullptr)
          for (const auto& entry : rule->entries)
            if (has_digest(trace_.files[kernel_], entry.kernel))
              candidates_.emplace_back(&entry, rule);
      if (!candidates_.empty())
        return {};
    }
    return rule_error(trace_.command_line,
                      "the kernel " + quoted_label(trace_.kernel_path) + " is not known");
  }

  /// Returns the entry that was booted. Otherwise it fails with the check that came furthest.
  result<const kernel_entry*> find_entry() {
    const kernel_entry* with_initrds = nullptr;
    bool has_arguments = false;
    for (const auto& [entry, rule] : candidates_) {
      if (!has_initrds(*entry))
        continue;
      with_initrds = entry;
      if (!same_arguments(entry->arguments, trace_.arguments))
        continue;
      has_arguments = true;
      if (!has_programs(*entry))
        continue;
      needs_host_rule_ = needs_host_rule_ || rule == scope_.of_host;
      return entry;
    }
    if (with_initrds == nullptr)
      return initrd_error();
    if (!has_arguments)
      return rule_error(trace_.command_line,
                        "the kernel has another " +
                            text::printable_ascii(phrase_of(
                                command_line_change(with_initrds->arguments, trace_.arguments))));
    auto out = make_error(errc::forbidden, "PCR 4 shows a boot loader or kernel that is not known");
    out.pcr = programs_pcr;
    return out;
  }

  [[nodiscard]] std::span<const loader_event> after_kernel() const {
    return std::span(trace_.files).subspan(kernel_ + 1);
  }

  /// After the kernel, PCR 9 may have only the initrds and what the kernel measures of its input.
  [[nodiscard]] bool has_initrds(const kernel_entry& entry) const {
    auto rest = after_kernel();
    if (entry.initrds.size() != trace_.initrds || rest.size() < trace_.initrds ||
        !std::ranges::equal(rest.first(trace_.initrds), entry.initrds, has_digest))
      return false;
    rest = rest.subspan(trace_.initrds);
    if (!rest.empty() && is_load_options(rest.front()))
      rest = rest.subspan(1);
    const auto& joined = entry.initrds.size() == 1 ? entry.initrds.front() : entry.joined_initrds;
    return rest.empty() || (rest.size() == 1 && has_digest(rest.front(), joined));
  }

  /// Some builds of GRUB pass the terminator of the command line, and some do not.
  [[nodiscard]] bool is_load_options(const loader_event& e) const {
    const auto options = bootloader::load_options_of(trace_.command_line.text);
    const bytes terminator(2, 0);
    return has_digest(e, crypto::digest(scope_.bank, {as_bytes(options)})) ||
           has_digest(e, crypto::digest(scope_.bank, {as_bytes(options), terminator}));
  }

  [[nodiscard]] error initrd_error() const {
    const auto& kernel = trace_.files[kernel_];
    const auto rest = after_kernel();
    const auto name = quoted_label(trace_.kernel_path);
    for (const auto& e : rest.first(std::min(rest.size(), trace_.initrds))) {
      const auto lists_it = [&e](const auto& candidate) {
        return std::ranges::any_of(candidate.first->initrds,
                                   [&e](const bytes& one) { return has_digest(e, one); });
      };
      if (std::ranges::none_of(candidates_, lists_it))
        return rule_error(e, "the initrd " + label_and_digest(e) + " is not known for the kernel " +
                                 name);
    }
    const auto expected = candidates_.front().first->initrds.size();
    if (rest.size() < expected || trace_.initrds < expected)
      return rule_error(kernel, "the kernel " + name + " was started without its initrd");
    return rule_error(rest.empty() ? kernel : rest.back(),
                      "PCR 9 shows other files after the kernel " + name + " than its initrds");
  }

  /// Shim measures the kernel each time that GRUB asks about it, which is once or twice.
  bool has_programs(const kernel_entry& entry) {
    auto loaders = std::span(trace_.programs);
    while (!loaders.empty() && has_digest(loaders.back(), entry.program))
      loaders = loaders.first(loaders.size() - 1);
    if (!entry.program.empty() && loaders.size() == trace_.programs.size())
      return false;
    return is_allowed([loaders](const boot_rule& rule) {
      return std::ranges::any_of(rule.loaders, [loaders](const auto& chain) {
        return std::ranges::equal(loaders, chain, has_digest);
      });
    });
  }

  /// Two unknown files could be a copy of the kernel with the same digest in PCR 4, and a foreign
  /// initrd. One is harmless: if it is such a copy, the initrd is a known file.
  result<void> check_files(const kernel_entry& entry) {
    const std::size_t tolerated =
        scope_.is_locked_down && !entry.program.empty() && trace_.unusual_commands.empty() ? 1 : 0;
    const auto before_kernel = std::span(trace_.files).first(kernel_);
    std::vector<byte_view> unknown;
    for (const auto& e : before_kernel) {
      const auto is_it = [&e](byte_view one) { return has_digest(e, one); };
      if (std::ranges::none_of(unknown, is_it) && !is_allowed([&is_it](const boot_rule& rule) {
            return std::ranges::any_of(rule.files, is_it);
          }))
        unknown.push_back(e.digest);
      if (unknown.size() > tolerated + rebuilt_files_max)
        break;
    }
    if (unknown.size() <= tolerated + rebuilt_files_max)
      bootloader::remove_rebuilt_files(unknown, tolerated, trace_, scope_.bank);
    if (unknown.size() <= tolerated)
      return {};
    std::string names;
    const loader_event* last = nullptr;
    for (const auto digest : unknown) {
      last = &*std::ranges::find_if(before_kernel,
                                    [digest](const auto& e) { return has_digest(e, digest); });
      names += (names.empty() ? "" : ", ") + quoted_label(last->text);
    }
    return rule_error(*last, std::string("GRUB read ") +
                                 (unknown.size() == 1 ? "a file that is" : "files that are") +
                                 " not known: " + names);
  }

  const bootloader::grub_trace& trace_;
  const rule_scope& scope_;
  std::size_t kernel_ = 0; ///< The position of the kernel among the files.
  std::vector<std::pair<const kernel_entry*, const boot_rule*>> candidates_;
  bool needs_host_rule_ = false;
};

} // namespace

result<bool> check_trace(const bootloader::grub_trace& trace, const rule_scope& scope) {
  return trace_judge(trace, scope).judge();
}

bool same_arguments(std::string_view a, std::string_view b) {
  return a == b || comparable_arguments(a) == comparable_arguments(b);
}

bool has_kernel_of(const boot_rule& rule, const eventlog::parsed_log& log, crypto::hash_alg bank) {
  return std::ranges::any_of(log.events, [&](const eventlog::event& e) {
    return eventlog::is_judged(e, files_pcr) &&
           std::ranges::any_of(rule.entries, [&](const kernel_entry& entry) {
             return std::ranges::equal(log.digest(e, bank), entry.kernel);
           });
  });
}

} // namespace custos::attestation
