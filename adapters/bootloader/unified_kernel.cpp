#include "adapters/bootloader/unified_kernel.hpp"

#include "adapters/crypto/sha256_stream.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <array>

namespace custos::bootloader {

namespace {

constexpr std::string_view known_systemd = "257";

/// In the order in which the stub measures them. ".pcrsig" is signed over the result, so that it is
/// not among them.
constexpr std::array<std::string_view, 11> measured_sections{
    ".linux", ".osrel", ".cmdline", ".initrd",  ".ucode", ".splash",
    ".dtb",   ".uname", ".sbat",    ".pcrpkey", ".hwids"};
/// The stub chooses among several of these.
constexpr std::array<std::string_view, 2> chosen_sections{".profile", ".dtbauto"};

struct added_file {
  std::string_view section;
  std::string_view path;
};
/// What the stub adds to the initrd, in its order.
constexpr std::array<added_file, 3> added_files{{{".pcrsig", ".extra/tpm2-pcr-signature.json"},
                                                 {".pcrpkey", ".extra/tpm2-pcr-public-key.pem"},
                                                 {".osrel", ".extra/os-release"}}};

constexpr std::size_t initrd_alignment_bytes = 4;

void pad(std::string& archive) {
  archive.resize((archive.size() + initrd_alignment_bytes - 1) / initrd_alignment_bytes *
                 initrd_alignment_bytes);
}

/// An entry of a cpio archive (Linux, Documentation/driver-api/early-userspace/buffer-format.rst).
void add_entry(std::string& archive, std::uint32_t inode, std::uint32_t mode, std::string_view path,
               std::string_view content) {
  std::array<std::uint32_t, 13> numbers{inode, mode};
  numbers.at(4) = 1; // links
  numbers.at(6) = static_cast<std::uint32_t>(content.size());
  numbers.at(11) = static_cast<std::uint32_t>(path.size() + 1);
  archive += "070701";
  for (const auto number : numbers)
    archive += crypto::hex(encode_number<4>(number));
  archive.append(path).append(1, '\0');
  pad(archive);
  archive += content;
  pad(archive);
}

std::string archive_of(std::string_view path, std::string_view content) {
  constexpr std::uint32_t folder_mode = 0040555;
  constexpr std::uint32_t file_mode = 0100444;
  std::string out;
  add_entry(out, 1, folder_mode, path.substr(0, path.find('/')), "");
  add_entry(out, 2, file_mode, path, content);
  // The stub writes this one number in upper case.
  const auto end = out.size();
  add_entry(out, 0, 0, "TRAILER!!!", "");
  std::ranges::replace(out.begin() + static_cast<std::ptrdiff_t>(end), out.end(), 'b', 'B');
  return out;
}

bool becomes_space(char c) {
  const auto octet = static_cast<unsigned char>(c);
  return octet <= 0x20 || octet == 0x7F;
}

} // namespace

result<void> check_systemd(std::span<const pe_section> sections, std::string_view program) {
  const auto magic = std::ranges::find(sections, ".sdmagic", &pe_section::name);
  const auto text = magic == sections.end() ? std::string_view() : as_text(magic->content);
  const auto known = "LoaderInfo: " + std::string(program) + " " + std::string(known_systemd);
  const auto at = text.find(known);
  const auto behind = at == std::string_view::npos ? at : at + known.size();
  if (behind >= text.size() || (text[behind] >= '0' && text[behind] <= '9'))
    return make_error(errc::unsupported,
                      "expected " + std::string(program) + " " + std::string(known_systemd) +
                          ", found " + (text.empty() ? "another program" : std::string(text)));
  return {};
}

result<unified_kernel> unified_kernel::read(byte_view file) {
  CUSTOS_TRY(const auto sections, read_pe_sections(file));
  CUSTOS_CHECK(check_systemd(sections, "systemd-stub"));
  unified_kernel out;
  for (const auto& one : sections) {
    if (std::ranges::find(chosen_sections, one.name) != chosen_sections.end())
      return make_error(errc::unsupported, "a unified kernel image with a section " + one.name);
    const bool is_used = one.name == ".pcrsig" ||
                         std::ranges::find(measured_sections, one.name) != measured_sections.end();
    if (!is_used || one.memory_bytes == 0)
      continue;
    if (one.content.size() != one.memory_bytes)
      return make_error(errc::unsupported, "a unified kernel image whose section " + one.name +
                                               " is larger than in its file");
    if (!out.sections_.emplace(one.name, one.content).second)
      return make_error(errc::unsupported, "a unified kernel image with two sections " + one.name);
  }
  for (const std::string_view needed : {".linux", ".osrel", ".cmdline"})
    if (out.section(needed).empty())
      return make_error(errc::unsupported,
                        "a unified kernel image without a section " + std::string(needed));
  if (std::ranges::any_of(out.section(".cmdline"),
                          [](std::uint8_t c) { return c == 0 || c > 0x7F; }))
    return make_error(errc::unsupported,
                      "a unified kernel image whose command line is not just ASCII");
  return out;
}

byte_view unified_kernel::section(std::string_view name) const {
  const auto found = sections_.find(name);
  return found == sections_.end() ? byte_view() : found->second;
}

std::vector<predicted_event> unified_kernel::measured_by_stub() const {
  std::vector<predicted_event> out;
  for (const auto name : measured_sections) {
    const auto content = section(name);
    if (content.empty())
      continue;
    const auto with_terminator = std::string(name) + '\0';
    for (const auto measured : {as_bytes(with_terminator), content})
      out.push_back({sections_pcr, eventlog::event_type::ipl,
                     to_bytes(byte_view(crypto::sha256(measured))), std::string(name)});
  }
  return out;
}

/// Without blanks around it, each other control character as a space, in UTF-16 with its
/// terminator.
bytes unified_kernel::options_digest() const {
  auto text = as_text(section(".cmdline"));
  while (!text.empty() && becomes_space(text.front()))
    text.remove_prefix(1);
  while (!text.empty() && becomes_space(text.back()))
    text.remove_suffix(1);
  std::string wide;
  for (const char c : text)
    wide.append(1, becomes_space(c) ? ' ' : c).append(1, '\0');
  wide.append(2, '\0');
  return to_bytes(byte_view(crypto::sha256(as_bytes(wide))));
}

bytes unified_kernel::initrd_digest() const {
  constexpr std::array<std::uint8_t, initrd_alignment_bytes> zeros{};
  crypto::sha256_stream hash;
  for (const std::string_view name : {".ucode", ".initrd"}) {
    const auto content = section(name);
    hash.add(content);
    const auto surplus = content.size() % initrd_alignment_bytes;
    if (surplus != 0)
      hash.add(byte_view(zeros).first(initrd_alignment_bytes - surplus));
  }
  for (const auto& [name, path] : added_files)
    if (const auto content = section(name); !content.empty())
      hash.add(as_bytes(archive_of(path, as_text(content))));
  return to_bytes(byte_view(hash.finish()));
}

} // namespace custos::bootloader
