#include "actors/disks/root/check/next_initramfs.hpp"

#include "adapters/bootloader/machine_files.hpp"
#include "adapters/bootloader/unified_kernel.hpp"
#include "adapters/text/text.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <sstream>

namespace custos::root {

namespace fs = std::filesystem;

namespace {

constexpr std::size_t initrd_bytes_max = std::size_t{1} << 30U;

bool is_boot_configuration(std::string_view path) {
  constexpr auto patterns = std::to_array<std::string_view>(
      {"etc/custos/*", "etc/cmdline.d/*", "etc/crypttab", "cryptroot/crypttab", "conf/*",
       "*.network", "init", "scripts/init-bottom/custos",
       "usr/libexec/custos-initramfs/functions"});
  return std::ranges::any_of(patterns,
                             [path](auto one) { return text::matches_pattern(path, one); });
}

std::vector<std::string> all_words(std::string_view content) {
  std::vector<std::string> out;
  for (const auto& line : words_by_line(content))
    out.insert(out.end(), line.begin(), line.end());
  return out;
}

result<void> add_initrd(next_initramfs& to, const fs::path& file, byte_view image) {
  to.name = file.string();
  if (auto read = initramfs::read_initramfs(image, is_boot_configuration, to.files); !read)
    return bootloader::about(file, std::move(read).failure());
  return {};
}

result<void> add_initrd_file(next_initramfs& to, const fs::path& file) {
  CUSTOS_TRY(const auto image, bootloader::read_whole(file, initrd_bytes_max));
  return add_initrd(to, file, image);
}

result<next_initramfs> initramfs_in_unified_kernel(const fs::path& file) {
  CUSTOS_TRY(const auto content, bootloader::read_whole(file, bootloader::program_bytes_max));
  CUSTOS_TRY(const auto kernel, bootloader::unified_kernel::read(content));
  next_initramfs out;
  const auto arguments = as_text(kernel.section(".cmdline"));
  out.arguments = all_words(arguments.substr(0, arguments.find('\0')));
  CUSTOS_CHECK(add_initrd(out, file, kernel.section(".initrd")));
  return out;
}

result<next_initramfs> predicted_initramfs(const predicted_boot& next,
                                           const bootloader::boot_files& places) {
  constexpr std::string_view unified = "\\EFI\\Linux\\";
  constexpr std::string_view command_line = "kernel_cmdline: ";
  constexpr std::string_view initrd = "grub_cmd: initrd ";
  next_initramfs out;
  std::vector<std::string> names;
  for (const auto& e : next.events) {
    if (e.text.starts_with(unified))
      return initramfs_in_unified_kernel(places.esp / "EFI/Linux" / e.text.substr(unified.size()));
    if (e.text.starts_with(command_line))
      out.arguments = all_words(e.text.substr(command_line.size()));
    else if (e.text.starts_with(initrd))
      names = all_words(e.text.substr(initrd.size()));
  }
  if (names.empty())
    return make_error(errc::not_found, "the boot loader's default entry loads no initramfs");
  for (const auto& name : names)
    CUSTOS_CHECK(add_initrd_file(out, bootloader::path_in_boot(name, places.boot)));
  return out;
}

/// Returns the arguments of GRUB's first entry for the kernel, or else those of the running kernel.
std::vector<std::string> arguments_for(const fs::path& boot, const std::string& kernel) {
  if (const auto menu =
          bootloader::read_whole(boot / "grub/grub.cfg", bootloader::script_bytes_max))
    for (const auto& line : words_by_line(as_text(*menu)))
      if (line.size() > 1 && line[0].starts_with("linux") && line[1].ends_with("/" + kernel))
        return line;
  std::string running;
  std::ifstream file("/proc/cmdline");
  std::getline(file, running);
  return all_words(running);
}

result<next_initramfs> newest_initramfs(const fs::path& boot) {
  constexpr std::string_view prefix = "vmlinuz-";
  std::string newest;
  std::error_code failed;
  for (fs::directory_iterator at(boot, failed), end; !failed && at != end; at.increment(failed)) {
    const auto name = at->path().filename().string();
    const bool is_backup = name.ends_with(".old") || name.find(".dpkg-") != std::string::npos;
    if (name.starts_with(prefix) && !is_backup && ::strverscmp(name.c_str(), newest.c_str()) > 0)
      newest = name;
  }
  if (newest.empty())
    return make_error(errc::unsupported, boot.string() + " has no kernel named vmlinuz-VERSION");
  const auto version = newest.substr(prefix.size());
  for (const auto& name : {"initrd.img-" + version, "initramfs-" + version + ".img"}) {
    if (!fs::exists(boot / name, failed))
      continue;
    next_initramfs out;
    out.arguments = arguments_for(boot, newest);
    CUSTOS_CHECK(add_initrd_file(out, boot / name));
    return out;
  }
  return make_error(errc::unsupported,
                    boot.string() + " has no initramfs for the kernel " + version);
}

} // namespace

std::vector<std::vector<std::string>> words_by_line(std::string_view text) {
  std::vector<std::vector<std::string>> out;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    std::erase_if(line, [](char c) { return c == '"' || c == '\''; });
    std::istringstream rest(line);
    std::vector<std::string> words;
    for (std::string word; rest >> word && !word.starts_with('#');)
      words.push_back(word);
    if (!words.empty())
      out.push_back(std::move(words));
  }
  return out;
}

std::string next_initramfs::content(std::string_view pattern) const {
  std::string out;
  for (const auto& [path, one] : files)
    if (text::matches_pattern(path, pattern))
      out += one + "\n";
  return out;
}

std::vector<std::string> next_initramfs::values_of(std::string_view wanted) const {
  auto words =
      all_words(content(is_dracut() ? "etc/cmdline.d/*.conf" : "etc/custos/initramfs-network"));
  words.insert(words.end(), arguments.begin(), arguments.end());
  const auto prefix = std::string(wanted) + "=";
  std::vector<std::string> out;
  for (const auto& word : words)
    if (word == wanted)
      out.emplace_back("1");
    else if (word.starts_with(prefix))
      out.push_back(word.substr(prefix.size()));
  return out;
}

std::string next_initramfs::rebuild_advice() const {
  return is_dracut() ? "Run `dracut --force --regenerate-all`, and then `custos-host announce`"
                     : "Run `update-initramfs -u -k all`";
}

result<next_initramfs> read_next_initramfs(const result<predicted_boot>& next,
                                           const bootloader::boot_files& places) {
  return next && !next->events.empty() ? predicted_initramfs(*next, places)
                                       : newest_initramfs(places.boot);
}

} // namespace custos::root
