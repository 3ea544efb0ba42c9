#pragma once
// Versions of base images. Each is an object of its own; what they share is a name, by which access
// rules and people know them. Pure.

#include "messages/error.hpp"

#include <boost/json/object.hpp>
#include <string>
#include <vector>

namespace custos::coordinator {

struct image_version {
  std::string object; ///< its name among the configuration objects, which tokens carry
  std::string name;   ///< that all its versions share
  std::string version;
};

/// What a document says of itself; `version` is empty if it says none.
image_version version_in(const std::string& object, const boost::json::object& document);

/// In lists: by name, the newest version first. Numbers in versions count as such: 12.10 is newer
/// than 12.9.
bool comes_before(const image_version& a, const image_version& b);

/// NAME-VERSION, with '_' for what has no place in the name of an object.
std::string object_name_of(const std::string& name, const std::string& version);

/// Those that somebody means, newest first: all versions of an image by its name, or one by the
/// name of its object or as NAME-VERSION.
std::vector<image_version> versions_called(const std::vector<image_version>& present,
                                           const std::string& called);

/// The object that a version is filed under: the one that it has already, the image's own name if
/// that is free, else NAME-VERSION. errc::already_exists: other images stand in the way.
result<std::string> place_of(const std::vector<image_version>& present, const image_version& added);

/// An image as it is stored.
struct stored_image {
  std::string object;
  boost::json::object document;
};
struct filed_version {
  std::vector<std::string> inherited;    ///< The checks that it has from the newest other version.
  std::vector<std::string> dropped_pcrs; ///< That version checks these PCRs, and this one does not.
  stored_image image;
  bool is_there = false; ///< with the same content: there is nothing to store
  image_version which;
  std::vector<image_version> others; ///< of the same name, newest first
};

/// A version beside those that are there. It takes over the newest one's settings for updates
/// and retirement if it brings none. errc::already_exists: this version is there with other
/// content. `lists_parts` is false until all nodes can read the parts of an image.
result<filed_version> file_version(const std::vector<stored_image>& present, stored_image added,
                                   bool inherits_checks = true, bool lists_parts = true);

} // namespace custos::coordinator
