// Routes of the node API about boots that are accepted of one host alone (docs/hosts/boots.md).

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/next_boot.hpp"
#include "actors/attestation/hosts/host_table.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/serving/behalf_detail.hpp"
#include "adapters/json/json.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t approval_bytes_max = 8192;
constexpr unsigned boots_attempts_max = 5;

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

using boots_change = std::function<result<host_boots>(host_boots)>;

/// Applies `change` to the host's approved boots and stores them. If another writer was first, it
/// tries again with the newest configuration.
async<config_applied> change_boots(const node_ports& ports, const routed_request& r,
                                   const boots_change& change) {
  const auto& host = r.path.at("host");
  const await_configuration newest{.linearizable = true};
  for (unsigned attempt = 1;; ++attempt) {
    const auto config = ports.config->load();
    host_boots current;
    if (const auto known = config->boots.find(host); known != config->boots.end())
      current = known->second;
    current.host = host;
    CUSTOS_CO_TRY(const auto changed, change(std::move(current)));
    config_command command;
    command.kind = object_kind::host_boots;
    command.name = host;
    command.actor = r.principal;
    command.document = attestation::document_of(changed);
    auto stored = co_await ports.call<config_applied>(std::move(command));
    if (stored || stored.failure().code != errc::revision_conflict || attempt == boots_attempts_max)
      co_return stored;
    CUSTOS_CO_CHECK(co_await ports.call<config_status>(newest));
  }
}

async<accepted_boot> accept_waiting_boot(const node_ports& ports, const routed_request& r,
                                         const seen_difference& seen, waiting_boot next) {
  if (!seen.change)
    co_return make_error(
        errc::revision_conflict,
        "there is nothing to approve of the running boot. The host has announced this next one: " +
            next.change + ". To approve that, use a terminal or --yes");
  auto& boot = next.boot;
  boot.change = next.change;
  boot.by = r.principal;
  CUSTOS_CO_CHECK(check_same(seen, boot));
  const boots_change add = [&next](const host_boots& all) -> result<host_boots> {
    if (!all.waiting || all.waiting->boot.id != next.boot.id)
      return field_error(errc::revision_conflict, "/change",
                         "the host has announced another boot meanwhile. Repeat the command");
    return attestation::with_next_boot(all, all.ek_spki_sha256, next.running, next.boot);
  };
  CUSTOS_CO_CHECK(co_await change_boots(ports, r, add));
  co_return boot;
}

async<accepted_boot> accept_refused_boot(const node_ports& ports, const routed_request& r,
                                         const seen_difference& seen) {
  const get_refused_boot wanted{r.path.at("host")};
  const auto config = ports.config->load();
  if (const auto record = ports.hosts->find(wanted.host);
      record && exclusion_of(*config, wanted.host) == host_exclusion::none)
    if (const auto* const next = attestation::waiting_boot_of(*config, *record))
      co_return co_await accept_waiting_boot(ports, r, seen, *next);
  CUSTOS_CO_TRY(auto refused, co_await ports.call<refused_boot>(wanted));
  // The command line describes a host whose TPM is not trusted yet, and cannot know its approvals.
  if (seen.image || !seen.change || refused.whole_digest.empty() ||
      attestation::split_change(*seen.change).digest != refused.whole_digest)
    CUSTOS_CO_CHECK(check_same(seen, refused.boot));
  refused.boot.by = r.principal;
  const boots_change add = [&refused](host_boots all) {
    return attestation::with_boot(std::move(all), refused.ek_spki_sha256, refused.boot);
  };
  CUSTOS_CO_CHECK(co_await change_boots(ports, r, add));
  co_return refused.boot;
}

async<http::response> approve_boot(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto seen, seen_difference_of(r.request.body));
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& host = r.path.at("host");
  const auto boot = co_await accept_refused_boot(ports, r, seen);
  auto record = record_of(r, "host.approve", host).ended(boot);
  record.detail = with_behalf(boot ? audit_text_of(*boot) : record.detail, whom);
  ports.audit(std::move(record));
  if (!boot)
    co_return boot.failure();
  protocol::approval approved{host, boot->image, boot->change, boot->id};
  if (boot->announced)
    approved.next_boot = true;
  co_return json_answer(protocol::encode(approved));
}

async<http::response> withdraw_boot(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& host = r.path.at("host");
  const auto& id = r.path.at("id");
  const auto what = audit_text_of(*ports.config->load(), host, id);
  const boots_change remove = [&id](host_boots all) {
    return attestation::without_boot(std::move(all), id);
  };
  const auto stored = co_await change_boots(ports, r, remove);
  auto record = record_of(r, "host.withdraw", host).ended(stored);
  record.detail = with_behalf(what + (record.detail.empty() ? "" : ": " + record.detail), whom);
  ports.audit(std::move(record));
  if (!stored)
    co_return stored.failure();
  co_return json_answer(bj::object{{"host", host}, {"id", id}});
}

} // namespace

void node_api::add_host_boot_routes() {
  const std::string host = "/attestation/v1/hosts/{host}";
  add_async(
      "POST", host + "/approve", access::administrator,
      "Accepts the boot that the host was refused for, of this host alone; {\"change\": TEXT, "
      "\"image\": NAME}: only if it still differs so",
      approve_boot);
  add_async("DELETE", host + "/boots/{id}", access::administrator,
            "Withdraws a boot that is accepted of the host alone; tokens for it end at once",
            withdraw_boot);
}

} // namespace custos::gateway
