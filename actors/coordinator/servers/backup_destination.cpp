#include "actors/coordinator/servers/backup_destination.hpp"

#include "adapters/json/json.hpp"
#include "messages/protocol/backup_destination.hpp"

namespace custos::coordinator {

namespace {

/// No user can have this name, so the seal fits nothing else.
constexpr std::string_view destination_seal_name = "the destination of backups";

result<protocol::backup_destination> read_destination(std::string_view body) {
  CUSTOS_TRY(const auto given, json::parse_any(body, protocol::backup_destination_bytes_max));
  auto out = protocol::decode<protocol::backup_destination>(json::object_in(given));
  CUSTOS_CHECK(protocol::check_destination(out));
  return out;
}

async<> set_destination(const rooms& in, call& c, protocol::backup_destination place) {
  c.about.object = place.url;
  c.note_change("endpoint", nullptr,
                place.endpoint.empty() ? boost::json::value()
                                       : boost::json::string(place.endpoint));
  if (!in.seals.can_seal())
    co_return make_error(errc::unsupported, "this coordinator has no key to seal credentials with");
  const crypto::wiped_text document = boost::json::serialize(protocol::encode(place));
  if (const auto stored =
          in.seals.open(destination_seal_name, in.known->recovery().sealed_destination);
      stored && crypto::equal(stored->reveal_secret(), as_bytes(document.view())))
    co_return result<void>();
  CUSTOS_CO_TRY(const auto sealed, in.seals.seal(destination_seal_name, as_bytes(document.view())));
  co_return in.known->change_recovery([&](recovery_setting& setting) {
    setting.sealed_destination = sealed;
    setting.last_copy = 0;
    setting.destination = place.url;
  });
}

async<> remove_destination(const rooms& in, call& c) {
  const auto before = in.known->recovery().destination;
  if (before.empty())
    co_return result<void>();
  c.note_change("url", boost::json::string(before), nullptr);
  co_return in.known->change_recovery([](recovery_setting& setting) {
    setting.destination.clear();
    setting.sealed_destination.clear();
    setting.last_copy = 0;
  });
}

} // namespace

result<boost::json::value> open_destination(const rooms& in) {
  CUSTOS_TRY(const auto document,
             in.seals.open(destination_seal_name, in.known->recovery().sealed_destination));
  return json::parse_any(as_text(document.reveal_secret()));
}

result<void> seal_destination_again(const rooms& in) {
  const auto stored = in.known->recovery().sealed_destination;
  const auto document = in.seals.open(destination_seal_name, stored);
  if (!document) // There is none, or the next backup reports that it does not open.
    return {};
  CUSTOS_TRY(const auto sealed, in.seals.seal(destination_seal_name, document->reveal_secret()));
  return in.known->change_recovery(
      [&sealed](auto& setting) { setting.sealed_destination = sealed; });
}

void add_destination_operations(operations& to, const rooms& in) {
  const std::string path = "/custos/v1/backup-destination";
  to.read({"GET", path, "", privilege::back_up,
           "The place to which the servers copy backups, and when they last did"},
          [&in](call&) -> async<reply> {
            const auto setting = in.known->recovery();
            co_return boost::json::object{{"url", setting.destination},
                                          {"last_copy", setting.last_copy}};
          });
  to.act({"PUT", path, "custos:Backups.setDestination", privilege::manage_users,
          "Sets the SFTP or S3 folder to which the servers copy backups, with its credentials"},
         read_destination, [&in](call& c, const protocol::backup_destination& place) {
           return set_destination(in, c, place);
         });
  to.act({"DELETE", path, "custos:Backups.removeDestination", privilege::manage_users,
          "Stops copying backups; those that were copied stay"},
         [&in](call& c) { return remove_destination(in, c); });
}

} // namespace custos::coordinator
