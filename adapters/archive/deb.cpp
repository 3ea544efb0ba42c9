#include "adapters/archive/deb.hpp"

#include "adapters/crypto/sha256_stream.hpp"
#include "adapters/text/printable.hpp"

#include <archive.h>
#include <archive_entry.h>

namespace custos::archive {

namespace {

constexpr std::size_t deb_block_bytes = 64U << 10U;
constexpr std::size_t control_bytes_max = 1U << 20U;
constexpr std::size_t deb_path_bytes_max = 4096;

using deb_reader = std::unique_ptr<::archive, decltype(&archive_read_free)>;

/// Returns a reader that knows the compressions of dpkg, or null.
deb_reader new_reader(int (*support_format)(::archive*)) {
  deb_reader out(archive_read_new(), archive_read_free);
  // A warning means that libarchive would run another program.
  for (const auto support :
       {support_format, archive_read_support_filter_gzip, archive_read_support_filter_xz,
        archive_read_support_filter_zstd, archive_read_support_filter_bzip2})
    if (out && support(out.get()) != ARCHIVE_OK)
      out.reset();
  return out;
}

error damaged(::archive* in) {
  const auto* const why = in == nullptr ? nullptr : archive_error_string(in);
  return make_error(errc::malformed,
                    "the package cannot be unpacked: " +
                        text::printable(why == nullptr ? "it is damaged" : why, 200));
}

/// Returns false at the end of the archive.
result<bool> next_entry(::archive* in, ::archive_entry*& entry) {
  const auto status = archive_read_next_header(in, &entry);
  if (status != ARCHIVE_OK && status != ARCHIVE_WARN && status != ARCHIVE_EOF)
    return damaged(in);
  return status != ARCHIVE_EOF;
}

std::string_view path_of(::archive_entry* entry) {
  const auto* const path = archive_entry_pathname(entry);
  return path == nullptr ? "" : path;
}

class deb_scanner {
public:
  explicit deb_scanner(const deb_limits& limits) : limits_(limits) {}

  result<deb_contents> scan(int file) && {
    const deb_reader outer(archive_read_new(), archive_read_free);
    if (!outer || archive_read_support_format_ar(outer.get()) != ARCHIVE_OK ||
        archive_read_open_fd(outer.get(), file, deb_block_bytes) != ARCHIVE_OK)
      return damaged(outer.get());
    outer_ = outer.get();
    for (const std::string_view wanted : {"control.tar", "data.tar"}) {
      for (::archive_entry* entry = nullptr;
           entry == nullptr || !path_of(entry).starts_with(wanted);) {
        CUSTOS_TRY(const bool has_entry, next_entry(outer_, entry));
        if (!has_entry)
          return make_error(errc::malformed, "the package has no " + std::string(wanted));
      }
      CUSTOS_CHECK(scan_tar(wanted == "control.tar"));
    }
    return std::move(out_);
  }

private:
  result<void> scan_tar(bool is_control) {
    const auto read = [](::archive*, void* context, const void** block) -> la_ssize_t {
      auto& self = *static_cast<deb_scanner*>(context);
      *block = self.packed_.data();
      return archive_read_data(self.outer_, self.packed_.data(), self.packed_.size());
    };
    const auto tar = new_reader(archive_read_support_format_tar);
    if (!tar || archive_read_open(tar.get(), this, nullptr, read, nullptr) != ARCHIVE_OK)
      return damaged(tar.get());
    for (::archive_entry* entry = nullptr;;) {
      CUSTOS_TRY(const bool has_entry, next_entry(tar.get(), entry));
      if (!has_entry)
        return {};
      if (++entries_ > limits_.entries_max || out_.code.size() >= package_files_max)
        return make_error(errc::too_large, "the package has more than " +
                                               std::to_string(limits_.entries_max) + " files, or " +
                                               std::to_string(package_files_max) + " with code");
      CUSTOS_CHECK(scan_file(tar.get(), entry, is_control));
    }
  }

  /// Passes each block of the current entry to `take`.
  result<void> read_blocks(::archive* in, const auto& take) {
    while (true) {
      if (limits_.is_cancelled != nullptr && *limits_.is_cancelled)
        return make_error(errc::cancelled, "the server is stopping");
      const auto size = archive_read_data(in, block_.data(), block_.size());
      if (size <= 0)
        return size == 0 ? result<void>() : damaged(in);
      unpacked_ += static_cast<std::uint64_t>(size);
      if (unpacked_ > limits_.unpacked_bytes_max)
        return make_error(errc::too_large, "the package unpacks to more than " +
                                               std::to_string(limits_.unpacked_bytes_max) +
                                               " bytes");
      take(byte_view(block_).first(static_cast<std::size_t>(size)));
    }
  }

  result<void> scan_file(::archive* tar, ::archive_entry* entry, bool is_control) {
    auto path = path_of(entry).substr(0, deb_path_bytes_max);
    if (path.starts_with("./"))
      path.remove_prefix(2);
    const bool is_fields = is_control && path == "control";
    const bool is_packed_module =
        path.ends_with(".ko.xz") || path.ends_with(".ko.zst") || path.ends_with(".ko.gz");
    const auto kept_max = is_fields          ? control_bytes_max
                          : is_packed_module ? limits_.module_bytes_max
                                             : 4;
    std::string kept;
    std::uint64_t size = 0;
    crypto::sha256_stream digest;
    CUSTOS_CHECK(read_blocks(tar, [&](byte_view block) {
      kept += as_text(block).substr(0, kept_max - kept.size());
      size += block.size();
      digest.add(block);
    }));
    if ((is_fields || is_packed_module) && size > kept_max)
      return make_error(errc::too_large, text::printable(path, 200) + " has more than " +
                                             std::to_string(kept_max) + " bytes");
    if (is_fields)
      out_.control = kept;
    const bool is_code = is_packed_module || (archive_entry_perm(entry) & 0111U) != 0 ||
                         kept.starts_with("\177ELF") || kept.starts_with("#!");
    if (is_fields || !is_code || archive_entry_filetype(entry) != AE_IFREG)
      return {};
    out_.code.push_back(digest.finish());
    if (!is_control)
      out_.paths.push_back("/" + std::string(path));
    return is_packed_module ? scan_module(kept) : result<void>();
  }

  /// The kernel measures a module in the form in which it gets it.
  result<void> scan_module(std::string_view packed) {
    const auto module = new_reader(archive_read_support_format_raw);
    ::archive_entry* entry = nullptr;
    if (!module ||
        archive_read_open_memory(module.get(), packed.data(), packed.size()) != ARCHIVE_OK ||
        archive_read_next_header(module.get(), &entry) != ARCHIVE_OK)
      return damaged(module.get());
    crypto::sha256_stream digest;
    CUSTOS_CHECK(read_blocks(module.get(), [&digest](byte_view block) { digest.add(block); }));
    out_.code.push_back(digest.finish());
    return {};
  }

  const deb_limits& limits_;
  ::archive* outer_ = nullptr;
  bytes packed_ = bytes(deb_block_bytes), block_ = bytes(deb_block_bytes);
  std::uint64_t unpacked_ = 0;
  std::size_t entries_ = 0;
  deb_contents out_;
};

} // namespace

result<deb_contents> read_deb(int file, const deb_limits& limits) {
  return deb_scanner(limits).scan(file);
}

} // namespace custos::archive
