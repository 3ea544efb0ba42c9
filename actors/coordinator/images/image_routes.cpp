// Base images of a trust authority cluster: what they are, when a host last attested with them,
// and whether they are enforced.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/images/image_firmware.hpp"
#include "actors/coordinator/images/image_versions.hpp"
#include "actors/coordinator/images/unchecked_images.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "messages/config_commands.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/config_batch.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <ranges>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t times_bytes_max = 4U << 20U;
constexpr std::size_t image_change_bytes_max = 64U << 10U;
const std::string linux_images_path = "/vcenter/trusted-infrastructure/trust-authority-clusters/"
                                      "{cluster}/attestation/os/linux/base-images";
const std::string linux_images_service = "custos.attestation.linux:BaseImages";

/// A node is asked, not trusted: what has another form says nothing.
void take_times(const std::string& body, std::map<std::string, std::int64_t>& newest) {
  const auto parsed = json::parse_any(body, times_bytes_max);
  const auto* const list = parsed ? parsed->if_array() : nullptr;
  if (list == nullptr)
    return;
  for (const auto& item : *list) {
    const auto* const name = json::value_of(json::object_in(item), "name").if_string();
    const auto time = json::number_of(json::object_in(item), "last_attested");
    if (name == nullptr || time <= 0)
      continue;
    auto& known = newest[std::string(*name)];
    known = std::max(known, time);
  }
}

/// What a list says of an image; members that its document lacks are left out.
bj::object image_summary(const std::string& name, const bj::object& document) {
  bj::object out{{"name", name}};
  for (const auto* member : {"version", "version_of", "bank"})
    if (const auto* const v = document.if_contains(member); v != nullptr && v->is_string())
      out[member] = *v;
  bj::array pcrs;
  for (const auto& rule : json::array_of(document, "pcrs"))
    if (const auto& pcr = json::value_of(json::object_in(rule), "pcr"); pcr.is_int64())
      pcrs.push_back(pcr);
  out["pcrs"] = std::move(pcrs);
  out["audit_only"] = json::is_true(document, "audit_only");
  return out;
}

/// When a host last attested with each image at any node. One that keeps no times, or is away by
/// now, takes nothing from the answer.
later<std::map<std::string, std::int64_t>> last_attested(const cluster_nodes& nodes) {
  std::map<std::string, std::int64_t> newest;
  for (const auto& o : co_await nodes.ask_all({"GET", "/attestation/v1/images"}))
    if (o.ok)
      take_times(o.body, newest);
  co_return newest;
}

/// Files an image as a version beside those of its name. A dry run tells the document instead.
async<reply> import_version(const call& c, const image_document& added, bool is_dry_run) {
  const auto& nodes = c.nodes;
  const auto inherit = c.request.query.find("inherit");
  const bool inherits = inherit == c.request.query.end() || inherit->second != "false";
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all("base-images"));
  std::vector<stored_image> present;
  for (const auto& one : seen.objects)
    present.push_back({one.name, stored_object(one.document)});
  cluster::editable<base_image> given(stored_object(added.document));
  if (!given->own_firmware.empty()) {
    CUSTOS_CO_TRY(const bool has_parts, co_await nodes.has_version(cluster_version_boot_parts));
    if (!has_parts) {
      given->own_firmware.clear();
      add_warning(nodes, "not all nodes are upgraded, so this image also compares boot options and "
                         "partition tables");
    }
  }
  stored_image image{added.name, given.document()};
  CUSTOS_CO_TRY(const bool lists_parts, co_await nodes.has_version(cluster_version_boot_facts));
  CUSTOS_CO_TRY(const auto filed, file_version(present, std::move(image), inherits, lists_parts));
  if (!filed.dropped_pcrs.empty() && !is_dry_run) {
    const auto warning = "This version does not check PCR " + text::joined(filed.dropped_pcrs) +
                         ", which the newest one checks. Export it with the same --pcrs, or import "
                         "it with --no-inherit.";
    CUSTOS_CO_CHECK(co_await require_consent(nodes, warning));
  }
  if (!filed.inherited.empty())
    add_warning(nodes, "this version inherits " + text::joined(filed.inherited, " and ") +
                           " from the newest one; --no-inherit prevents that");
  const auto& object = filed.image.object;
  if (!filed.is_there && !is_dry_run)
    CUSTOS_CO_CHECK(
        co_await nodes.create("base-images", object, bj::serialize(filed.image.document)));
  bj::array others;
  for (const auto& one : filed.others)
    others.emplace_back(one.version);
  bj::object out{{"object", object},
                 {"name", filed.which.name},
                 {"version", filed.which.version},
                 {"outcome", filed.is_there ? "unchanged" : "created"},
                 {"other_versions", std::move(others)}};
  if (!is_dry_run)
    co_return out;
  out["document"] = filed.image.document;
  if (const auto gap = new_coverage_gap(std::nullopt, filed.image.document);
      !gap.empty() && !filed.is_there)
    out["unchecked"] = gap;
  co_return out;
}

/// What a PATCH may change of an image: {"audit_only":true}, {"updates":{"signers":["<PEM>"],
/// "command_lines":["quiet *"]}} with either of the two, {"updates":null},
/// {"secure_boot_updates":{"certificates":["<PEM>"],"revocations":true}} or null, and
/// {"retire_after_days":30} or null, and an entry as "approve_firmware" or
/// "withdraw_firmware", an array of parts as "approve_parts", and one as "withdraw_part". Nodes
/// judge the rules.
result<bj::object> image_change_of(std::string_view body) {
  CUSTOS_TRY(const auto parsed, json::parse_any(body, image_change_bytes_max));
  const auto* const change = parsed.if_object();
  if (change == nullptr)
    return make_error(errc::invalid_argument, "expected an object");
  for (const auto& [name, value] : *change) {
    const std::string field = "/" + std::string(name);
    if (name == "approve_firmware" || name == "withdraw_firmware" || name == "withdraw_part") {
      if (!value.is_object())
        return field_error(errc::invalid_argument, field, "expected an object");
      continue;
    }
    if (name == "approve_parts") {
      if (!value.is_array())
        return field_error(errc::invalid_argument, field, "expected an array of parts");
      continue;
    }
    const bool is_rule = name == "updates" || name == "secure_boot_updates";
    if (name != "audit_only" && name != "retire_after_days" && !is_rule)
      return field_error(
          errc::invalid_argument, field,
          "expected audit_only or updates, secure_boot_updates or retire_after_days");
    if (name == "audit_only" && !value.is_bool())
      return field_error(errc::invalid_argument, field, "expected true or false");
    if (is_rule && !value.is_null() && !value.is_object())
      return field_error(errc::invalid_argument, field, "expected a rule or null");
  }
  if (change->empty())
    return field_error(errc::invalid_argument, "/audit_only", "expected it, or updates");
  return *change;
}

/// Only adds, because hosts that have taken an earlier update depend on its approval.
void add_secure_boot_updates(bj::value& to, const bj::object& more) {
  auto& allowed = to.is_object() ? to.get_object() : to.emplace_object();
  for (const auto& [name, value] : more) {
    auto& current = allowed[name];
    if (current.is_array() && value.is_array()) {
      auto& all = current.get_array();
      for (const auto& one : value.get_array())
        if (std::find(all.begin(), all.end(), one) == all.end())
          all.push_back(one);
    } else if (current != bj::value(true)) {
      current = value;
    }
  }
}

/// Members of the rule that are not given stay.
void change_update_rule(bj::value& rule, const bj::object& given) {
  auto& members = rule.is_object() ? rule.get_object() : rule.emplace_object();
  for (const auto& [name, value] : given)
    members[name] = value;
}

/// Erases a rule if `given` is null, and otherwise lets `merge` add it to the stored one.
template <class Rule>
void merge_rule(cluster::editable<base_image>& image, Rule base_image::*member,
                const bj::value& given, void (*merge)(bj::value&, const bj::object&)) {
  auto rule = given.is_null() ? bj::value() : image.verbatim(member);
  if (!given.is_null())
    merge(rule, given.get_object());
  image.set_verbatim(member, std::move(rule));
}

void change_firmware_and_parts(cluster::editable<base_image>& image, const bj::object& change,
                               bool lists_parts) {
  const bool approves_parts = lists_parts && change.contains("approve_parts");
  if (change.contains("approve_firmware")) {
    auto entry = json::object_of(change, "approve_firmware");
    if (approves_parts) // The parts replace them.
      entry.erase("settings");
    if (!approves_parts || !json::array_of(entry, "pcrs").empty())
      approve_firmware(image, entry);
  }
  if (approves_parts)
    approve_parts(image, json::array_of(change, "approve_parts"));
  if (change.contains("withdraw_firmware")) {
    const auto& entry = json::object_of(change, "withdraw_firmware");
    if (lists_parts)
      keep_settings_of(image, entry);
    withdraw_firmware(image, entry);
  }
  if (change.contains("withdraw_part"))
    withdraw_part(image, json::object_of(change, "withdraw_part"));
}

/// The nodes judge the values, so they are passed on as the request has them.
void change_image(cluster::editable<base_image>& image, const bj::object& change,
                  bool lists_parts) {
  change_firmware_and_parts(image, change, lists_parts);
  if (const auto* const days = change.if_contains("retire_after_days"))
    image.set_verbatim(&base_image::retire_after_days, *days);
  if (const auto* const audit_only = change.if_contains("audit_only"))
    image.set_verbatim(&base_image::audit_only, *audit_only);
  if (const auto* const more = change.if_contains("secure_boot_updates")) {
    merge_rule(image, &base_image::allowed_updates, *more, add_secure_boot_updates);
    allow_updates_again(image, *more);
  }
  if (const auto* const updates = change.if_contains("updates"))
    merge_rule(image, &base_image::updates, *updates, change_update_rule);
}

/// Returns the objects that a PATCH changes together: its own, and those of ?with=NAME,NAME.
std::vector<std::string> patched_objects(const call& c) {
  std::vector<std::string> out(1, c.at("name"));
  if (const auto others = c.request.query.find("with"); others != c.request.query.end())
    for (const auto name : std::views::split(std::string_view(others->second), ','))
      if (const std::string one(name.begin(), name.end()); !std::ranges::contains(out, one))
        out.push_back(one);
  return out;
}

/// Returns the writes for the objects that the change alters.
async<protocol::config_writes> writes_of_patch(const call& c, const bj::object& change,
                                               bool lists_parts) {
  protocol::config_writes out;
  for (const auto& name : patched_objects(c)) {
    if (!is_object_name(name))
      co_return bad_object_name("with");
    CUSTOS_CO_TRY(const auto stored, co_await c.nodes.read("base-images", name));
    cluster::editable<base_image> image(stored);
    change_image(image, change, lists_parts);
    const auto changed = bj::serialize(image.document());
    // The nodes store their own form of a document, so only that form shows a difference.
    const auto normalised = [&name](std::string_view document) {
      const auto read = cluster::read_object(object_kind::base_image, name, document);
      return read ? std::optional(cluster::write_object(*read)) : std::nullopt;
    };
    if (const auto after = normalised(changed);
        !after || after != normalised(bj::serialize(stored)))
      out.push_back({object_kind::base_image, name, changed,
                     protocol::digest_of_document(json::canonical(stored))});
  }
  co_return out;
}

/// Fails if the change needs parts and not all nodes can read them.
async<> patch_image(const call& c, const bj::object& change) {
  const bool has_parts = change.contains("approve_parts") || change.contains("withdraw_part");
  bool lists_parts = false;
  if (has_parts || change.contains("withdraw_firmware")) {
    CUSTOS_CO_TRY(lists_parts, co_await c.nodes.has_version(cluster_version_boot_facts));
  }
  if (has_parts && !lists_parts) {
    if (change.contains("withdraw_part") || !change.contains("approve_firmware"))
      co_return make_error(errc::unsupported,
                           "not all nodes are upgraded, so only firmware can be withdrawn or "
                           "approved by its id. Upgrade them, and repeat the command");
    add_warning(c.nodes, "not all nodes are upgraded, so the settings are stored inside the "
                         "firmware, and Secure Boot's state only as a whole");
  }
  CUSTOS_CO_TRY(auto writes, co_await writes_of_patch(c, change, lists_parts));
  if (writes.empty())
    co_return result<void>();
  if (writes.size() > 1)
    co_return co_await c.nodes.write_all(std::move(writes));
  const auto edit = [&change, lists_parts](auto& image) {
    change_image(image, change, lists_parts);
  };
  co_return co_await edit_stored<base_image>(c.nodes, writes.front().name, edit);
}

} // namespace

async<seen_image> read_image(const cluster_nodes& nodes, std::string name, const char* field) {
  CUSTOS_CO_TRY(const auto seen, co_await nodes.read_all("base-images"));
  CUSTOS_CO_TRY(auto one, seen.named(name, field));
  const auto times = co_await last_attested(nodes);
  const auto time = times.find(name);
  co_return seen_image{std::move(one), time == times.end() ? "" : timestamp(time->second)};
}

void add_image_operations(operations& to, const rooms& in) {
  to.read({"GET", linux_images_path, linux_images_service + ".list", p::retrieve_host_metadata,
           "Lists the images, whether the nodes agree on them, and when each was last used"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto seen, co_await c.nodes.read_all("base-images"));
            const auto times = co_await last_attested(c.nodes);
            bj::array list;
            for (const auto& one : seen.objects) {
              auto row = image_summary(one.name, stored_object(one.document));
              row["health"] = health_of(one.details);
              if (const auto t = times.find(one.name); t != times.end())
                row["last_attested_time"] = timestamp(t->second);
              list.push_back(std::move(row));
            }
            co_return list;
          });
  to.read({"GET", linux_images_path + "/{name}", linux_images_service + ".get",
           p::retrieve_host_metadata,
           "One base image; with ?parts=true, also its settings, signers and revocation lists"},
          [](call& c) -> async<reply> {
            CUSTOS_CO_TRY(const auto one, co_await read_image(c.nodes, c.at("name"), "name"));
            auto document = stored_object(one.object.document);
            // Command lines of earlier releases refuse an image with these members.
            if (const auto parts = c.request.query.find("parts");
                parts == c.request.query.end() || parts->second != "true")
              for (const auto* const member : {"parts", "withdrawn_parts"})
                document.erase(member);
            document["health"] = health_of(one.object.details);
            document["details"] = messages_of(one.object.details);
            if (!one.last_attested.empty())
              document["last_attested_time"] = one.last_attested;
            co_return document;
          });
  to.change(
      {"POST", linux_images_path + "?action=import", linux_images_service + ".import",
       p::configure_host_metadata,
       "Adds a version of an image on every node, and keeps the existing versions"},
      [&in](std::string_view body) { return in.read_image(as_bytes(body)); },
      [](call& c, const image_document& image) { return import_version(c, image, false); });
  to.read(
      {"POST", linux_images_path + "?action=import&dry_run=true", "", p::configure_host_metadata,
       "Returns what the import would store, and changes nothing"},
      [&in](std::string_view body) { return in.read_image(as_bytes(body)); },
      [](call& c, const image_document& image) { return import_version(c, image, true); });
  to.change({"PATCH", linux_images_path + "/{name}", linux_images_service + ".update",
             p::configure_host_metadata,
             "Sets whether an image is enforced or only reported, and what hosts may update by "
             "themselves; ?with= names further versions that change with it"},
            image_change_of,
            [](call& c, const bj::object& change) { return patch_image(c, change); });
}

} // namespace custos::coordinator
