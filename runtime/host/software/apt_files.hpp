#pragma once
// Access to the local files of apt and dpkg.

#include "adapters/debian/control.hpp"

#include <filesystem>
#include <map>

namespace custos::runtime {

struct apt_folders {
  std::filesystem::path lists, settings, state;
  std::filesystem::path status; ///< dpkg's file of installed packages.
};
/// Asks apt-config. Fails if the machine has no apt.
result<apt_folders> find_apt_folders();

/// Returns "PACKAGE VERSION ARCHITECTURE" of each installed package.
result<std::vector<std::string>> installed_packages(const apt_folders& apt);

/// A file Packages, which may be compressed, and the InRelease of its repository.
struct signed_index {
  std::filesystem::path packages, release;

  /// Returns the uncompressed text of `packages`.
  [[nodiscard]] result<std::string> read() const;
};
/// Returns the indexes in a folder of apt's lists, but for those that have no InRelease.
std::vector<signed_index> indexes_in(const std::filesystem::path& lists);

/// Downloads packages, given as above, into an empty folder. Returns their files by digest, and
/// fails if apt cannot get one of them.
result<std::map<std::string, std::filesystem::path>>
download_packages(const std::vector<std::string>& full_names, const std::filesystem::path& folder);

} // namespace custos::runtime
