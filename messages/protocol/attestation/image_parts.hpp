#pragma once
// The settings, signers and revocation lists that an image accepts (docs/hosts/firmware.md). Nodes
// match boots against them, the coordinator edits them, and the command line lists them. Pure.

#include "messages/config.hpp"

#include <array>
#include <boost/json/object.hpp>
#include <set>
#include <span>
#include <string_view>

namespace custos::attestation {

/// The names of the kinds in documents, in the order of part_kind.
inline constexpr std::array<std::string_view, 8> part_kind_names{
    "settings",   "disk-settings",     "signers",     "dbx",
    "sbat-level", "secure-boot-state", "certificate", "dbx-updates"};
inline constexpr std::size_t part_label_bytes_max = 2048;

std::string_view kind_name(part_kind kind);

/// Returns the PCR that shows parts of this kind.
std::uint32_t pcr_of(part_kind kind);

/// Returns whether `custos image secure-boot` approves parts of this kind.
inline bool is_approved_in_advance(part_kind kind) {
  return kind == part_kind::certificate || kind == part_kind::dbx_updates;
}

/// Returns 12 hex digits over the part's kind and measurements.
std::string id_of(const image_part& part);

/// Returns the part that accepts a value of PCR 1, 5 or 7, or a digest of shared settings.
image_part part_of_value(const accepted_pcr& value, std::string label);

/// Divides the events of PCR 7 into the revocation lists and the signers, which come last. It
/// relies on the hints, so they must be a golden host's or have been verified.
std::vector<image_part> split_secure_boot(std::span<const image_event> events, bool any_order);

/// Returns the parts that the image's golden hosts have in the PCR.
std::vector<image_part> golden_parts(const base_image& image, std::uint32_t pcr);
/// Returns all parts of the image's golden hosts.
std::vector<image_part> golden_parts(const base_image& image);
/// Adds the ids of these parts to a set.
void add_golden_ids(const base_image& image, std::set<std::string>& ids);

/// Returns the parts that are stored inside an entry of firmware.
std::vector<image_part> parts_of_entry(const firmware_entry& entry);

/// Returns the updates of Secure Boot's databases that the image approves in advance.
std::vector<image_part> advance_parts(const base_image& image);

/// Returns every part that the image accepts. A part can occur twice, and those that are not
/// approved for good are marked as inherited.
std::vector<image_part> accepted_parts(const base_image& image);

/// Returns whether the image has withdrawn the part of this kind and digest.
bool is_withdrawn(const base_image& image, part_kind kind, byte_view digest);
/// Returns whether the image has withdrawn the part.
bool is_withdrawn(const base_image& image, const image_part& part);

/// Returns the part as the configuration has it.
boost::json::object json_of(const image_part& part);

} // namespace custos::attestation
