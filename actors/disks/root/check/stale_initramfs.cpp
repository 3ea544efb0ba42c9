#include "actors/disks/root/check/stale_initramfs.hpp"

#include "actors/disks/root/bound_volume.hpp"
#include "adapters/files/files.hpp"

#include <filesystem>

namespace custos::root {

namespace fs = std::filesystem;

namespace {

std::string stale_marker(const folders& in) {
  return in.settings + "/stale-initramfs";
}

} // namespace

result<void> mark_initramfs_stale(const folders& in) {
  return files::write_file(stale_marker(in), {}, 0644);
}

void note_new_initramfs(const folders& in) {
  std::error_code failed;
  if (is_initramfs_marked_stale(in))
    fs::remove(stale_marker(in), failed);
  if (failed)
    say("warning: " + stale_marker(in) + " cannot be removed: " + failed.message());
}

bool is_initramfs_marked_stale(const folders& in) {
  std::error_code failed;
  return fs::exists(stale_marker(in), failed);
}

} // namespace custos::root
