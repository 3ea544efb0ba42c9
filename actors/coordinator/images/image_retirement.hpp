#pragma once
// Deletes versions of images that have not been used for their `retire_after_days`.

#include "actors/coordinator/rooms.hpp"

#include <string>

namespace custos::coordinator {

/// Deletes the unused versions of one trust authority cluster, and audits each. A version stays if
/// it is the newest enforced one of its image, if its last use is unknown, or if a host was last
/// attested with it. Nothing is deleted unless every node answers.
later<void> retire_unused_images(const rooms& in, std::string cluster);

} // namespace custos::coordinator
