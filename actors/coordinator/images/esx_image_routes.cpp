// Base images as the contract has them (ti.tac.attestation.os.esx). They are those of
// os/linux/base-images: `version`, the contract's id, is the image's name here. What is imported is
// a file of ours (docs/reference/formats.md); it is named NAME-VERSION, so that versions stand side
// by side.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/images/image_versions.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

const std::string esx_images_path = "/vcenter/trusted-infrastructure/trust-authority-clusters/"
                                    "{cluster}/attestation/os/esx/base-images";
const std::string esx_images_service = "ti.tac.attestation.os.esx:BaseImages";
constexpr std::size_t image_file_bytes_max = 6U << 20U;

/// The name under which an imported image is kept: its own, if that tells the version already.
result<std::string> image_id(const std::string& name, const std::string& version) {
  auto out = object_name_of(name, version);
  if (name.ends_with(std::string_view(out).substr(name.size())))
    return name;
  if (out.size() > name_bytes_max)
    return field_error(errc::invalid_argument, "imgdb",
                       "expected an image whose name and version have at most " +
                           std::to_string(name_bytes_max - 1) + " characters together");
  return out;
}

/// "web 12.8", whichever way the image got its name.
std::string display_name_of(const std::string& id, const std::string& document) {
  const auto version = version_in(id, stored_object(document)).version;
  if (version.empty())
    return id;
  const auto ending = "-" + version;
  const bool told = id.size() > ending.size() && id.ends_with(ending);
  return (told ? id.substr(0, id.size() - ending.size()) : id) + " " + version;
}

/// The contract's blob: a JSON string of base64 (RFC 4648, 4).
result<bytes> blob_of(std::string_view body) {
  const auto parsed = json::parse_any(body, image_file_bytes_max);
  const auto* const text = parsed ? parsed->if_string() : nullptr;
  auto decoded = text == nullptr ? result<bytes>(make_error(errc::malformed, "it is no string"))
                                 : crypto::from_base64(std::string_view(*text));
  if (!decoded)
    return field_error(errc::invalid_argument, "imgdb",
                       "expected the file as a JSON string of base64: " +
                           decoded.failure().message);
  return decoded;
}

std::string as_version_of(const std::string& name, const std::string& document) {
  cluster::editable<base_image> image(stored_object(document));
  image->version_of = name;
  return bj::serialize(image.document());
}

/// The image of a file, under the name by which it is kept.
result<image_document> imported(const rooms& in, std::string_view body) {
  CUSTOS_TRY(const auto file, blob_of(body));
  auto image = in.read_image(file);
  if (!image) {
    const auto& why = image.failure();
    return field_error(errc::invalid_argument, "imgdb",
                       (why.field.empty() ? "" : why.field + ": ") + why.message);
  }
  CUSTOS_TRY(auto id, image_id(image->name, image->version));
  if (id != image->name)
    image->document = as_version_of(image->name, image->document);
  image->name = std::move(id);
  return image;
}

/// ti.tac.attestation.os.esx:BaseImages.FilterSpec.
struct image_filter {
  wanted_set versions, names, health;
};

result<image_filter> image_filter_of(const call& c) {
  CUSTOS_CHECK(check_parameters(c.request, {"version", "display_name", "health"}));
  image_filter out;
  CUSTOS_TRY(out.versions, wanted_in(c.request, "version"));
  CUSTOS_TRY(out.names, wanted_in(c.request, "display_name"));
  CUSTOS_TRY(out.health, wanted_in(c.request, "health", {"NONE", "OK", "WARNING", "ERROR"}));
  return out;
}

} // namespace

void add_esx_image_operations(operations& to, const rooms& in) {
  to.read({"GET", esx_images_path, esx_images_service + ".list", p::retrieve_host_metadata,
           "Lists the ESXi base images, and whether the nodes agree on them"},
          image_filter_of, [](call& c, const image_filter& wanted) -> async<reply> {
            CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all("base-images"));
            bj::array out;
            for (const auto& one : seen.objects) {
              const auto shown = display_name_of(one.name, one.document);
              const auto state = health_of(one.details);
              if (wanted.versions.takes(one.name) && wanted.names.takes(shown) &&
                  wanted.health.takes(state))
                out.push_back(
                    bj::object{{"version", one.name}, {"display_name", shown}, {"health", state}});
            }
            co_return out;
          });
  to.read({"GET", esx_images_path + "/{version}", esx_images_service + ".get",
           p::retrieve_host_metadata, "One base image, and when a host last attested with it"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto one, co_await read_image(c.nodes, c.at("version"), "version"));
            const auto& kept = one.object;
            bj::object out{{"display_name", display_name_of(kept.name, kept.document)},
                           {"health", health_of(kept.details)},
                           {"details", messages_of(kept.details)}};
            if (!one.last_attested.empty())
              out["last_attested_time"] = one.last_attested;
            co_return out;
          });
  to.change(
      {"POST", esx_images_path + "?action=import-from-imgdb",
       esx_images_service + ".import_from_imgdb", p::configure_host_metadata,
       "Imports an ESXi base image from a file, on every node", 201},
      [&in](std::string_view body) { return imported(in, body); },
      [](call& c, const image_document& image) {
        return created(c.nodes, "base-images", image.name, image.document);
      });
  to.change({"DELETE", esx_images_path + "/{version}", esx_images_service + ".delete",
             p::configure_host_metadata, "Removes a base image from every node"},
            [](call& c) { return c.nodes.erase("base-images", c.at("version")); });
}

} // namespace custos::coordinator
