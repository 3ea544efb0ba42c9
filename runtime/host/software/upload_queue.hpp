#pragma once
// Packages that apt has installed while the site was unreachable. They are kept with the indexes of
// that time, because a mirror drops a version as soon as it is superseded.

#include "runtime/host/software/package_uploads.hpp"

namespace custos::runtime {

class upload_queue {
public:
  explicit upload_queue(const apt_folders& apt)
      : lists_(apt.lists), folder_(apt.state / "custos-queue") {}

  /// Keeps the files. Fails if they cannot be copied, or if the queue would exceed 2 GiB.
  [[nodiscard]] result<void> add(const std::vector<std::filesystem::path>& files) const;
  /// Uploads what is kept, and deletes it unless the site cannot be reached.
  result<void> upload(package_uploads& with) const;
  void clear() const;

private:
  std::filesystem::path lists_, folder_;
};

} // namespace custos::runtime
