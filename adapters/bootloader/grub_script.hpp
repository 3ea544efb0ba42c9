#pragma once
// What GRUB measures when it runs its scripts from the first to the start of a kernel (GNU GRUB
// manual, "Measured Boot"): commands and command lines in PCR 8, files in PCR 9, kernels in PCR 4.
// Nobody is at the menu. It knows what grub.cfg of Debian and Ubuntu needs; anything else is
// errc::unsupported, which names it with its line.

#include "adapters/crypto/crypto.hpp"
#include "messages/next_boot.hpp"

#include <map>
#include <string>
#include <vector>

namespace custos::bootloader {

inline constexpr std::uint32_t programs_pcr = 4;
inline constexpr std::uint32_t commands_pcr = 8;
inline constexpr std::uint32_t files_pcr = 9;

/// Commands until a kernel starts; Debian's and Ubuntu's scripts run one or two hundred.
inline constexpr unsigned grub_commands_max = 20'000;
/// Functions, files and menus in one another.
inline constexpr unsigned grub_depth_max = 32;
/// Everything that is measured as text: mostly the entries of menus, twice. A hundred kernels have
/// some hundred KiB.
inline constexpr std::size_t grub_text_bytes_max = std::size_t{8} << 20;
/// Scripts may run more than once, and variables may grow. All text that is read, parsed or
/// expanded counts against a budget: a fixed part, and a multiple of the size of each distinct
/// file.
inline constexpr std::size_t grub_work_base_bytes = std::size_t{4} << 20;
inline constexpr std::size_t grub_work_per_file_byte = 16;
/// The limit of a file's name, with its device.
inline constexpr std::size_t grub_path_bytes_max = 1024;

/// The machine's files by GRUB's names: "(hd0,gpt2)/boot/grub/grub.cfg".
class grub_files {
public:
  enum class kind : std::uint8_t { none, empty, file, folder };

  grub_files() = default;
  grub_files(const grub_files&) = delete;
  grub_files& operator=(const grub_files&) = delete;
  virtual ~grub_files() = default;

  virtual result<kind> look(const std::string& path) = 0;
  virtual result<std::string> text(const std::string& path) = 0;
  virtual result<crypto::sha256_digest> digest(const std::string& path) = 0;
  /// The digest that firmware and shim take of a program.
  virtual result<crypto::sha256_digest> program_digest(const std::string& path) = 0;
};

/// What the files do not tell, and the log of an earlier boot does.
struct grub_facts {
  std::string config;                         ///< the first script
  std::map<std::string, std::string> devices; ///< "hd0,gpt2" by the UUID of its file system
  std::vector<std::string> lists;             ///< read below each new $prefix
  /// What GRUB reads for a module, "/x86_64-efi/bli.mod" below $prefix; nothing for one in its
  /// image.
  std::map<std::string, std::vector<std::string>, std::less<>> modules;
  unsigned kernel_events = 0; ///< how often a kernel is measured as a program
  bool font_in_image = true;
  /// $? after "fwsetup --is-supported": "0" where the firmware offers its settings. May be empty.
  std::string firmware_setup;
};

/// From `facts.config` on.
result<std::vector<predicted_event>> run_grub(grub_files& files, const grub_facts& facts);

} // namespace custos::bootloader
