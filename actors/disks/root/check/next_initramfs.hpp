#pragma once
// Finds and reads the initramfs and the kernel's arguments of the next boot.

#include "adapters/bootloader/prediction.hpp"
#include "adapters/initramfs/initramfs.hpp"

#include <string>
#include <string_view>
#include <vector>

namespace custos::root {

struct next_initramfs {
  std::string name; ///< The file, for messages.
  /// Only configuration files have their content.
  initramfs::file_map files;
  std::vector<std::string> arguments; ///< The kernel's arguments.

  [[nodiscard]] bool has(std::string_view path) const { return files.contains(path); }
  [[nodiscard]] bool is_dracut() const {
    return has("usr/lib/dracut-lib.sh") || has("lib/dracut-lib.sh");
  }
  /// Returns true if the image lacks the network scripts that every current one has.
  [[nodiscard]] bool is_from_earlier_release() const {
    return !has(is_dracut() ? "usr/bin/custos-network" : "scripts/init-bottom/custos-network");
  }
  /// Returns the contents of the files whose paths match a text::matches_pattern(), line by line.
  [[nodiscard]] std::string content(std::string_view pattern) const;
  /// Returns the values of NAME=VALUE in the image's own arguments and then in the kernel's.
  [[nodiscard]] std::vector<std::string> values_of(std::string_view wanted) const;
  /// Returns the sentence that asks for a new initramfs.
  [[nodiscard]] std::string rebuild_advice() const;
};

inline constexpr const char* any_rebuild_advice =
    "Run `update-initramfs -u -k all`, or `dracut --force --regenerate-all`";

/// Splits a text into its lines and their words, without quotes, comments and empty lines.
std::vector<std::vector<std::string>> words_by_line(std::string_view text);

/// Reads the initramfs that the predicted boot loads. Without a prediction it takes that of the
/// newest kernel in /boot, as boot loaders do by default. Fails with errc::unsupported if it finds
/// no kernel or no file of a known name, and with errc::not_found if the boot has no initramfs.
result<next_initramfs> read_next_initramfs(const result<predicted_boot>& next,
                                           const bootloader::boot_files& places);

} // namespace custos::root
