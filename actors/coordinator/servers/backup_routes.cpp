// The coordinator's own backup: inventory, registries, desired states, and its TLS identity if it
// made that itself.

#include "actors/coordinator/actor_calls.hpp"
#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/browsers/cluster_backup.hpp"
#include "actors/coordinator/changes/consent.hpp"
#include "actors/coordinator/rooms.hpp"
#include "actors/coordinator/servers/backup_destination.hpp"
#include "actors/coordinator/servers/coordinator_keys.hpp"
#include "actors/gateway/serving/backup_route.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/printable.hpp"

namespace custos::coordinator {

using p = privilege;

namespace {

async<reply> back_up_coordinator(const rooms& in, call& c, gateway::backup_recipient whose) {
  c.describe("for " + whose.thumbprint);
  c.about.outcome = "asked";
  in.audit(c.about);
  // Earlier releases of `custos` refuse a backup with this section.
  const bool with_principal = c.request.query.contains("with-principal");
  std::vector<crypto::key> to(1, whose.key);
  if (const auto pem = in.known->recovery().public_key;
      !pem.empty() && c.request.query.contains(protocol::with_recovery_parameter)) {
    CUSTOS_CO_TRY(to.emplace_back(), crypto::public_key_from_pem(as_bytes(pem)));
  }
  const auto begin = [&](auto done) { in.make_backup(to, with_principal, std::move(done)); };
  CUSTOS_CO_TRY(auto file, co_await awaited<result<std::string>>(in, begin));
  if (!c.request.query.contains(protocol::sends_receipt_parameter))
    in.count_backup(false);
  co_return reply(gateway::backup_answer(std::move(file)));
}

/// With ?cluster=ID, the receipt is also for the backup of that cluster.
async<> take_backup_receipt(const rooms& in, call& c) {
  if (const auto cluster = c.request.query.find("cluster"); cluster != c.request.query.end()) {
    CUSTOS_CO_CHECK(co_await relay_backup_receipt(in, c, cluster->second));
  }
  in.count_backup(true);
  co_return result<void>();
}

boost::json::object shown_recovery(const rooms& in) {
  const auto setting = in.known->recovery();
  boost::json::array servers;
  for (const auto& one :
       in.group == nullptr ? group_status().coordinators : in.group->status().coordinators)
    if (setting.secret_on.contains(one.name))
      servers.emplace_back(one.name);
  boost::json::object out{{"recipient", setting.public_key}, {"secret_on", std::move(servers)}};
  if (const auto gone = removed_secret_holders(in); !gone.empty())
    out["secret_on_removed"] = boost::json::array(gone.begin(), gone.end());
  return out;
}

async<> set_recovery_key(const rooms& in, call& c, gateway::backup_recipient key) {
  c.about.object = key.thumbprint;
  if (const auto before = in.known->recovery().public_key;
      !before.empty() && before != key.key.public_pem()) {
    CUSTOS_CO_CHECK(require_consent(
        c, "This replaces the recovery secret, so the old one will not open later backups."));
  }
  co_return in.known->change_recovery([&](recovery_setting& setting) {
    if (std::exchange(setting.public_key, key.key.public_pem()) != key.key.public_pem()) {
      setting.former_secret_on.merge(std::exchange(setting.secret_on, {}));
      setting.last_rehearsal = {};
    }
  });
}

async<reply> show_local_backup_plan(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto server, calling_coordinator(in, c.request.peer));
  auto out = shown_recovery(in);
  out["is_active"] = server.is_active;
  out["mark"] = in.backup_mark();
  if (!in.known->recovery().destination.empty()) {
    if (auto place = open_destination(in))
      out["destination"] = *std::move(place);
    else
      out["destination_problem"] = place.failure().message;
  }
  auto& urls = out["nodes"].emplace_array();
  for (const auto& node : in.authorities.all_nodes())
    urls.emplace_back(node.at.url);
  co_return out;
}

async<reply> back_up_locally(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto server, calling_coordinator(in, c.request.peer));
  c.about.actor = "root-on-" + server.name;
  CUSTOS_CO_TRY(const auto whose, gateway::read_backup_recipient(c.request.body));
  CUSTOS_CO_CHECK(in.known->change_recovery([&](recovery_setting& setting) {
    setting.secret_on.erase(server.name);
    if (c.request.query.contains("has-secret"))
      setting.secret_on.insert(server.name);
    setting.former_secret_on.erase(server.name);
    if (c.request.query.contains("has-former-secret"))
      setting.former_secret_on.insert(server.name);
  }));
  co_return co_await back_up_coordinator(in, c, whose);
}

result<protocol::backup_night> read_backup_night(std::string_view body) {
  constexpr std::size_t given_bytes_max = 8192;
  CUSTOS_TRY(auto given, json::parse_object(body, given_bytes_max));
  protocol::backup_night out;
  CUSTOS_TRY(out.is_stored, given.boolean("is_stored"));
  CUSTOS_TRY(const auto problem, given.optional_string("problem", given_bytes_max));
  CUSTOS_TRY(const auto is_hook_running, given.optional_boolean("is_hook_running"));
  out.is_hook_running = is_hook_running.value_or(false);
  CUSTOS_TRY(const auto is_copied, given.optional_boolean("is_copied"));
  out.is_copied = is_copied.value_or(false);
  out.problem = text::printable(problem.value_or(""), protocol::night_problem_bytes_max);
  return out;
}

void note_backup_outcome(call& c, const char* member, bool has_worked, const std::string& problem) {
  std::vector<audit::member_change> outcome{{member, nullptr, has_worked}};
  if (!problem.empty())
    outcome.push_back({"problem", nullptr, boost::json::string(problem)});
  c.note_changes(std::move(outcome));
}

async<> record_backup_night(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto server, calling_coordinator(in, c.request.peer));
  c.about.actor = "root-on-" + server.name;
  CUSTOS_CO_TRY(auto night, read_backup_night(c.request.body));
  night.server = server.name;
  night.at = in.now();
  c.describe((night.is_stored ? "stored" : "not stored") +
             (night.problem.empty() ? "" : ": " + night.problem));
  note_backup_outcome(c, "is_stored", night.is_stored, night.problem);
  if (night.is_stored)
    in.count_backup(true);
  const auto group = in.group->status().coordinators;
  co_return in.known->change_recovery([&](recovery_setting& setting) {
    std::erase_if(setting.nights, [&group](const auto& one) {
      return std::ranges::count(group, one.first, &group_coordinator::name) == 0;
    });
    // From now on, the silence of a server that has never reported is noticed too.
    for (const auto& one : group)
      setting.nights.try_emplace(one.name, protocol::backup_night{.server = one.name,
                                                                  .at = night.at,
                                                                  .is_stored = true,
                                                                  .problem = "",
                                                                  .is_awaited = true});
    setting.nights[night.server] = night;
    if (night.is_copied)
      setting.last_copy = night.at;
  });
}

bool is_ca_of_site(const rooms& in, const std::string& pem) {
  const auto ca = crypto::certificate_from_pem(as_bytes(pem));
  crypto::verify_options as_client;
  as_client.use = crypto::purpose::tls_client;
  as_client.now = in.now();
  return ca && crypto::verify_chain(in.client_certificate, {}, {*ca}, as_client);
}

/// Fails for a backup of another site, or from before a rekey. One that does not open is recorded.
async<> record_rehearsal(const rooms& in, call& c) {
  CUSTOS_CO_TRY(const auto given, json::parse_any(c.request.body, pem_bytes_max));
  auto done = protocol::decode<protocol::backup_rehearsal>(json::object_in(given));
  if (done.problem.empty() && !is_ca_of_site(in, json::text_of(json::object_in(given), "ca")))
    co_return field_error(errc::invalid_argument, "/ca",
                          "the backup is of another site, or from before its last rekey");
  done.problem = text::printable(done.problem, protocol::night_problem_bytes_max);
  done.at = in.now();
  done.by = c.principal;
  done.has_passed = done.has_passed && done.failed == 0 && done.problem.empty();
  c.describe(done.has_passed ? "passed" : "failed");
  note_backup_outcome(c, "has_passed", done.has_passed, done.problem);
  co_return in.known->change_recovery([&done](auto& setting) { setting.last_rehearsal = done; });
}

} // namespace

void add_backup_operations(operations& to, const rooms& in) {
  to.act({"POST", "/custos/v1/backup", "coordinator.backup", p::back_up,
          "What this coordinator knows, sealed for the public key given"},
         gateway::read_backup_recipient, [&in](call& c, const gateway::backup_recipient& whose) {
           return back_up_coordinator(in, c, whose);
         });
  to.read({"GET", "/custos/v1/recovery-key", "", p::back_up,
           "The public key of the site's recovery secret, and the servers that store a passphrase"},
          [&in](call&) -> async<reply> { co_return shown_recovery(in); });
  to.act({"PUT", "/custos/v1/recovery-key", "custos:Backups.setRecoveryKey", p::manage_users,
          "Sets the public key to which the daily backups are encrypted"},
         gateway::read_backup_recipient, [&in](call& c, const gateway::backup_recipient& key) {
           return set_recovery_key(in, c, key);
         });
  to.read({"GET", "/custos/v1/local-backups", "", judges_callers,
           "The key and the nodes for a daily backup; the caller needs the key of a coordinator"},
          [&in](call& c) { return show_local_backup_plan(in, c); });
  to.act({"POST", "/custos/v1/local-backups", "coordinator.daily_backup", judges_callers,
          "A backup of the coordinator; the caller needs the key of a coordinator"},
         [&in](call& c) { return back_up_locally(in, c); });
  to.act({"POST", "/custos/v1/local-backups/outcomes", "coordinator.backup_night", judges_callers,
          "Records how a daily backup has ended; the caller needs the key of a coordinator"},
         [&in](call& c) { return record_backup_night(in, c); });
  to.act({"POST", "/custos/v1/backup/receipts", "coordinator.backup_stored", p::back_up,
          "Counts a backup that the caller has just stored and read back"},
         [&in](call& c) { return take_backup_receipt(in, c); });
  to.act({"POST", "/custos/v1/backup/rehearsals", "coordinator.rehearsed_backup", p::back_up,
          "Records the outcome of `custos backup rehearse`"},
         [&in](call& c) { return record_rehearsal(in, c); });
  add_cluster_backup_operations(to, in);
  add_destination_operations(to, in);
}

} // namespace custos::coordinator
