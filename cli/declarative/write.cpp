#include "cli/declarative/write.hpp"

#include "adapters/yaml/yaml.hpp"
#include "cli/declarative/documents.hpp"
#include "cli/declarative/read.hpp"
#include "messages/configuration/member_name.hpp"

#include <boost/json.hpp>

namespace custos::declarative {

namespace bj = boost::json;
using cluster::member_name;

namespace {

constexpr std::string_view heading =
    "# Written by `custos export`; `custos apply` makes a coordinator have it. See\n"
    "# docs/authority/changes.md.\n";

/// A key provider as a file may want it.
bj::object wanted_provider(bj::object document) {
  for (const auto name : {password_set, next_certificate, own_keys})
    document.erase(name);
  // The interval changes the primary key: to name one would turn it back.
  const auto* const rotation = document.if_contains("rotation");
  if (rotation != nullptr && rotation->is_object() &&
      rotation->get_object().contains("interval_days"))
    document.erase(member_name(&key_provider::primary_key_id));
  return document;
}

class writer {
public:
  writer(const configuration& all, const std::string& images) : all_(all), images_(images) {}

  bj::object run() {
    bj::object out{{"custos", file_version}};
    put(out, "trust_authority_clusters", clusters(trust_authority_type, trust_authority_sections));
    if (all_.sections.count({part::service, ""}) != 0)
      out["services"] = services();
    put(out, "trusted_clusters", clusters(trusted_type, trusted_sections));
    return out;
  }

private:
  static void put(bj::object& out, std::string_view name, bj::object members) {
    if (!members.empty())
      out[name] = std::move(members);
  }

  template <std::size_t N>
  bj::object clusters(std::string_view type, const std::array<section_name, N>& sections) {
    bj::object out;
    for (const auto& [key, object] : all_.objects)
      if (key.kind == part::cluster && object.at(type_member) == bj::value(type)) {
        bj::object one;
        for (const auto& [text, kind] : sections)
          if (all_.sections.count({kind, key.name}) != 0)
            one[text] = section_of(kind, key.name);
        out[key.name] = std::move(one);
      }
    return out;
  }

  bj::value section_of(part kind, const std::string& cluster) {
    if (kind == part::settings) {
      const auto found = all_.objects.find({kind, cluster, "settings"});
      return found == all_.objects.end() ? bj::object() : found->second;
    }
    if (kind == part::used_service)
      return used_services(cluster);
    bj::object out;
    for (const auto& [key, object] : all_.objects) {
      if (key.kind != kind || key.cluster != cluster)
        continue;
      if (kind == part::key_provider)
        out[key.name] = wanted_provider(object);
      else if (kind == part::base_image && !images_.empty())
        out[key.name] = bj::object{{"file", image_file_in(images_, key)}};
      else
        out[key.name] = object;
    }
    return out;
  }

  /// "kms n1:443" as the two that it is made of.
  static std::pair<std::string, std::string> kind_and_address(const object_key& key) {
    const auto space = key.name.find(' ');
    return {key.name.substr(0, space), key.name.substr(space + 1)};
  }

  bj::object services() {
    bj::object out;
    for (const auto kind : cli::service_kinds)
      out[cli::to_string(kind)] = bj::object();
    for (const auto& [key, object] : all_.objects)
      if (key.kind == part::service) {
        const auto [kind, address] = kind_and_address(key);
        out[kind].get_object()[address] = object;
      }
    return out;
  }

  bj::object used_services(const std::string& cluster) {
    bj::object out;
    for (const auto kind : cli::service_kinds)
      out[cli::to_string(kind)] = bj::array();
    for (const auto& [key, object] : all_.objects)
      if (key.kind == part::used_service && key.cluster == cluster) {
        const auto [kind, address] = kind_and_address(key);
        out[kind].get_array().emplace_back(address);
      }
    return out;
  }

  const configuration& all_;
  const std::string& images_;
};

} // namespace

std::string image_file_in(const std::string& folder, const object_key& image) {
  return folder + "/" + image.cluster + "/" + image.name + ".json";
}

std::string write_configuration(const configuration& all, const std::string& image_folder) {
  return std::string(heading) + yaml::write(writer(all, image_folder).run());
}

} // namespace custos::declarative
