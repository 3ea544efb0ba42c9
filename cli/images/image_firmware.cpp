#include "cli/images/image_firmware.hpp"

#include "actors/attestation/boot/firmware.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/images/image_listing.hpp"
#include "cli/impact/announcement.hpp"
#include "messages/earlier/cause_in_words.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

namespace custos::cli {
namespace bj = boost::json;
namespace {

struct firmware_arguments {
  std::string image, host, withdrawn, approved;
  bool all = false;
};

/// Sends the change to each of these versions that has digests of that length.
result<void> change_versions(session& s, const std::vector<std::string>& objects,
                             std::size_t digest_bytes, const bj::object& change) {
  std::vector<std::string> fitting;
  for (const auto& object : objects) {
    CUSTOS_TRY(const auto version, fetch_image(s, object));
    CUSTOS_TRY(const auto bank, attestation::bank_of(version));
    if (crypto::digest_size(bank) == digest_bytes)
      fitting.push_back(object);
    else
      s.warn(object + " has the bank " + version.bank + ", so it stays as it is");
  }
  CUSTOS_CHECK(change_images(s, fitting, change));
  return {};
}

result<void> change_listed(session& s, const image_listing& listing, const listed_versions& in,
                           const char* action, const bj::value& value) {
  CUSTOS_TRY(const auto bank, crypto::hash_alg_of(in.bank));
  bj::object change;
  change[action] = value;
  auto changed = change_versions(s, listing.objects, crypto::digest_size(bank), change);
  if (!changed && words_show_unknown_image_member(changed.failure().message))
    return make_error(errc::unsupported,
                      "this coordinator can change only the firmware of an image. Upgrade it and "
                      "all nodes, and repeat the command");
  return changed;
}

error unknown_listed_id(const char* option, const std::string& image, const std::string& id) {
  return field_error(errc::not_found, option,
                     "the image has no firmware or part " + id + ". `custos image firmware " +
                         text::shell_operand(image) + "` lists the ids");
}

/// Returns "dbx 5c1e09a7b3d2".
std::string part_title(const image_part& part) {
  return std::string(attestation::kind_name(part.kind)) + " " + part.id;
}

result<void> withdraw_listed_firmware(session& s, const std::string& image,
                                      const image_listing& listing, const listed_firmware& chosen) {
  const auto& entry = chosen.entry;
  CUSTOS_CHECK(
      change_listed(s, listing, chosen.in, "withdraw_firmware", attestation::json_of(entry)));
  s.say("The image " + image + " now refuses the firmware " + entry.id + ".");
  for (const auto& [id, other] : listing.firmware)
    if (id != entry.id && !other.in.accepting.empty() &&
        std::ranges::count(other.entry.pcrs, entry.pcrs.front()) != 0)
      s.warn(
          "the board's firmware is still accepted with other cards. To refuse it, also withdraw " +
          id);
  CUSTOS_TRY(auto rest, read_listing(s, image));
  std::erase_if(rest.parts, [](const auto& one) { return one.second.in.accepting.empty(); });
  if (rest.parts.empty() || s.options().output == "json")
    return {};
  s.say("Settings, signers and revocation lists stay accepted, even if they came with this "
        "firmware. Withdraw each by its id:");
  show_parts(s, rest);
  return {};
}

result<void> withdraw_listed(session& s, const std::string& image, const std::string& id) {
  CUSTOS_TRY(const auto listing, read_listing(s, image));
  if (const auto firmware = listing.firmware.find(id);
      firmware != listing.firmware.end() && !firmware->second.entry.pcrs.empty())
    return withdraw_listed_firmware(s, image, listing, firmware->second);
  const auto found = listing.parts.find(id);
  if (found == listing.parts.end())
    return unknown_listed_id("--withdraw", image, id);
  const auto& part = found->second.part;
  CUSTOS_CHECK(
      change_listed(s, listing, found->second.in, "withdraw_part", attestation::json_of(part)));
  if (attestation::is_approved_in_advance(part.kind))
    s.say("The image " + image + " no longer allows the update " + id +
          ". Signers and lists that it accepts by their own ids stay accepted.");
  else
    s.say("The image " + image + " now refuses the " + part_title(part) + ".");
  return {};
}

result<void> approve_listed(session& s, const std::string& image, const std::string& id) {
  CUSTOS_TRY(const auto listing, read_listing(s, image));
  if (const auto firmware = listing.firmware.find(id); firmware != listing.firmware.end()) {
    auto entry = attestation::json_of(firmware->second.entry);
    entry.erase("settings");
    CUSTOS_CHECK(change_listed(s, listing, firmware->second.in, "approve_firmware", entry));
    s.say("The image " + image + " now accepts the firmware " + id + " on all its hosts.");
    return {};
  }
  const auto found = listing.parts.find(id);
  if (found == listing.parts.end())
    return unknown_listed_id("--approve", image, id);
  auto part = found->second.part;
  const auto& in = found->second.in;
  if (attestation::is_approved_in_advance(part.kind))
    return field_error(
        errc::invalid_argument, "--approve",
        id + " is an update. Allow it with `custos image secure-boot " +
            text::shell_operand(image) +
            (part.kind == part_kind::certificate ? " --certificate FILE`" : " --revocations`"));
  // The end of a withdrawal does not make a golden part outlast its version.
  part.inherited = in.accepting.empty() && !in.golden.empty();
  CUSTOS_CHECK(
      change_listed(s, listing, in, "approve_parts", bj::array(1, attestation::json_of(part))));
  s.say("The image " + image + " now accepts the " + part_title(part) + ".");
  return {};
}

result<void> approve_from_host(session& s, const firmware_arguments& a) {
  CUSTOS_TRY(const auto offer, read_firmware_offer(s, a.host));
  if (offer.image != a.image)
    return field_error(errc::invalid_argument, "--from",
                       a.host + " belongs to the image " + offer.image + ", not to " + a.image +
                           ". Name that image, or another host");
  // Otherwise the coordinator asks if other versions of the image change.
  if (!offer.adds.empty() || !offer.new_parts.empty()) {
    CUSTOS_CHECK(require_consent(s, text::printable(describe_offer(offer))));
    s.remarks().has_consent = true;
  }
  CUSTOS_CHECK(approve_firmware(s, offer));
  s.say("Refused hosts try again by themselves. To skip the wait, run `custos host attest --all`.");
  return {};
}

result<void> manage_firmware(session& s, const firmware_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  if (!a.host.empty())
    return approve_from_host(s, a);
  if (!a.withdrawn.empty())
    return withdraw_listed(s, a.image, a.withdrawn);
  if (!a.approved.empty())
    return approve_listed(s, a.image, a.approved);
  CUSTOS_TRY(const auto listing, read_listing(s, a.image));
  return show_listing(s, listing, a.all);
}

/// Names the offer's new parts with their descriptions, or else its other parts.
std::string name_offered_parts(const protocol::firmware_offer& offer, bool are_new) {
  std::string out;
  for (const auto& one : offer.parts) {
    const auto& part = json::object_in(one);
    const auto id = json::text_of(part, "id");
    if ((std::ranges::count(offer.new_parts, id) != 0) != are_new)
      continue;
    out.append(out.empty() ? "" : ", ").append(json::text_of(part, "kind")).append(" ").append(id);
    if (are_new)
      out.append(" (").append(json::text_of(part, "label")).append(")");
  }
  return out;
}

} // namespace

result<protocol::firmware_offer> read_firmware_offer(session& s, const std::string& host) {
  CUSTOS_TRY(const auto answer,
             s.ask("GET", below(judged_hosts(s), "/" + segment(host) + "/explain")));
  const auto& offer = json::object_of(json::object_in(answer), "firmware");
  if (offer.empty())
    return make_error(errc::attestation_failed,
                      "the nodes have no verified firmware of " + host +
                          ". Check that all are upgraded, and see `custos host verdict " +
                          text::shell_operand(host) + "`");
  return protocol::decode<protocol::firmware_offer>(offer);
}

std::string describe_offer(const protocol::firmware_offer& offer) {
  auto out = "Every host of the image " + offer.image + " may then run the firmware " +
             json::text_of(offer.entry, "id") +
             (offer.adds.empty() ? "." : ", which differs from the image in: " + offer.adds + ".");
  if (const auto added = name_offered_parts(offer, true); !added.empty())
    out.append(" With any firmware, they may also have: ").append(added).append(".");
  if (const auto known = name_offered_parts(offer, false); !known.empty())
    out.append(" Accepted already, and then in all versions: ").append(known).append(".");
  return out;
}

result<void> approve_firmware(session& s, const protocol::firmware_offer& offer) {
  const auto& values = json::array_of(
      offer.entry, json::array_of(offer.entry, "pcrs").empty() ? "settings" : "pcrs");
  if (values.empty())
    return make_error(errc::invalid_argument,
                      "the image " + offer.image +
                          " checks no PCR of the firmware. Export it with the default --pcrs");
  const auto digest_bytes = json::text_of(json::object_in(values.front()), "value").size() / 2;
  CUSTOS_TRY(const auto all, present_images(s));
  const auto objects = objects_called(all, offer.image);
  bj::object change{{"approve_firmware", offer.entry}};
  if (!offer.parts.empty())
    change["approve_parts"] = offer.parts;
  auto changed = change_versions(s, objects, digest_bytes, change);
  if (!changed && words_show_unknown_image_member(changed.failure().message)) {
    s.warn("this coordinator is not upgraded, so it stores the settings inside the firmware, and "
           "Secure Boot's state only as a whole");
    change.erase("approve_parts");
    changed = change_versions(s, objects, digest_bytes, change);
  }
  CUSTOS_CHECK(changed);
  s.say("The image " + offer.image + " now accepts the firmware " +
        json::text_of(offer.entry, "id") + " on all its hosts.");
  if (!offer.new_parts.empty())
    s.say("It also accepts new settings, signers or lists. `custos image firmware " +
          text::shell_operand(offer.image) + "` shows them.");
  return {};
}

void add_image_firmware(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "firmware",
      "List, approve or withdraw an image's firmware, settings, signers and revocation lists",
      manage_firmware);
  c->add_option("name", a.image, "Name of the image")->required();
  auto* const from =
      c->add_option("--from", a.host,
                    "Approve the firmware, settings, signers and lists that this host has booted");
  auto* const withdraw = c->add_option(
      "--withdraw", a.withdrawn,
      "Refuse the firmware or part with this id, even on hosts that have their own approval");
  auto* const approve = c->add_option(
      "--approve", a.approved,
      "End the withdrawal of this id, or keep a golden host's part beyond its version");
  withdraw->excludes(from);
  approve->excludes(from)->excludes(withdraw);
  c->add_flag("--all", a.all, "In JSON, list the parts as rows of their own")
      ->excludes(from)
      ->excludes(withdraw)
      ->excludes(approve);
  add_yes_flag(c);
}

} // namespace custos::cli
