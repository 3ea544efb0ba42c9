#pragma once
// Copies files to and from a destination of backups with rclone. Nothing there is ever deleted,
// renamed or overwritten.

#include "adapters/files/files.hpp"
#include "cluster/backup/header.hpp"
#include "messages/protocol/backup_destination.hpp"

namespace custos::cli {

class backup_store {
public:
  /// Fails if the URL is wrong, or no temporary folder can be made.
  static result<std::unique_ptr<backup_store>> open(const protocol::backup_destination& place);

  /// Copies both files of a backup, under names that sort by `about`'s place in the site's history.
  [[nodiscard]] result<void> add_backup(const backup::description& about,
                                        const std::string& cluster,
                                        const std::string& coordinator) const;
  /// Writes a small file, to find out whether that works.
  [[nodiscard]] result<void> check_writable() const;

  /// Returns the paths of all files below the destination.
  [[nodiscard]] result<std::vector<std::string>> list() const;
  /// Copies these files into downloads().
  [[nodiscard]] result<void> fetch(const std::vector<std::string>& paths) const;
  /// Returns a folder that is deleted with this object.
  [[nodiscard]] std::filesystem::path downloads() const { return folder_.path() / "downloads"; }
  [[nodiscard]] const std::string& url() const { return url_; }

private:
  backup_store() = default;
  [[nodiscard]] result<std::string> run(std::vector<std::string> words) const;
  [[nodiscard]] result<void> add(const std::string& file, const std::string& name) const;

  files::temporary_folder folder_;
  std::string url_;
  std::string remote_;
  std::vector<std::string> settings_;
};

/// Returns the part of a name from add_backup() that all backups of one era share, or an empty text
/// for any other name.
std::string era_in_stored_name(const std::string& name);

} // namespace custos::cli
