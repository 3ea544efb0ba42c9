#include "adapters/bootloader/coverage.hpp"

#include "adapters/bootloader/grub_script.hpp"
#include "adapters/bootloader/unified_kernel.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/text/strings.hpp"

#include <algorithm>

namespace custos::bootloader {

namespace {
constexpr std::uint32_t outside_arguments_pcr = 12;
}

bool shows_software(std::uint32_t pcr) {
  return pcr == programs_pcr || pcr == commands_pcr || pcr == files_pcr || pcr == sections_pcr ||
         pcr == outside_arguments_pcr;
}

std::string boot_coverage::missing() const {
  std::vector<std::string> parts;
  if (!kernel)
    parts.emplace_back("the kernel");
  if (!arguments)
    parts.emplace_back(kernel ? "the kernel's arguments" : "its arguments");
  if (!initrd)
    parts.emplace_back("the initrd");
  if (parts.size() < 2)
    return text::joined(parts);
  return text::joined(std::span(parts).first(parts.size() - 1)) + " or " + parts.back();
}

boot_coverage coverage_of(std::span<const predicted_event> events) {
  namespace type = eventlog::event_type;
  const auto count = [events](std::uint32_t pcr, std::uint32_t kind, std::string_view part = "") {
    return std::ranges::count_if(events, [&](const predicted_event& e) {
      if (e.pcr != pcr || e.type != kind)
        return false;
      auto name = text::lower_case(e.text);
      std::ranges::replace(name, '\\', '/');
      return name.find(part) != std::string::npos;
    });
  };
  const auto programs = [&count](std::string_view part) {
    return count(programs_pcr, type::efi_boot_services_application, part);
  };
  // GRUB measures every file that it reads, and a unified kernel image contains all three parts.
  const bool has_files = count(files_pcr, type::ipl) != 0;
  const bool is_unified = count(sections_pcr, type::ipl) != 0 || programs("/efi/linux/") != 0;
  boot_coverage out;
  out.is_uefi = programs("") != 0;
  // A third program follows shim and its boot loader, which may start it without a name.
  out.kernel = has_files || is_unified || programs("linu") != 0 || programs("") >= 3;
  out.arguments = is_unified || count(commands_pcr, type::ipl) != 0 ||
                  count(outside_arguments_pcr, type::ipl) != 0 ||
                  count(files_pcr, type::event_tag, "loadoptions") != 0;
  out.initrd = has_files || is_unified || count(files_pcr, type::event_tag, "initrd") != 0;
  return out;
}

} // namespace custos::bootloader
