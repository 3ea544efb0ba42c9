#include "adapters/bootloader/next_shim.hpp"

#include "adapters/bootloader/last_boot.hpp"
#include "adapters/bootloader/machine_files.hpp"
#include "adapters/bootloader/pe_image.hpp"
#include "adapters/eventlog/event_types.hpp"

#include <algorithm>

namespace custos::bootloader {

namespace {

constexpr std::uint32_t secure_boot_pcr = 7;
constexpr std::string_view sbat_level_start = "sbat,1,";
constexpr const char* sbat_policy_variable = "SbatPolicy-605dab50-e046-4300-abb6-3dd810dd8b23";

/// Returns the date in a level's first line, such as 2024010900. A level without one is the oldest.
std::string_view date_of_sbat_level(std::string_view level) {
  if (!level.starts_with(sbat_level_start))
    return {};
  level.remove_prefix(sbat_level_start.size());
  return level.substr(0, level.find_first_not_of("0123456789"));
}

/// The section has a version and two offsets, each in four bytes, and then the two levels (shim's
/// SBAT.md). Its name is too long for the section table, so it is recognized by this form.
std::optional<std::array<std::string_view, 2>> sbat_dates_in(byte_view section) {
  constexpr std::size_t word = 4;
  if (section.size() < 3 * word)
    return std::nullopt;
  std::array<std::string_view, 2> out;
  for (std::size_t i = 0; i < out.size(); ++i) {
    std::size_t offset = 0;
    for (std::size_t b = word; b-- > 0;)
      offset = offset << 8U | section[word * (i + 1) + b];
    if (offset >= section.size() - word)
      return std::nullopt;
    out.at(i) = date_of_sbat_level(as_text(section.subspan(word + offset)));
    if (out.at(i).empty())
      return std::nullopt;
  }
  return out;
}

/// Firmware logs a certificate behind the GUID of its owner, and shim may leave that out.
bool has_authority(byte_view program, byte_view logged) {
  constexpr std::size_t owner_bytes = 16;
  return logged.size() > owner_bytes &&
         as_text(program).find(as_text(logged.subspan(owner_bytes))) != std::string_view::npos;
}

} // namespace

result<shim_effect> effect_of_shim(byte_view program, const eventlog::parsed_log& log,
                                   bool has_sbat_policy, bool is_first) {
  CUSTOS_TRY(const auto sections, read_pe_sections(program));
  std::optional<std::array<std::string_view, 2>> dates;
  for (const auto& one : sections)
    if (!dates)
      dates = sbat_dates_in(one.content);
  if (!dates && !is_first)
    return shim_effect::none;
  auto out = shim_effect::none;
  for (const auto& e : log.events) {
    if (e.pcr != secure_boot_pcr || e.type != eventlog::event_type::efi_variable_authority)
      continue;
    const auto variable = eventlog::parse_uefi_variable(e.data, eventlog::surplus_bytes_max);
    if (!variable || variable->name == "MokListTrusted")
      continue;
    if (variable->name != "SbatLevel") {
      if (dates && !has_authority(program, variable->data))
        out = shim_effect::other_signer;
      continue;
    }
    if (!dates)
      return shim_effect::no_level;
    const auto logged = date_of_sbat_level(as_text(variable->data));
    if (dates->front() > logged)
      return shim_effect::newer_level;
    if (has_sbat_policy && dates->back() > logged)
      return shim_effect::optional_level;
  }
  return out;
}

result<shim_effect> effect_of_new_shim(const predicted_boot& next, const eventlog::parsed_log& log,
                                       const boot_files& files) {
  std::error_code unreadable;
  const bool has_policy =
      std::filesystem::exists(files.variables / sbat_policy_variable, unreadable);
  std::size_t programs = 0;
  for (const auto& one : next.events) {
    if (one.pcr != programs_pcr || one.type != eventlog::event_type::efi_boot_services_application)
      continue;
    ++programs;
    const auto is_same = [&](const eventlog::event& e) {
      return e.pcr == programs_pcr && std::ranges::equal(log.digest(e, predicted_bank), one.digest);
    };
    if (std::ranges::any_of(log.events, is_same))
      continue;
    const auto file = files.esp / std::filesystem::path(one.text).relative_path();
    if (!std::filesystem::is_regular_file(file, unreadable))
      continue; // It is a kernel in /boot.
    CUSTOS_TRY(const auto program, read_whole(file, program_bytes_max));
    CUSTOS_TRY(const auto effect, effect_of_shim(program, log, has_policy, programs == 1));
    if (effect != shim_effect::none)
      return effect;
  }
  return shim_effect::none;
}

} // namespace custos::bootloader
