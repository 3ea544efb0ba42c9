#pragma once
// Changes the lists of firmware in the document of an image. Pure.

#include <boost/json/object.hpp>

namespace custos::coordinator {

/// Adds an entry unless the image has it, and ends a withdrawal of the same firmware.
void approve_firmware(boost::json::object& image, const boost::json::object& entry);

/// Makes the image refuse an entry's firmware, whichever list or approval has it.
void withdraw_firmware(boost::json::object& image, boost::json::object entry);

/// Gives a new version the firmware that the newest one accepts, and that which it has withdrawn.
void inherit_firmware(boost::json::object& image, const boost::json::object& newest);

} // namespace custos::coordinator
