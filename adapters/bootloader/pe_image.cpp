#include "adapters/bootloader/pe_image.hpp"

#include "adapters/crypto/sha256_stream.hpp"
#include "adapters/octets/octets.hpp"

#include <algorithm>
#include <utility>

namespace custos::bootloader {

namespace {

// Offsets and sizes of the PE format. Both forms of the optional header have CheckSum and
// SizeOfHeaders at the same place, and the data directories at another.
constexpr std::size_t pe_offset_at = 0x3C;
constexpr std::size_t file_header_bytes = 24; ///< with the signature "PE\0\0"
constexpr std::size_t size_of_headers_at = 60;
constexpr std::size_t checksum_at = 64;
constexpr std::uint16_t magic_pe32 = 0x10B;
constexpr std::uint16_t magic_pe32_plus = 0x20B;
constexpr std::size_t directories_at_pe32 = 96;
constexpr std::size_t directories_at_pe32_plus = 112;
constexpr std::size_t certificate_directory = 4;
constexpr std::size_t directory_bytes = 8;
constexpr std::size_t section_header_bytes = 40;
constexpr std::size_t section_name_bytes = 8;
constexpr std::size_t section_size_at = 16;
/// WIN_CERTIFICATE: length, revision, type; each begins at a multiple of 8.
constexpr std::size_t certificate_header_bytes = 8;
constexpr std::size_t alignment_bytes = 8;
constexpr std::uint16_t certificate_pkcs7 = 0x0002;

error malformed_program(const std::string& what) {
  return make_error(errc::malformed, "not a UEFI program: " + what);
}

/// Reads the parts that begin at offset `at`. Returns false if the file ends before they do.
bool read_at(byte_view file, std::size_t at, auto&... parts) {
  little_endian_reader in(file);
  in.take(at);
  return in(parts...);
}

struct raw_section {
  std::string name;
  std::uint32_t memory_bytes = 0; ///< VirtualSize
  std::uint32_t file_bytes = 0;   ///< SizeOfRawData
  std::uint32_t offset = 0;       ///< PointerToRawData
};

struct pe_layout {
  std::size_t checksum = 0;
  std::size_t certificate_entry = 0;
  std::uint32_t header_bytes = 0;
  std::uint32_t certificates = 0; ///< offset in the file
  std::uint32_t certificates_bytes = 0;
  std::vector<raw_section> sections;
};

result<std::vector<raw_section>> read_sections(byte_view file, std::size_t at, std::size_t count) {
  std::vector<raw_section> out;
  little_endian_reader in(file);
  in.take(at);
  for (std::size_t i = 0; i < count; ++i) {
    const auto name = in.take(section_name_bytes);
    std::uint32_t address = 0;
    raw_section one;
    in(one.memory_bytes, address, one.file_bytes, one.offset);
    in.take(section_header_bytes - section_size_at - 8);
    if (!in.ok())
      return malformed_program("its section table is cut short");
    if (one.file_bytes != 0 &&
        (one.offset > file.size() || one.file_bytes > file.size() - one.offset))
      return malformed_program("a section is not in the file");
    one.name = as_text(name).substr(0, as_text(name).find('\0'));
    out.push_back(std::move(one));
  }
  return out;
}

result<pe_layout> read_layout(byte_view file) {
  std::uint32_t pe = 0;
  if (file.size() < pe_offset_at + 4 || file[0] != 'M' || file[1] != 'Z' ||
      !read_at(file, pe_offset_at, pe))
    return malformed_program("no DOS header");
  std::uint16_t sections = 0;
  std::uint16_t optional_bytes = 0;
  std::uint16_t magic = 0;
  const std::size_t optional = std::size_t{pe} + file_header_bytes;
  if (optional + 2 > file.size() || as_text(file.subspan(pe, 4)) != std::string_view("PE\0\0", 4) ||
      !read_at(file, std::size_t{pe} + 6, sections) ||
      !read_at(file, std::size_t{pe} + 20, optional_bytes) || !read_at(file, optional, magic))
    return malformed_program("no PE header");
  if (magic != magic_pe32 && magic != magic_pe32_plus)
    return malformed_program("neither PE32 nor PE32+");
  const auto directories = magic == magic_pe32 ? directories_at_pe32 : directories_at_pe32_plus;
  pe_layout out;
  out.checksum = optional + checksum_at;
  out.certificate_entry = optional + directories + certificate_directory * directory_bytes;
  const auto headers_end = optional + optional_bytes;
  std::uint32_t entries = 0;
  if (headers_end > file.size() || out.certificate_entry + directory_bytes > headers_end ||
      !read_at(file, optional + directories - 4, entries) || entries <= certificate_directory)
    return malformed_program("no entry for signatures");
  if (!read_at(file, optional + size_of_headers_at, out.header_bytes) ||
      !read_at(file, out.certificate_entry, out.certificates, out.certificates_bytes))
    return malformed_program("its headers are cut short");
  if (out.header_bytes > file.size() || out.header_bytes < out.certificate_entry + directory_bytes)
    return malformed_program("its headers have a wrong size");
  CUSTOS_TRY(out.sections, read_sections(file, headers_end, sections));
  return out;
}

/// Where the signatures begin; the end of the file if there are none. Nothing stands behind them:
/// firmware and shim would not agree about it.
result<std::size_t> content_end(byte_view file, const pe_layout& layout) {
  if (layout.certificates_bytes == 0) {
    if (file.size() % alignment_bytes != 0)
      return make_error(errc::unsupported, "a program without signatures whose size is no multiple "
                                           "of 8: shim adds octets to it, and firmware does not");
    return file.size();
  }
  if (std::uint64_t{layout.certificates} + layout.certificates_bytes != file.size())
    return malformed_program("its signatures are not at its end");
  return layout.certificates;
}

/// Authenticode, "Calculating the PE Image Hash": headers, sections by their place in the file, and
/// what stands behind them.
result<crypto::sha256_digest> digest_of(byte_view file, const pe_layout& layout, std::size_t end) {
  // Check the sum first: thousands of sections could each cover the whole file.
  std::uint64_t hashed = layout.header_bytes;
  for (const auto& one : layout.sections)
    hashed += one.file_bytes;
  if (hashed > end)
    return malformed_program("its sections overlap");
  crypto::sha256_stream hash;
  const auto add = [&](std::size_t from, std::size_t to) {
    hash.add(file.subspan(from, to - from));
  };
  add(0, layout.checksum);
  add(layout.checksum + 4, layout.certificate_entry);
  add(layout.certificate_entry + directory_bytes, layout.header_bytes);
  auto sections = layout.sections;
  std::ranges::stable_sort(sections, {}, &raw_section::offset);
  for (const auto& one : sections)
    if (one.file_bytes != 0)
      add(one.offset, std::size_t{one.offset} + one.file_bytes);
  add(static_cast<std::size_t>(hashed), end);
  return hash.finish();
}

result<std::vector<bytes>> read_signatures(byte_view table) {
  std::vector<bytes> out;
  little_endian_reader in(table);
  while (in.left() > 0) {
    std::uint32_t length = 0;
    std::uint16_t revision = 0;
    std::uint16_t type = 0;
    in(length, revision, type);
    in.check(length >= certificate_header_bytes);
    const auto data = in.take(length - certificate_header_bytes);
    if (!in.ok())
      return malformed_program("an entry of its certificate table is cut short");
    if (type == certificate_pkcs7)
      out.push_back(to_bytes(data));
    if (out.size() > pe_signatures_max)
      return make_error(errc::too_large, "expected at most " + std::to_string(pe_signatures_max) +
                                             " signatures of a program");
    const auto padding = (alignment_bytes - length % alignment_bytes) % alignment_bytes;
    in.take(std::min(padding, in.left()));
  }
  return out;
}

} // namespace

result<std::vector<pe_section>> read_pe_sections(byte_view file) {
  CUSTOS_TRY(auto layout, read_layout(file));
  std::vector<pe_section> out;
  for (auto& one : layout.sections) {
    const auto size = std::min(one.file_bytes, one.memory_bytes);
    out.push_back({std::move(one.name), size == 0 ? byte_view() : file.subspan(one.offset, size),
                   one.memory_bytes});
  }
  return out;
}

result<pe_image> read_pe_image(byte_view file) {
  CUSTOS_TRY(const auto layout, read_layout(file));
  CUSTOS_TRY(const auto end, content_end(file, layout));
  pe_image out;
  CUSTOS_TRY(out.digest, digest_of(file, layout, end));
  CUSTOS_TRY(out.signatures, read_signatures(file.subspan(end)));
  return out;
}

} // namespace custos::bootloader
