// Routes of the node API about boots that are accepted of one host alone (docs/updates.md).

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/explain/change_text.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/behalf_detail.hpp"
#include "adapters/json/json.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t approval_bytes_max = 4096;

/// What the caller has seen, and means.
struct seen_difference {
  std::optional<std::string> change;
  std::optional<std::string> image;
};

result<seen_difference> seen_difference_of(std::string_view body) {
  seen_difference out;
  if (body.empty())
    return out;
  CUSTOS_TRY(auto o, json::parse_object(body, approval_bytes_max));
  CUSTOS_TRY(out.change, o.optional_string("change", approval_bytes_max));
  CUSTOS_TRY(out.image, o.optional_string("image", approval_bytes_max));
  CUSTOS_CHECK(o.finish());
  return out;
}

/// Compares the digests. A caller that sends a description alone can only have that compared.
bool is_same_change(std::string_view seen, std::string_view now) {
  const auto expected = attestation::split_change(seen);
  const auto found = attestation::split_change(now);
  return expected.digest.empty() ? expected.description == found.description
                                 : expected.digest == found.digest;
}

std::string audit_text_of(const accepted_boot& boot) {
  return boot.id + " of " + boot.image + ": " + boot.change;
}

/// Returns the id alone if the host has no such boot.
std::string audit_text_of(const config_snapshot& config, const std::string& host,
                          const std::string& id) {
  const auto all = config.boots.find(host);
  if (all == config.boots.end())
    return id;
  const auto& boots = all.shared()->boots;
  const auto boot = std::ranges::find(boots, id, &accepted_boot::id);
  return boot == boots.end() ? id : audit_text_of(*boot);
}

result<void> check_same(const seen_difference& seen, const accepted_boot& now) {
  const bool other_image = seen.image && *seen.image != now.image;
  if (!other_image && (!seen.change || is_same_change(*seen.change, now.change)))
    return {};
  return field_error(errc::revision_conflict, other_image ? "/image" : "/change",
                     "the host differs in another way by now, from base image " + now.image + ": " +
                         now.change + "; approve that if it is as it should be");
}

} // namespace

void node_api::add_host_boot_routes() {
  const std::string host = "/attestation/v1/hosts/{host}";
  add("POST", host + "/approve", access::administrator,
      "Accepts the boot that the host was refused for, of this host alone; {\"change\": TEXT, "
      "\"image\": NAME}: only if it still differs so",
      [this](const routed_request& r, const http::responder& respond) {
        return approve(r, respond);
      });
  add("DELETE", host + "/boots/{id}", access::administrator,
      "Withdraws a boot that is accepted of the host alone; tokens for it end at once",
      [this](const routed_request& r, const http::responder& respond) {
        return withdraw(r, respond);
      });
}

result<void> node_api::approve(const routed_request& r, const http::responder& respond) const {
  CUSTOS_TRY(auto seen, seen_difference_of(r.request.body));
  CUSTOS_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto host = r.path.at("host");
  auto finish = on_record<accepted_boot>(
      record_of(r, "host.approve", host), respond,
      [host](const accepted_boot& boot) {
        return bj::object{
            {"host", host}, {"image", boot.image}, {"change", boot.change}, {"id", boot.id}};
      },
      [whom](const result<accepted_boot>& boot, audit_record& record) {
        record.detail = with_behalf(boot ? audit_text_of(*boot) : record.detail, whom);
      });
  auto store = [this, host, by = r.principal, seen = std::move(seen),
                finish = std::move(finish)](result<refused_boot> found) {
    if (!found)
      return finish(found.failure());
    if (const auto same = check_same(seen, found->boot); !same)
      return finish(same.failure());
    found->boot.by = by;
    boots_change wanted;
    wanted.host = host;
    wanted.actor = by;
    wanted.change = [what = *found](host_boots all) -> result<host_boots> {
      return attestation::with_boot(std::move(all), what.ek_spki_sha256, what.boot);
    };
    wanted.done = [finish, boot = found->boot](const result<config_applied>& stored) {
      finish(stored ? result<accepted_boot>(boot) : stored.failure());
    };
    change_boots(std::move(wanted));
  };
  return ask(get_refused_boot{host}, callback<refused_boot>(std::move(store)));
}

result<void> node_api::withdraw(const routed_request& r, const http::responder& respond) const {
  CUSTOS_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& host = r.path.at("host");
  const auto& id = r.path.at("id");
  boots_change wanted;
  wanted.host = host;
  wanted.actor = r.principal;
  wanted.change = [id](host_boots all) { return attestation::without_boot(std::move(all), id); };
  wanted.done = on_record<config_applied>(
      record_of(r, "host.withdraw", host), respond,
      [host, id](const config_applied&) {
        return bj::object{{"host", host}, {"id", id}};
      },
      [whom, what = audit_text_of(*ports_.config->load(), host, id)](const result<config_applied>&,
                                                                     audit_record& record) {
        record.detail =
            with_behalf(what + (record.detail.empty() ? "" : ": " + record.detail), whom);
      });
  change_boots(std::move(wanted));
  return {};
}

void node_api::change_boots(boots_change what) const {
  const auto config = ports_.config->load();
  const auto known = config->boots.find(what.host);
  host_boots present;
  if (known != config->boots.end())
    present = known->second;
  present.host = what.host;
  const auto changed = what.change(std::move(present));
  if (!changed)
    return what.done(changed.failure());
  config_command command;
  command.kind = object_kind::host_boots;
  command.name = what.host;
  command.actor = what.actor;
  command.document = attestation::document_of(*changed);
  auto finish = [this, what = std::move(what)](result<config_applied> stored) {
    if (stored || stored.failure().code != errc::revision_conflict || what.attempts <= 1)
      return what.done(std::move(stored));
    auto again = [this, what](const result<config_status>& current) mutable {
      if (!current)
        return what.done(current.failure());
      --what.attempts;
      change_boots(std::move(what));
    };
    await_configuration newest;
    newest.linearizable = true;
    static_cast<void>(ask(newest, callback<config_status>(std::move(again))));
  };
  static_cast<void>(ask(std::move(command), callback<config_applied>(std::move(finish))));
}

} // namespace custos::gateway
