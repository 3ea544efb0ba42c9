#include "actors/coordinator/images/image_firmware.hpp"

#include "adapters/json/member.hpp"

#include <algorithm>

namespace custos::coordinator {
namespace {

namespace bj = boost::json;

bool has_equal(const char* member, const bj::value& listed, const bj::object& entry) {
  return json::array_of(json::object_in(listed), member) == json::array_of(entry, member);
}

void erase_firmware(bj::object& image, const char* list, const bj::object& entry) {
  bj::array rest;
  for (const auto& one : json::array_of(image, list))
    if (!has_equal("pcrs", one, entry))
      rest.push_back(one);
  image.erase(list);
  if (!rest.empty())
    image[list] = std::move(rest);
}

void append_firmware(bj::object& image, const char* list, const bj::object& entry) {
  image.emplace(list, bj::array()).first->value().as_array().push_back(entry);
}

} // namespace

void approve_firmware(bj::object& image, const bj::object& entry) {
  erase_firmware(image, "withdrawn_firmware", entry);
  const auto is_it = [&entry](const bj::value& one) {
    return has_equal("pcrs", one, entry) && has_equal("settings", one, entry);
  };
  if (std::ranges::none_of(json::array_of(image, "own_firmware"), is_it) &&
      std::ranges::none_of(json::array_of(image, "firmware"), is_it))
    append_firmware(image, "firmware", entry);
}

void withdraw_firmware(bj::object& image, bj::object entry) {
  entry.erase("settings");
  erase_firmware(image, "firmware", entry);
  erase_firmware(image, "withdrawn_firmware", entry);
  append_firmware(image, "withdrawn_firmware", entry);
}

void inherit_firmware(bj::object& image, const bj::object& newest) {
  if (json::value_of(image, "bank") != json::value_of(newest, "bank"))
    return;
  if (image.contains("own_firmware")) // Any other image accepts only the boots that it was made of.
    for (const auto* const list : {"own_firmware", "firmware"})
      for (const auto& entry : json::array_of(newest, list))
        approve_firmware(image, json::object_in(entry));
  for (const auto& entry : json::array_of(newest, "withdrawn_firmware"))
    withdraw_firmware(image, json::object_in(entry));
}

} // namespace custos::coordinator
