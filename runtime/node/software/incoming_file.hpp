#pragma once
// A file that a host is sending. It has no name on the disk, so a crash leaves nothing behind.

#include "adapters/crypto/sha256_stream.hpp"
#include "adapters/debian/control.hpp"
#include "adapters/files/descriptor.hpp"

namespace custos::runtime {

class incoming_file {
public:
  /// Fails if the file would leave the folder's disk with less than a gibibyte beside the
  /// `promised` bytes of other files.
  static result<std::shared_ptr<incoming_file>>
  create(const std::filesystem::path& folder, debian::listed_file expected, std::uint64_t promised);

  /// Appends a part. Fails if there is too much, or if the whole file has another digest.
  result<void> append(byte_view part);
  [[nodiscard]] const debian::listed_file& expected() const { return expected_; }
  [[nodiscard]] std::uint64_t received() const { return received_; }
  /// Returns the descriptor, which is at the start of the file once that is whole.
  [[nodiscard]] int descriptor() const { return file_.get(); }

private:
  debian::listed_file expected_;
  files::descriptor file_;
  crypto::sha256_stream digest_;
  std::uint64_t received_ = 0;
};

} // namespace custos::runtime
