#include "actors/coordinator/images/image_firmware.hpp"

#include "adapters/json/member.hpp"

#include <algorithm>

namespace custos::coordinator {
namespace {

namespace bj = boost::json;
using edited_image = cluster::editable<base_image>;
using firmware_list = std::vector<firmware_entry> base_image::*;

bj::array entries_of(const edited_image& image, firmware_list list) {
  auto entries = image.verbatim(list);
  return entries.is_array() ? std::move(entries.get_array()) : bj::array();
}

bool has_equal(const char* member, const bj::value& listed, const bj::object& entry) {
  return json::array_of(json::object_in(listed), member) == json::array_of(entry, member);
}

void erase_firmware(edited_image& image, firmware_list list, const bj::object& entry) {
  bj::array rest;
  for (const auto& one : entries_of(image, list))
    if (!has_equal("pcrs", one, entry))
      rest.push_back(one);
  image.set_verbatim(list, rest.empty() ? bj::value() : bj::value(std::move(rest)));
}

void append_firmware(edited_image& image, firmware_list list, const bj::object& entry) {
  auto entries = entries_of(image, list);
  entries.push_back(entry);
  image.set_verbatim(list, std::move(entries));
}

} // namespace

void approve_firmware(edited_image& image, const bj::object& entry) {
  erase_firmware(image, &base_image::withdrawn_firmware, entry);
  const auto is_it = [&entry](const bj::value& one) {
    return has_equal("pcrs", one, entry) && has_equal("settings", one, entry);
  };
  if (std::ranges::none_of(entries_of(image, &base_image::own_firmware), is_it) &&
      std::ranges::none_of(entries_of(image, &base_image::firmware), is_it))
    append_firmware(image, &base_image::firmware, entry);
}

void withdraw_firmware(edited_image& image, bj::object entry) {
  entry.erase("settings");
  erase_firmware(image, &base_image::firmware, entry);
  erase_firmware(image, &base_image::withdrawn_firmware, entry);
  append_firmware(image, &base_image::withdrawn_firmware, entry);
}

void inherit_firmware(edited_image& image, const edited_image& newest) {
  if (image->bank != newest->bank)
    return;
  if (!image->own_firmware.empty()) // Any other image accepts only the boots that it was made of.
    for (const auto list : {&base_image::own_firmware, &base_image::firmware})
      for (const auto& entry : entries_of(newest, list))
        approve_firmware(image, json::object_in(entry));
  for (const auto& entry : entries_of(newest, &base_image::withdrawn_firmware))
    withdraw_firmware(image, json::object_in(entry));
}

} // namespace custos::coordinator
