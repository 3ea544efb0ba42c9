// Routes of the node API about boots that are accepted of one host alone (docs/hosts/boots.md).

#include "actors/attestation/boot/accepted_boots.hpp"
#include "actors/attestation/boot/next_boot.hpp"
#include "actors/attestation/hosts/host_table.hpp"
#include "actors/audit/changes/logged_change.hpp"
#include "actors/gateway/node_api.hpp"
#include "actors/gateway/routes/waiting_approval.hpp"
#include "actors/gateway/serving/behalf_detail.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/change_text.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::gateway {

namespace bj = boost::json;

namespace {

constexpr std::size_t approval_bytes_max = 65536;
constexpr unsigned boots_attempts_max = 5;

/// What the caller has seen, and means.
struct seen_difference {
  std::optional<std::string> change;
  std::optional<std::string> image;
  std::optional<std::string> boot; ///< As in protocol::node_question.
  /// The same change as the coordinator has shown it, since it knows the boots of all nodes.
  std::optional<std::string> described;
  std::optional<bool> overrule;
};

result<seen_difference> seen_difference_of(std::string_view body) {
  seen_difference out;
  if (body.empty())
    return out;
  CUSTOS_TRY(auto o, json::parse_object(body, approval_bytes_max));
  CUSTOS_TRY(out.change, o.optional_string("change", approval_bytes_max));
  CUSTOS_TRY(out.image, o.optional_string("image", approval_bytes_max));
  CUSTOS_TRY(out.boot, o.optional_string("boot", object_name_bytes_max));
  CUSTOS_TRY(out.described, o.optional_string("described", approval_bytes_max));
  CUSTOS_TRY(out.overrule, o.optional_boolean("overrule"));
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

error differs_by_now(const char* field, const accepted_boot& now) {
  return field_error(errc::revision_conflict, field,
                     "the host differs in another way by now, from base image " + now.image + ": " +
                         now.change + "; approve that if it is as it should be");
}

/// Fails unless the caller has seen this boot. The command line describes a host whose TPM is not
/// trusted yet and cannot know its approvals, so it may send `whole_digest`.
result<void> check_same(const seen_difference& seen, const accepted_boot& now,
                        const std::string& id, std::string_view whole_digest = {}) {
  if (seen.image && *seen.image != now.image)
    return differs_by_now("/image", now);
  if (seen.change && !is_same_change(*seen.change, now.change) &&
      (whole_digest.empty() || attestation::split_change(*seen.change).digest != whole_digest))
    return differs_by_now("/change", now);
  if (seen.described && !is_same_change(*seen.described, now.change))
    return differs_by_now("/described", now);
  if (seen.boot && *seen.boot != id)
    return differs_by_now("/boot", now);
  return {};
}

/// Removes the rejection with this id. Fails if there is one and the caller does not overrule it.
result<void> lift_rejection(host_boots& all, const std::string& id, const seen_difference& seen) {
  const auto* const rejection = attestation::rejection_of(all, id);
  if (rejection != nullptr && seen.overrule != true)
    return field_error(errc::revision_conflict, "/overrule",
                       "this boot was rejected " + attestation::rejection_in_words(*rejection) +
                           ". To overrule that, run `custos host approve " +
                           text::shell_operand(all.host) + "`");
  std::erase_if(all.rejected, [&id](const rejected_boot& one) { return one.id == id; });
  return {};
}

result<void> check_still_announced(const host_boots& all, const std::string& id) {
  if (all.waiting && all.waiting->boot.id == id)
    return {};
  return field_error(errc::revision_conflict, "/change",
                     "the host has announced another boot meanwhile. Repeat the command");
}

using boots_change = std::function<result<host_boots>(host_boots)>;

/// Applies `change` to the host's approved boots and stores them. If another writer was first, it
/// tries again with the newest configuration.
async<config_applied> change_boots(const node_ports& ports, const routed_request& r,
                                   const boots_change& change) {
  const auto& host = r.path.at("host");
  const await_configuration newest{.linearizable = true};
  for (unsigned attempt = 1;; ++attempt) {
    CUSTOS_CO_TRY(const auto changed, change(stored_boots_of(*ports.config->load(), host)));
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
                                         const seen_difference& seen, const undecided_boot& found) {
  auto next = *found.announced;
  if (!seen.change)
    co_return make_error(
        errc::revision_conflict,
        "there is nothing to approve of the running boot. The host has announced this next one: " +
            next.change + ". To approve that, send its `change`");
  auto& boot = next.boot;
  boot.change = next.change;
  boot.by = r.principal;
  CUSTOS_CO_CHECK(check_same(seen, boot, boot.id));
  const boots_change add = [&](host_boots all) -> result<host_boots> {
    CUSTOS_CHECK(check_still_announced(all, next.boot.id));
    CUSTOS_CHECK(lift_rejection(all, found.rejection_id, seen));
    return attestation::with_next_boot(all, all.ek_spki_sha256, next.running, next.boot);
  };
  CUSTOS_CO_CHECK(co_await change_boots(ports, r, add));
  co_return boot;
}

async<accepted_boot> accept_refused_boot(const node_ports& ports, const routed_request& r,
                                         const seen_difference& seen) {
  CUSTOS_CO_TRY(const auto found, co_await find_undecided_boot(ports, r.path.at("host")));
  if (found.announced)
    co_return co_await accept_waiting_boot(ports, r, seen, found);
  CUSTOS_CO_TRY(auto refused, found.refused);
  CUSTOS_CO_CHECK(check_same(seen, refused.boot, found.id(), refused.whole_digest));
  refused.boot.by = r.principal;
  if (seen.described)
    refused.boot.change = *seen.described;
  const boots_change add = [&](host_boots all) -> result<host_boots> {
    CUSTOS_CHECK(lift_rejection(all, found.rejection_id, seen));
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

struct rejection_request {
  std::optional<std::string> reason, boot;
};

result<rejection_request> rejection_request_of(std::string_view body) {
  rejection_request out;
  if (body.empty())
    return out;
  CUSTOS_TRY(auto o, json::parse_object(body, approval_bytes_max));
  CUSTOS_TRY(out.reason, o.optional_string("reason", attestation::rejection_reason_bytes_max));
  CUSTOS_TRY(out.boot, o.optional_string("boot", object_name_bytes_max));
  CUSTOS_CHECK(o.finish());
  return out;
}

/// Fails unless a boot waits, is the one that the caller means, and can be rejected.
result<void> check_rejectable(const config_snapshot& config, const undecided_boot& found,
                              const rejection_request& wanted) {
  if (config.version.number < cluster_version_boot_facts)
    return make_error(errc::unsupported, std::string(attestation::rejections_need_upgrade));
  if (found.rejection_id.empty())
    return make_error(errc::not_found,
                      "no boot of this host waits for a decision" +
                          (found.refused ? "" : ": " + found.refused.failure().message));
  if (wanted.boot && *wanted.boot != found.id())
    return field_error(errc::revision_conflict, "/boot",
                       "the host waits with another boot by now. Repeat the command");
  return {};
}

/// Adds the rejection, unless the boot has been approved or replaced meanwhile.
result<host_boots> add_rejection(host_boots all, const undecided_boot& found,
                                 const rejected_boot& rejection, byte_view bound_key) {
  if (found.announced)
    CUSTOS_CHECK(check_still_announced(all, found.announced->boot.id));
  if (attestation::rejection_of(all, rejection.id) != nullptr ||
      (found.refused && all.ek_spki_sha256 == found.refused->ek_spki_sha256 &&
       std::ranges::count(all.boots, found.refused->boot.id, &accepted_boot::id) != 0))
    return make_error(errc::revision_conflict,
                      "somebody else has just decided on this boot. Repeat the command");
  // An existing key stays, or the approvals of a former TPM would pass to this one.
  if (all.ek_spki_sha256.empty())
    all.ek_spki_sha256 = to_bytes(bound_key);
  return attestation::with_rejection(std::move(all), rejection);
}

/// Returns the host's endorsement key, or zeros if it is not bound yet.
bytes bound_key_of(const config_snapshot& config, const std::string& host) {
  const auto bound = config.hosts.find(host);
  return bound == config.hosts.end() ? bytes(sizeof(crypto::sha256_digest))
                                     : bound->second.ek_spki_sha256;
}

protocol::boot_rejection rejection_answer(const std::string& host, const undecided_boot& found,
                                          const rejected_boot& rejection) {
  protocol::boot_rejection out{host, rejection.id, rejection.by, rejection.since, rejection.reason};
  if (found.announced) {
    out.change = found.announced->change;
    out.next_boot = true;
  } else if (found.refused) {
    out.change = found.refused->boot.change;
  }
  return out;
}

async<protocol::boot_rejection> store_rejection(const node_ports& ports, const routed_request& r,
                                                const rejection_request& wanted, std::string by) {
  const auto& host = r.path.at("host");
  CUSTOS_CO_TRY(const auto found, co_await find_undecided_boot(ports, host));
  const auto config = ports.config->load();
  CUSTOS_CO_CHECK(check_rejectable(*config, found, wanted));
  const auto stored = stored_boots_of(*config, host);
  if (const auto* const earlier = attestation::rejection_of(stored, found.rejection_id)) {
    auto out = rejection_answer(host, found, *earlier);
    out.was_rejected = true;
    co_return out;
  }
  const rejected_boot rejection{found.rejection_id, std::move(by), ports.now(),
                                wanted.reason.value_or(""), found.rejection_marks};
  const boots_change add = [&](host_boots all) {
    return add_rejection(std::move(all), found, rejection, bound_key_of(*config, host));
  };
  CUSTOS_CO_CHECK(co_await change_boots(ports, r, add));
  co_return rejection_answer(host, found, rejection);
}

async<http::response> reject_boot(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto wanted, rejection_request_of(r.request.body));
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& by = whom.name.empty() ? r.principal : whom.name;
  const bool is_believed = by == r.principal || r.principal == audit::coordinator_actor;
  const auto shown_by = is_believed ? by : r.principal;
  const auto done = co_await store_rejection(ports, r, wanted, shown_by);
  auto record = record_of(r, "host.reject", r.path.at("host")).ended(done);
  if (done)
    record.detail = done->id + (wanted.reason ? ": " + *wanted.reason : "");
  // The object at the end is always there, so that a reason cannot pose as it.
  record.detail = with_behalf(std::move(record.detail), {by, whom.task});
  ports.audit(std::move(record));
  if (!done)
    co_return done.failure();
  co_return json_answer(protocol::encode(*done));
}

/// Fails unless this node has refused the host for an older state of its TPM. A clone passes only
/// with `overrule`.
result<void> check_rollback_waits(const host_boots& all, const std::optional<host_record>& record,
                                  bool overrule) {
  const auto why =
      record ? received_refusal(record->last.check, record->last.message, record->last.cause)
             : error();
  if (why.reason != cause::rolled_back && why.reason != cause::cloned)
    return make_error(errc::not_found, all.host + " is not refused for a return to a snapshot. See "
                                                  "`custos host list`");
  if (why.reason == cause::cloned && !overrule)
    return field_error(errc::revision_conflict, "/overrule", why.message);
  return {};
}

async<config_applied> store_rollback(const node_ports& ports, const routed_request& r,
                                     bool overrule) {
  const auto& host = r.path.at("host");
  const auto config = ports.config->load();
  if (config->version.number < cluster_version_rollbacks)
    co_return make_error(errc::unsupported,
                         "a return to a snapshot can be approved only after all "
                         "servers are upgraded. Until then, run `custos host forget` "
                         "and `custos host admit`");
  const auto record = ports.hosts->find(host);
  const auto refused = ports.hosts->refused_state_of(host);
  const boots_change approve = [&](host_boots all) -> result<host_boots> {
    CUSTOS_CHECK(check_rollback_waits(all, record, overrule));
    if (!refused)
      return make_error(errc::revision_conflict,
                        "the node has restarted since it refused " + host +
                            ". Run `custos host attest`, and approve it again");
    if (all.ek_spki_sha256.empty())
      all.ek_spki_sha256 = bound_key_of(*config, host);
    const auto next = all.earliest ? all.earliest->rollbacks + 1 : 1;
    all.earliest = refused;
    all.earliest->rollbacks = std::max(refused->rollbacks, next);
    all.waiting.reset(); // The snapshot does not have the files that were announced.
    ++all.revision;
    return all;
  };
  co_return co_await change_boots(ports, r, approve);
}

async<http::response> approve_rollback(const node_ports& ports, const routed_request& r) {
  CUSTOS_CO_TRY(const auto seen, seen_difference_of(r.request.body));
  CUSTOS_CO_TRY(const auto whom, on_behalf_of(r.request));
  r.records_itself();
  const auto& host = r.path.at("host");
  const auto stored = co_await store_rollback(ports, r, seen.overrule == true);
  auto record = record_of(r, "host.approve_rollback", host).ended(stored);
  record.detail = with_behalf(std::move(record.detail), whom);
  ports.audit(std::move(record));
  if (!stored)
    co_return stored.failure();
  co_return json_answer(
      protocol::encode(protocol::approval{host, "", "its return to a snapshot", ""}));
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
  add_async("POST", host + "/approve", access::administrator,
            "Approves the waiting boot for this host only; `change` and `image`, if given, must "
            "still match that boot",
            approve_boot);
  add_async("GET", host + "/approval", access::auditor,
            "The host's waiting boot, and the providers that admit it before and after an approval",
            show_approval);
  add_async("POST", host + "/reject", access::administrator,
            "Rejects the host's waiting boot with a `reason`; `boot`, if given, must be its id",
            reject_boot);
  add_async("POST", host + "/approve-rollback", access::administrator,
            "Accepts an older state of the host's TPM once; a clone also needs `overrule`",
            approve_rollback);
  add_async("DELETE", host + "/boots/{id}", access::administrator,
            "Withdraws a boot that was approved for this host, and invalidates its tokens",
            withdraw_boot);
}

} // namespace custos::gateway
