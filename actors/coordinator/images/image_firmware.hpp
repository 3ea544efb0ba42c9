#pragma once
// Changes the lists of firmware in the document of an image. Pure.
//
// Entries stay JSON, because they come from a user or from another image, and the nodes judge them.

#include "messages/configuration/editable.hpp"

#include <boost/json/object.hpp>

namespace custos::coordinator {

/// Adds an entry unless the image has it, and ends a withdrawal of the same firmware.
void approve_firmware(cluster::editable<base_image>& image, const boost::json::object& entry);

/// Makes the image refuse an entry's firmware, whichever list or approval has it.
void withdraw_firmware(cluster::editable<base_image>& image, boost::json::object entry);

/// Gives a new version the firmware that the newest one accepts, and that which it has withdrawn.
void inherit_firmware(cluster::editable<base_image>& image,
                      const cluster::editable<base_image>& newest);

} // namespace custos::coordinator
