#include "runtime/node/software/incoming_file.hpp"

#include "messages/protocol/software/index_check.hpp"

#include <cstdlib>
#include <unistd.h>

namespace custos::runtime {

namespace {

constexpr std::uint64_t spare_disk_bytes = std::uint64_t{1} << 30U;

error upload_not_written() {
  return make_error(errc::unavailable, "the server cannot store the upload: " + files::reason());
}

} // namespace

result<std::shared_ptr<incoming_file>> incoming_file::create(const std::filesystem::path& folder,
                                                             debian::listed_file expected,
                                                             std::uint64_t promised) {
  std::error_code failed;
  const auto space = std::filesystem::space(folder, failed);
  if (!failed && space.available < expected.size + promised + spare_disk_bytes)
    return make_error(errc::unavailable,
                      "the server needs 1 GiB of free disk space beside an upload, and has " +
                          std::to_string(space.available >> 20U) + " MiB in all");
  auto out = std::make_shared<incoming_file>();
  auto name = (folder / "upload-XXXXXX").string();
  out->expected_ = expected;
  out->file_ = files::descriptor(::mkostemp(name.data(), O_CLOEXEC));
  if (!out->file_ || ::unlink(name.c_str()) != 0)
    return upload_not_written();
  return out;
}

result<void> incoming_file::append(byte_view part) {
  if (part.size() > expected_.size - received_)
    return protocol::package_refusal("the file is longer than its signed index states");
  if (!files::write_all(file_.get(), part))
    return upload_not_written();
  digest_.add(part);
  received_ += part.size();
  if (received_ < expected_.size)
    return {};
  if (digest_.finish() != expected_.digest)
    return protocol::package_refusal("the file does not have the digest in its signed index");
  return ::lseek(file_.get(), 0, SEEK_SET) == 0 ? result<void>() : upload_not_written();
}

} // namespace custos::runtime
