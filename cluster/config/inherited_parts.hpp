#pragma once
// Ends the parts that versions of an image have inherited from a version that is gone. Snapshots
// derive this, so that it holds whichever route deletes or restores a version. Pure.

#include "messages/config.hpp"

namespace custos::cluster {

/// Sets image_part::has_lapsed in the versions of one image. A version is copied only if one of its
/// marks changes.
void mark_lapsed_parts(object_index<base_image>& images, const std::string& family);

} // namespace custos::cluster
