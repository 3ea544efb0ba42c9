#include "adapters/bootloader/grub_runner.hpp"
#include "adapters/eventlog/event_types.hpp"

namespace custos::bootloader {

using eventlog::event_type::efi_boot_services_application;
using eventlog::event_type::ipl;

result<std::string> grub_runner::located(std::string_view path) const {
  auto out =
      path.starts_with('(') ? std::string(path) : "(" + get("root") + ")" + std::string(path);
  if (out.size() > grub_path_bytes_max)
    return make_error(errc::too_large, file_ + ", line " + std::to_string(line_) +
                                           ": a file name has " + std::to_string(out.size()) +
                                           " bytes, expected at most " +
                                           std::to_string(grub_path_bytes_max));
  return out;
}

result<grub_files::kind> grub_runner::look(std::string_view path) {
  CUSTOS_TRY(const auto name, located(path));
  CUSTOS_CHECK(spend(name.size()));
  return files_.look(name);
}

/// One space between words, however they were parted.
result<void> grub_runner::measure_command(const words& command) {
  auto text = command.front();
  for (const auto& word : arguments(command).subspan(1))
    text.append(" ").append(word);
  return measure_text("grub_cmd: ", text);
}

result<void> grub_runner::measure_text(std::string_view prefix, const std::string& text) {
  text_bytes_ += text.size();
  if (text_bytes_ > grub_text_bytes_max)
    return make_error(errc::too_large, file_ + ": commands of more than " +
                                           std::to_string(grub_text_bytes_max) + " bytes");
  const auto digest = crypto::sha256(as_bytes(text));
  events_.push_back({commands_pcr, ipl, to_bytes(byte_view(digest)), std::string(prefix) + text});
  return {};
}

result<void> grub_runner::measure_file(const std::string& path) {
  CUSTOS_TRY(const auto name, located(path));
  CUSTOS_CHECK(spend(name.size()));
  if (written_.contains(name))
    return unknown("reading " + path + " after GRUB has written it");
  CUSTOS_TRY(const auto digest, files_.digest(name));
  events_.push_back({files_pcr, ipl, to_bytes(byte_view(digest)), path});
  return {};
}

/// GRUB reads it; then shim measures it as a program, each time that it is asked about it.
result<void> grub_runner::measure_kernel(const std::string& path) {
  CUSTOS_CHECK(measure_file(path));
  if (facts_.kernel_events == 0)
    return {};
  CUSTOS_TRY(const auto name, located(path));
  CUSTOS_TRY(const auto digest, files_.program_digest(name));
  for (unsigned i = 0; i < facts_.kernel_events; ++i)
    events_.push_back(
        {programs_pcr, efi_boot_services_application, to_bytes(byte_view(digest)), path});
  return {};
}

} // namespace custos::bootloader
