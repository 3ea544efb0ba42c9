#include "actors/coordinator/images/image_firmware.hpp"

#include "adapters/json/member.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

#include <algorithm>

namespace custos::coordinator {
namespace {

namespace bj = boost::json;
using edited_image = cluster::editable<base_image>;
using firmware_list = std::vector<firmware_entry> base_image::*;
using part_list = std::vector<image_part> base_image::*;

template <class List>
bj::array entries_of(const edited_image& image, List list) {
  auto entries = image.verbatim(list);
  return entries.is_array() ? std::move(entries.get_array()) : bj::array();
}

template <class List, class Test>
void erase_entries(edited_image& image, List list, const Test& is_meant) {
  bj::array rest;
  for (const auto& one : entries_of(image, list))
    if (!is_meant(one))
      rest.push_back(one);
  image.set_verbatim(list, rest.empty() ? bj::value() : bj::value(std::move(rest)));
}

template <class List>
void append_entry(edited_image& image, List list, const bj::object& entry) {
  auto entries = entries_of(image, list);
  entries.push_back(entry);
  image.set_verbatim(list, std::move(entries));
}

/// Returns an image that has only this member, so that its value can be read as a struct.
base_image image_with_only(const char* member, const bj::value& value) {
  bj::object document;
  document[member] = value;
  return cluster::decode_object<base_image>(document);
}

std::vector<image_part> settings_inside(const bj::value& entry) {
  const auto only = image_with_only("firmware", bj::array(1, entry));
  return attestation::parts_of_entry(only.firmware.front());
}

bool has_equal(const char* member, const bj::value& listed, const bj::object& entry) {
  return json::array_of(json::object_in(listed), member) == json::array_of(entry, member);
}

void erase_firmware(edited_image& image, firmware_list list, const bj::object& entry) {
  erase_entries(image, list,
                [&entry](const bj::value& one) { return has_equal("pcrs", one, entry); });
}

std::string id_of_listed(const bj::value& part) {
  return json::text_of(json::object_in(part), "id");
}

void erase_part(edited_image& image, part_list list, const std::string& id) {
  erase_entries(image, list, [&id](const bj::value& one) { return id_of_listed(one) == id; });
}

/// Adds a part unless it is listed. One that is not inherited makes the listed one permanent.
void list_part(edited_image& image, const bj::object& part) {
  auto all = entries_of(image, &base_image::parts);
  const auto found = std::ranges::find(all, json::text_of(part, "id"), id_of_listed);
  if (found == all.end())
    all.push_back(part);
  else if (!json::is_true(part, "inherited"))
    found->get_object().erase("inherited");
  image.set_verbatim(&base_image::parts, std::move(all));
}

/// Removes a certificate, or the permission to append to dbx, from `secure_boot_updates`.
void end_advance_approval(edited_image& image, const std::string& id) {
  const auto is_meant = [&id](const char* member, const bj::value& value) {
    bj::object only;
    only[member] = value;
    const auto parts = attestation::advance_parts(image_with_only("secure_boot_updates", only));
    return std::ranges::count(parts, id, &image_part::id) != 0;
  };
  const auto stored = image.verbatim(&base_image::allowed_updates);
  auto allowed = json::object_in(stored);
  bj::array rest;
  for (const auto& one : json::array_of(allowed, "certificates"))
    if (!is_meant("certificates", bj::array(1, one)))
      rest.push_back(one);
  if (is_meant("revocations", true))
    allowed.erase("revocations");
  const bool allows_more = !rest.empty() || json::is_true(allowed, "revocations");
  if (rest.size() != json::array_of(allowed, "certificates").size())
    allowed["certificates"] = std::move(rest);
  image.set_verbatim(&base_image::allowed_updates,
                     allows_more ? bj::value(std::move(allowed)) : bj::value());
}

} // namespace

void approve_firmware(edited_image& image, const bj::object& entry) {
  erase_firmware(image, &base_image::withdrawn_firmware, entry);
  for (const auto& part : settings_inside(entry))
    erase_part(image, &base_image::withdrawn_parts, part.id);
  const auto is_it = [&entry](const bj::value& one) {
    return has_equal("pcrs", one, entry) &&
           (json::array_of(entry, "settings").empty() || has_equal("settings", one, entry));
  };
  if (std::ranges::none_of(entries_of(image, &base_image::own_firmware), is_it) &&
      std::ranges::none_of(entries_of(image, &base_image::firmware), is_it))
    append_entry(image, &base_image::firmware, entry);
}

void withdraw_firmware(edited_image& image, bj::object entry) {
  entry.erase("settings");
  erase_firmware(image, &base_image::firmware, entry);
  if (std::ranges::contains(entries_of(image, &base_image::withdrawn_firmware), bj::value(entry)))
    return;
  erase_firmware(image, &base_image::withdrawn_firmware, entry);
  append_entry(image, &base_image::withdrawn_firmware, entry);
}

void keep_settings_of(edited_image& image, const bj::object& entry) {
  for (const auto& one : entries_of(image, &base_image::firmware))
    if (has_equal("pcrs", one, entry))
      for (const auto& part : settings_inside(one))
        if (!attestation::is_withdrawn(*image, part))
          list_part(image, attestation::json_of(part));
}

void approve_parts(edited_image& image, const bj::array& parts) {
  std::set<std::string> golden;
  attestation::add_golden_ids(*image, golden);
  const auto typed = image_with_only("parts", parts).parts;
  const auto is_of_secure_boot = [](const image_part& one) {
    return attestation::pcr_of(one.kind) == attestation::pcr_of(part_kind::signers);
  };
  // Later versions do not inherit the golden PCR 7, but need what a new part of it came with.
  const bool is_new_state = std::ranges::any_of(typed, [&](const image_part& one) {
    return is_of_secure_boot(one) && !golden.contains(one.id);
  });
  const auto needs_listing = [&](const image_part& one) {
    if (!one.inherited)
      return true;
    if (one.kind == part_kind::secure_boot_state) // Only its own version's policy can accept it.
      return false;
    return !golden.contains(one.id) || (is_new_state && is_of_secure_boot(one));
  };
  for (std::size_t i = 0; i < typed.size(); ++i) {
    erase_part(image, &base_image::withdrawn_parts, typed[i].id);
    if (needs_listing(typed[i]))
      list_part(image, json::object_in(parts[i]));
  }
}

void withdraw_part(edited_image& image, bj::object part) {
  const auto id = json::text_of(part, "id");
  part.erase("inherited");
  end_advance_approval(image, id);
  erase_part(image, &base_image::parts, id);
  if (std::ranges::contains(entries_of(image, &base_image::withdrawn_parts), bj::value(part)))
    return;
  erase_part(image, &base_image::withdrawn_parts, id);
  append_entry(image, &base_image::withdrawn_parts, part);
}

void allow_updates_again(edited_image& image, const bj::value& allowed) {
  for (const auto& one :
       attestation::advance_parts(image_with_only("secure_boot_updates", allowed)))
    erase_part(image, &base_image::withdrawn_parts, one.id);
}

void take_withdrawals(edited_image& image, const edited_image& other) {
  if (image->bank != other->bank)
    return;
  for (const auto& entry : entries_of(other, &base_image::withdrawn_firmware))
    if (std::ranges::count(image->withdrawn_firmware, id_of_listed(entry), &firmware_entry::id) ==
        0)
      withdraw_firmware(image, json::object_in(entry));
  for (const auto& part : entries_of(other, &base_image::withdrawn_parts))
    if (std::ranges::count(image->withdrawn_parts, id_of_listed(part), &image_part::id) == 0)
      withdraw_part(image, json::object_in(part));
}

void inherit_firmware(edited_image& image, const edited_image& newest, bool with_settings) {
  if (image->bank != newest->bank)
    return;
  if (!image->own_firmware.empty()) // Any other image accepts only the boots that it was made of.
    for (const auto list : {&base_image::own_firmware, &base_image::firmware})
      for (const auto& one : entries_of(newest, list)) {
        auto entry = json::object_in(one);
        if (list == &base_image::own_firmware && !with_settings)
          entry.erase("settings");
        approve_firmware(image, entry);
      }
  for (const auto& entry : entries_of(newest, &base_image::withdrawn_firmware)) {
    if (!with_settings)
      keep_settings_of(image, json::object_in(entry));
    withdraw_firmware(image, json::object_in(entry));
  }
}

void inherit_parts(edited_image& image, const edited_image& newest,
                   const std::set<std::string>& golden) {
  if (image->bank == newest->bank && !image->own_firmware.empty()) {
    for (const auto& one : entries_of(newest, &base_image::parts))
      if (!json::is_true(json::object_in(one), "inherited") || golden.contains(id_of_listed(one)))
        list_part(image, json::object_in(one));
    std::set<std::string> own;
    attestation::add_golden_ids(*image, own);
    for (const auto& entry : newest->own_firmware)
      for (auto& part : attestation::parts_of_entry(entry)) {
        part.inherited = true;
        if (!own.contains(part.id))
          list_part(image, attestation::json_of(part));
      }
  }
  for (const auto& one : entries_of(newest, &base_image::withdrawn_parts))
    withdraw_part(image, json::object_in(one));
}

} // namespace custos::coordinator
