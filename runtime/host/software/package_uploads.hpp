#pragma once
// Finds the packages that the site lacks, and their signed indexes, and sends them.

#include "runtime/host/software/apt_files.hpp"
#include "runtime/host/software/package_sender.hpp"

#include <map>

namespace custos::runtime {

/// Each function fails if the site cannot be reached. A package that it refuses is no failure.
class package_uploads {
public:
  explicit package_uploads(host::agent_address agent) : sender_(std::move(agent)) {}

  /// Uploads .deb files with the indexes in the first of these folders that the site accepts.
  result<void> upload_files(const std::vector<std::filesystem::path>& files,
                            const std::vector<std::filesystem::path>& lists);
  /// Downloads and uploads the installed packages that the site lacks.
  result<void> upload_installed(const apt_folders& apt);

  [[nodiscard]] std::size_t uploaded() const { return uploaded_; }
  /// Returns the packages that the site still lacks, each with the reason.
  [[nodiscard]] const std::map<std::string, std::string>& left_out() const { return left_out_; }

private:
  /// Returns the file of the first package, or an error that concerns only that one. The others
  /// will be needed next.
  using fetcher =
      std::function<result<std::filesystem::path>(std::span<const std::string> digests)>;
  /// Sends the packages, given as names by digest, and removes those that the site then has.
  result<void> upload_from(const std::vector<signed_index>& indexes,
                           std::map<std::string, std::string>& wanted, const fetcher& fetch);

  package_sender sender_;
  std::size_t uploaded_ = 0;
  std::map<std::string, std::string> left_out_;
};

} // namespace custos::runtime
