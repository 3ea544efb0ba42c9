// custos image: base images, from the boot logs of golden hosts to what is approved.

#include "cli/images/image_commands.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/images/image_firmware.hpp"
#include "cli/inputs.hpp"
#include "cli/readable.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/image_coverage.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <utility>

namespace custos::cli {

namespace bj = boost::json;

result<std::string> base_images_path(session& s) {
  return below(contract_authority(s), "/attestation/os/linux/base-images");
}

result<cluster::image_file> open_image_file(const std::string& file,
                                            const std::vector<std::string>& trusted_keys) {
  std::vector<crypto::key> trusted;
  for (const auto& one : trusted_keys) {
    CUSTOS_TRY(auto key, read_public_key(one));
    trusted.push_back(std::move(key));
  }
  CUSTOS_TRY(const auto content, read_text(file, cluster::image_file_bytes_max));
  auto read = cluster::read_image_file(as_bytes(content), trusted);
  if (!read) {
    auto e = std::move(read).failure();
    e.field = file + (e.field.empty() || e.field.front() == '/' ? "" : ": ") + e.field;
    return e;
  }
  return read;
}

result<bj::object> document_of(const base_image& image) {
  CUSTOS_TRY(auto document, json::parse_any(cluster::write_object(image)));
  bj::object out{{"name", image.name}};
  for (auto& member : document.as_object())
    out[member.key()] = std::move(member.value());
  return out;
}

result<void> check_kernel_coverage(const base_image& image, bool is_named) {
  const auto covered = protocol::coverage_of_image(image);
  if (is_named || image.audit_only || !covered.has("no"))
    return {};
  return field_error(errc::invalid_argument, "--unchecked-kernel",
                     "the image " + protocol::gap_in_words(covered) +
                         ", so a host would get keys with any. Nothing has changed. If these hosts "
                         "cannot measure more, as with a BIOS, add --unchecked-kernel");
}

CLI::Option* add_unchecked_kernel_flag(CLI::App* command, bool& is_named) {
  return command->add_flag("--unchecked-kernel", is_named,
                           "Accept that the kernel, its arguments or the initrd are not checked, "
                           "so that a host gets keys with any");
}

namespace {

/// The PCRs in one word, so that the list is a table.
std::string pcrs_of(const bj::object& image) {
  std::uint32_t mask = 0;
  for (const auto& pcr : json::array_of(image, "pcrs"))
    if (pcr.is_int64() && pcr.get_int64() >= 0 && pcr.get_int64() < eventlog::pcrs_max)
      mask |= 1U << pcr.get_int64();
  return pcr_text(mask);
}

/// For people: under the name that versions share, the newest first.
bj::value as_table(const bj::value& answer) {
  if (!answer.is_array())
    return answer;
  std::vector<std::pair<image_version, bj::object>> images;
  for (const auto& item : answer.get_array()) {
    auto row = item.is_object() ? item.get_object() : bj::object{};
    auto which = coordinator::version_in(json::text_of(row, "name"), row);
    row["name"] = which.name;
    row["pcrs"] = pcrs_of(row);
    row.stable_erase("version_of");
    images.emplace_back(std::move(which), std::move(row));
  }
  std::ranges::stable_sort(images, coordinator::comes_before,
                           &std::pair<image_version, bj::object>::first);
  bj::array rows;
  for (auto& [which, row] : images)
    rows.push_back(std::move(row));
  return rows;
}

result<bj::value> list_images(session& s) {
  CUSTOS_TRY(const auto answer, s.ask("GET", base_images_path(s)));
  auto rows = s.options().output == "json" ? answer : as_table(answer);
  if (is_for_people(s) && rows.is_array()) // `custos image show` has these.
    for (auto& row : rows.get_array())
      for (const char* const column : {"bank", "pcrs"})
        row.get_object().stable_erase(column);
  return rows;
}

struct show_arguments {
  std::string name, version;
};

result<bj::value> show_image(session& s, const show_arguments& a) {
  CUSTOS_TRY(const auto object, image_object(s, a.name, a.version));
  return s.ask("GET", below(base_images_path(s), "/" + segment(object) + "?parts=true"));
}

struct audit_arguments {
  std::string name, state;
  bool unchecked_kernel = false;
};

result<bj::value> set_audit(session& s, const audit_arguments& a) {
  CUSTOS_TRY(const auto present, present_images(s));
  const auto meant = coordinator::versions_called(present, a.name);
  CUSTOS_TRY(const auto object, single_object(meant, a.name, "audit", " " + a.state));
  if (a.state == "on" && a.unchecked_kernel)
    return field_error(errc::invalid_argument, "--unchecked-kernel", "expected only with `off`");
  if (auto image = a.state == "off" ? fetch_image(s, object) : base_image();
      image && std::exchange(image->audit_only, false))
    CUSTOS_CHECK(check_kernel_coverage(*image, a.unchecked_kernel));
  auto path = "/" + segment(object);
  if (a.unchecked_kernel)
    path.append("?").append(unchecked_kernel_parameter);
  return s.ask("PATCH", below(base_images_path(s), path),
               bj::object{{"audit_only", a.state == "on"}});
}

} // namespace

void add_image_commands(command_set& commands) {
  auto* const group = commands.group("image", "Base images: the approved states of a boot");
  add_image_export(commands, group);
  add_image_predict(commands, group);
  add_image_updates(commands, group);
  add_image_upkeep(commands, group);
  add_image_firmware(commands, group);

  add_image_import(commands, group);
  commands.command(group, "list", "List all base images", list_images);
  const auto [show, w] = commands.command(group, "show", "Show a base image", show_image);
  show->add_option("name", w.name, "Its name")->required();
  show->add_option("version", w.version, "Its version; default: the newest");
  add_image_questions(commands, group);

  const auto [audit, a] = commands.command(
      group, "audit", "Only report which hosts match an image, instead of accepting them",
      set_audit);
  audit->add_option("name", a.name, "Its name, or NAME-VERSION if it has several versions")
      ->required();
  add_choice(audit, "state", a.state, {"on", "off"}, "on: report only; off: enforce")->required();
  add_unchecked_kernel_flag(audit, a.unchecked_kernel);
  add_image_delete(commands, group);
}

result<base_image> fetch_image(session& s, const std::string& object) {
  CUSTOS_TRY(auto answer,
             s.ask("GET", below(base_images_path(s), "/" + segment(object) + "?parts=true")));
  auto* const document = answer.if_object();
  if (document == nullptr)
    return field_error(errc::malformed, object, "the coordinator answered without an image");
  for (const auto* member : {"health", "details", "last_attested_time"})
    document->erase(member);
  CUSTOS_TRY(auto read, cluster::read_object(object_kind::base_image, object,
                                             boost::json::serialize(*document)));
  return std::get<base_image>(std::move(read));
}

} // namespace custos::cli
