#pragma once
// Changes the lists of firmware and of parts in the document of an image. Pure.
//
// Entries stay JSON, because they come from a user or from another image, and the nodes judge them.

#include "messages/configuration/editable.hpp"

#include <boost/json/object.hpp>
#include <set>

namespace custos::coordinator {

/// Adds an entry unless the image has it, and ends the withdrawals of its firmware and settings.
void approve_firmware(cluster::editable<base_image>& image, const boost::json::object& entry);

/// Makes the image refuse an entry's firmware, whichever list or approval has it. The settings that
/// are stored inside entries of that firmware end with it, unless keep_settings_of() was called.
void withdraw_firmware(cluster::editable<base_image>& image, boost::json::object entry);

/// Lists the settings that are stored inside entries of this firmware as parts of their own.
void keep_settings_of(cluster::editable<base_image>& image, const boost::json::object& entry);

/// Adds the parts that the image lacks, and ends their withdrawals.
void approve_parts(cluster::editable<base_image>& image, const boost::json::array& parts);

/// Makes the image refuse a part, whichever list or approval has it.
void withdraw_part(cluster::editable<base_image>& image, boost::json::object part);

/// Ends the withdrawals of the updates that this value of `secure_boot_updates` allows.
void allow_updates_again(cluster::editable<base_image>& image, const boost::json::value& allowed);

/// Gives a version that comes back the withdrawals of another one, which may be newer than it is.
void take_withdrawals(cluster::editable<base_image>& image,
                      const cluster::editable<base_image>& other);

/// Gives a new version the firmware that the newest one accepts, and that which it has withdrawn.
/// The entries of the golden hosts lose their settings unless `with_settings` is set.
void inherit_firmware(cluster::editable<base_image>& image,
                      const cluster::editable<base_image>& newest, bool with_settings);

/// Gives a new version the parts that the newest one accepts and has withdrawn, and its golden
/// settings as inherited parts. `golden` has the ids of the golden parts of all other versions.
void inherit_parts(cluster::editable<base_image>& image,
                   const cluster::editable<base_image>& newest,
                   const std::set<std::string>& golden);

} // namespace custos::coordinator
