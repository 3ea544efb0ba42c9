#include "cli/images/image_firmware.hpp"

#include "actors/attestation/boot/firmware.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/host_pages.hpp"
#include "cli/images/image_commands.hpp"
#include "messages/protocol/impact/impact_text.hpp"

namespace custos::cli {
namespace bj = boost::json;
namespace {

struct firmware_arguments {
  std::string image, host, withdrawn;
};

struct listed_firmware {
  firmware_entry entry;
  bool is_withdrawn = false;
};

/// Returns the firmware of all these versions, by id.
result<std::map<std::string, listed_firmware>>
firmware_of_versions(session& s, const std::vector<std::string>& objects) {
  std::map<std::string, listed_firmware> out;
  for (const auto& object : objects) {
    CUSTOS_TRY(const auto image, fetch_image(s, object));
    for (const auto* const list : {&image.own_firmware, &image.firmware, &image.withdrawn_firmware})
      for (const auto& entry : *list) // It counts as accepted while any version accepts it.
        out.try_emplace(entry.id, listed_firmware{entry, true}).first->second.is_withdrawn &=
            std::ranges::count(image.withdrawn_firmware, entry.id, &firmware_entry::id) != 0;
  }
  return out;
}

result<void> list_firmware(session& s, const std::vector<std::string>& objects) {
  CUSTOS_TRY(const auto all, firmware_of_versions(s, objects));
  CUSTOS_TRY(const auto hosts, read_hosts(s, {}));
  std::map<std::string, protocol::host_sample> users;
  for (const auto& host : hosts)
    if (std::ranges::count(objects, host.image.substr(0, host.image.find(' '))) != 0)
      users[host.firmware.substr(0, host.firmware.find(' '))].add(host.host);
  bj::array rows;
  for (const auto& [id, one] : all) {
    bj::object row{{"id", id},
                   {"label", one.entry.label},
                   {"state", one.is_withdrawn ? "withdrawn" : "accepted"}};
    if (s.options().output == "json")
      row["hosts"] = users[id].count;
    else
      row["hosts"] = users[id].count == 0 ? "none" : protocol::counted_hosts(users[id]);
    rows.push_back(std::move(row));
  }
  if (rows.empty())
    s.say("This image lists no firmware, so it accepts only that of its golden hosts. Add one with "
          "--from HOST.");
  s.show(rows);
  return {};
}

/// Sends the entry to each version that has its bank.
result<void> change_firmware(session& s, const std::string& image, const char* action,
                             const bj::object& entry) {
  CUSTOS_TRY(const auto all, present_images(s));
  const auto& values =
      json::array_of(entry, json::array_of(entry, "pcrs").empty() ? "settings" : "pcrs");
  if (values.empty())
    return make_error(errc::invalid_argument,
                      "the image " + image +
                          " checks no PCR of the firmware. Export it with the default --pcrs");
  const auto digits = json::text_of(json::object_in(values.front()), "value").size();
  for (const auto& object : objects_called(all, image)) {
    CUSTOS_TRY(const auto version, fetch_image(s, object));
    CUSTOS_TRY(const auto bank, attestation::bank_of(version));
    if (2 * crypto::digest_size(bank) == digits)
      CUSTOS_CHECK(change_images(s, {object}, {{action, entry}}));
    else
      s.warn(object + " has the bank " + version.bank + ", so it stays as it is");
  }
  return {};
}

result<void> manage_firmware(session& s, const firmware_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  if (!a.host.empty()) {
    CUSTOS_TRY(const auto offer, read_firmware_offer(s, a.host));
    if (offer.image != a.image)
      return field_error(errc::invalid_argument, "--from",
                         a.host + " belongs to the image " + offer.image + ", not to " + a.image +
                             ". Name that image, or another host");
    CUSTOS_CHECK(confirm_at_terminal(s, false, describe_offer(offer)));
    CUSTOS_CHECK(approve_firmware(s, offer));
    s.say(
        "Refused hosts try again by themselves. To skip the wait, run `custos host attest --all`.");
    return {};
  }
  CUSTOS_TRY(const auto images, present_images(s));
  const auto objects = objects_called(images, a.image);
  if (a.withdrawn.empty())
    return list_firmware(s, objects);
  CUSTOS_TRY(const auto all, firmware_of_versions(s, objects));
  const auto found = all.find(a.withdrawn);
  if (found == all.end() || found->second.entry.pcrs.empty())
    return field_error(errc::not_found, "--withdraw",
                       "the image has no firmware " + a.withdrawn + ". `custos image firmware " +
                           text::shell_operand(a.image) + "` lists the ids");
  CUSTOS_CHECK(
      change_firmware(s, a.image, "withdraw_firmware", attestation::json_of(found->second.entry)));
  s.say("The image " + a.image + " now refuses the firmware " + a.withdrawn + ".");
  for (const auto& [id, other] : all)
    if (id != a.withdrawn && !other.is_withdrawn &&
        std::ranges::count(other.entry.pcrs, found->second.entry.pcrs.front()) != 0)
      s.warn(
          "the board's firmware is still accepted with other cards. To refuse it, also withdraw " +
          id);
  return {};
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
  return "Every host of the image " + offer.image + " may then run the firmware " +
         json::text_of(offer.entry, "id") +
         (offer.adds.empty() ? "." : ", which differs from the image in: " + offer.adds + ".");
}

result<void> approve_firmware(session& s, const protocol::firmware_offer& offer) {
  CUSTOS_CHECK(change_firmware(s, offer.image, "approve_firmware", offer.entry));
  s.say("The image " + offer.image + " now accepts the firmware " +
        json::text_of(offer.entry, "id") + " on all its hosts.");
  return {};
}

void add_image_firmware(command_set& commands, CLI::App* group) {
  const auto [c, a] = commands.command(
      group, "firmware",
      "List, approve or withdraw the firmware that all hosts of an image may run", manage_firmware);
  c->add_option("name", a.image, "Name of the image")->required();
  auto* const from = c->add_option(
      "--from", a.host, "Approve the firmware and the settings that this host has booted");
  c->add_option("--withdraw", a.withdrawn,
                "Refuse the firmware with this id, even on hosts that have their own approval")
      ->excludes(from);
}

} // namespace custos::cli
