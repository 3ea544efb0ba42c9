#include "messages/protocol/dataset_binding.hpp"

#include "adapters/json/json.hpp"
#include "messages/config.hpp"
#include "messages/protocol/gateway/key_wire.hpp"

#include <boost/json.hpp>

namespace custos::protocol {

namespace {

constexpr std::int64_t dataset_binding_format = 1;

result<dataset_key> read_dataset_key(json::object o) {
  dataset_key out;
  CUSTOS_TRY(out.provider, o.string("provider", object_name_bytes_max));
  CUSTOS_TRY(auto item, o.child("key"));
  CUSTOS_TRY(out.item, gateway::read_rewrap_item(item));
  CUSTOS_TRY(out.rekey, o.integer("rekey", 0, INT64_MAX));
  CUSTOS_TRY(out.sealed, o.string("sealed", dataset_binding_bytes_max));
  CUSTOS_TRY(out.is_shown, o.boolean("shown"));
  return out;
}

} // namespace

result<std::string> encode_dataset_binding(const dataset_keys& keys) {
  if (keys.empty())
    return std::string();
  boost::json::array listed;
  for (const auto& key : keys)
    listed.emplace_back(boost::json::object{{"provider", key.provider},
                                            {"key", gateway::json_of(key.item)},
                                            {"rekey", key.rekey},
                                            {"sealed", key.sealed},
                                            {"shown", key.is_shown}});
  auto out = boost::json::serialize(
      boost::json::object{{"format", dataset_binding_format}, {"keys", std::move(listed)}});
  if (keys.size() > dataset_keys_max || out.size() > dataset_binding_bytes_max)
    return make_error(errc::too_large,
                      "the property " + std::string(dataset_property) + " has no room for " +
                          std::to_string(keys.size()) +
                          " keys. Run `custos-host unbind`, and bind the dataset again");
  return out;
}

result<dataset_keys> read_dataset_binding(std::string_view value) {
  dataset_keys out;
  if (value.empty())
    return out;
  CUSTOS_TRY(auto o, json::parse_object(value, dataset_binding_bytes_max));
  CUSTOS_TRY(const auto format, o.integer("format", 1, INT64_MAX));
  if (format != dataset_binding_format)
    return make_error(errc::unsupported, "it was written by a later release of Custos");
  CUSTOS_TRY(const auto listed, o.array("keys", dataset_keys_max));
  for (const auto& item : listed) {
    CUSTOS_TRY(auto key, item.as_object());
    CUSTOS_TRY(out.emplace_back(), read_dataset_key(std::move(key)));
  }
  return out;
}

} // namespace custos::protocol
