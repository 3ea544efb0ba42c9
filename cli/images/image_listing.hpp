#pragma once
// Lists everything that the versions of an image accept and have withdrawn.

#include "cli/session.hpp"
#include "messages/config.hpp"

#include <map>

namespace custos::cli {

/// The versions in which an entry of firmware or a part occurs.
struct listed_versions {
  std::vector<std::string> accepting = {};   ///< It counts as withdrawn only if this is empty.
  std::vector<std::string> withdrawing = {}; ///< These versions refuse it despite any approval.
  std::vector<std::string> golden = {};      ///< The golden hosts of these have it.
  bool is_approved = false;                  ///< It does not end with those versions.
  std::string bank = {};
};

struct listed_firmware {
  firmware_entry entry;
  listed_versions in = {};
};

struct listed_part {
  image_part part;
  listed_versions in = {};
};

struct image_listing {
  std::vector<std::string> objects;
  std::map<std::string, listed_firmware> firmware; ///< The key is the id.
  std::map<std::string, listed_part> parts;        ///< The key is the id.
};

/// Reads the versions that `name` means. Fails if there is none.
result<image_listing> read_listing(session& s, const std::string& name);

/// Prints the firmware and the parts. JSON has the parts inside each row of firmware, unless
/// `is_flat` is set.
result<void> show_listing(session& s, const image_listing& listing, bool is_flat);

/// Prints the parts as a table.
void show_parts(const session& s, const image_listing& listing);

} // namespace custos::cli
