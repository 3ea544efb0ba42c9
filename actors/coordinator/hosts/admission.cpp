#include "actors/coordinator/hosts/admission.hpp"

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/changes/guard.hpp"
#include "actors/coordinator/configuration/object_list.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/strings.hpp"
#include "messages/host_identity.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t admissions_at_once_max = 64;
constexpr std::size_t host_tpm_answer_bytes_max = 1U << 20U;
/// If a TPM needs longer to make its keys, the next round finds them made.
constexpr std::chrono::seconds slow_keys_time{75};

async<bj::object> read_host_tpm(const rooms& in, task_ptr run, member host, std::string path,
                                std::chrono::milliseconds extra_time = {}) {
  http::call get("GET", "/host/v1/tpm" + path);
  const auto body =
      co_await in.calls.any(run, std::vector<member>(1, host), std::move(get), extra_time);
  if (!body)
    co_return body.failure();
  CUSTOS_CO_TRY(auto answer, json::parse_any(*body, host_tpm_answer_bytes_max));
  if (!answer.is_object())
    co_return make_error(errc::internal, "unexpected answer of the host: expected its TPM");
  co_return std::move(answer.get_object());
}

/// An agent of 4cbb865 does not report which key it uses. By default it is the first one that has a
/// certificate, or else the RSA key.
async<bj::object> default_endorsement_key(const rooms& in, task_ptr run, member host) {
  auto rsa = co_await read_host_tpm(in, run, host, "/endorsement-keys/rsa-2048");
  if (rsa ? rsa->contains("certificate") : rsa.failure().code != errc::not_found)
    co_return rsa;
  auto ecc = co_await read_host_tpm(in, run, host, "/endorsement-keys/ecc-p256");
  co_return ecc && ecc->contains("certificate") ? ecc : rsa;
}

async<proved_tpm> reported_tpm(const rooms& in, task_ptr run, member host) {
  auto answer = co_await read_host_tpm(in, run, host, "/identity");
  if (!answer && answer.failure().code == errc::not_found)
    answer = co_await default_endorsement_key(in, run, host);
  CUSTOS_CO_CHECK(answer);
  const auto pem = json::text_of(*answer, "public_key");
  CUSTOS_CO_TRY(const auto key, crypto::public_key_from_pem(as_bytes(pem)));
  proved_tpm out;
  out.keys.push_back(crypto::hex(crypto::sha256(key.spki_der())));
  co_return out;
}

async<proved_tpm> challenge_member(const rooms& in, member host, bool with_slow_keys = false) {
  auto asked = with_slow_keys ? read_host_tpm(in, nullptr, host, "/proofs/all", slow_keys_time)
                              : read_host_tpm(in, nullptr, host, "/proofs");
  CUSTOS_CO_TRY(const auto document, co_await std::move(asked));
  auto shown = protocol::decode<protocol::shown_tpm>(document);
  shown.keys.resize(std::min(shown.keys.size(), tpm_keys_max));
  const auto secret = crypto::random_secret(sizeof(crypto::sha256_digest));
  const claimant who{host.id};
  for (auto& key : shown.keys) {
    CUSTOS_CO_TRY(auto challenge, challenge_for(secret.reveal_secret(), who, key, shown.ak_name));
    challenge.kind = key.kind;
    http::call post("POST", "/host/v1/tpm/proofs", bj::serialize(protocol::encode(challenge)));
    const auto answer =
        co_await in.calls.any(nullptr, std::vector<member>(1, host), std::move(post));
    if (answer)
      key.proof = json::text_of(json::parsed_object(*answer).value_or(bj::object()), "proof");
    else if (key.kind.empty()) // Another key may need a password that the agent does not have.
      co_return answer.failure();
  }
  co_return check_tpm_proofs(secret.reveal_secret(), who, shown);
}

/// Lets hosts enrol again that were removed before they were ever bound.
async<> end_removals(const cluster_nodes& nodes, const std::vector<member>& hosts) {
  CUSTOS_CO_TRY(const bool has_objects, co_await nodes.has_version(cluster_version_identities));
  if (!has_objects)
    co_return result<void>();
  CUSTOS_CO_TRY(const auto all, co_await nodes.read_all("quarantines"));
  protocol::config_writes writes;
  for (const auto& one : all.objects)
    if (decode_stored<host_quarantine>(one.document).until_admission &&
        member_named(hosts, one.name))
      writes.push_back(
          {object_kind::quarantine, one.name, "", protocol::digest_of_document(one.document)});
  co_return co_await nodes.write_all(std::move(writes));
}

/// Returns false if the host should be asked again later, because it is away or has an old agent.
later<bool> record_keys_of(const rooms& in, cluster_nodes nodes, member host) {
  auto tpm = co_await challenge_member(in, host);
  if (!tpm || (tpm->keys.size() == 1 && !tpm->has_slow_keys))
    co_return tpm.ok();
  auto known = co_await read_host_objects(nodes, host.id);
  const auto is_bound = [&] {
    return tpm && known && known->is_bound_to(*tpm) && !known->bound().removed;
  };
  // Slow work on another TPM would delay the `replace-tpm` that it is waiting for.
  if (is_bound() && tpm->has_slow_keys) {
    tpm = co_await challenge_member(in, host, true);
    known = co_await read_host_objects(nodes, host.id);
  }
  if (!is_bound() || tpm->has_slow_keys)
    co_return false;
  const auto written = co_await nodes.write_all(plan_admission(*known, *tpm, false));
  in.audit(
      audit_record{"coordinator", "", "custos:Hosts.recordKeys", host.id, "", ""}.ended(written));
  co_return written.ok() || written.failure().code == errc::forbidden;
}

later<bool> admit_and_record(const rooms& in, cluster_nodes nodes, member host,
                             admission_by reason) {
  const auto admitted = co_await admit_host(in, nullptr, nodes, host, reason);
  if (admitted && !*admitted)
    co_return false;
  audit_record record{"coordinator", "", "custos:Hosts.admit", host.id, "", ""};
  in.audit(record.ended(admitted));
  co_return admitted.ok();
}

/// Returns the listening hosts that have neither a binding nor a TPM with which they left.
async<std::set<std::string>> hosts_without_known_tpm(const rooms& in, const cluster_nodes& nodes,
                                                     const std::vector<member>& hosts) {
  std::set<std::string> out;
  for (const auto& host : hosts) {
    CUSTOS_CO_TRY(const auto left_with, in.known->last_tpm(host));
    if (left_with.empty() && host.url != protocol::outbound_url)
      out.insert(host.id);
  }
  if (out.size() > admissions_at_once_max) {
    list_order order{{}, "hosts"};
    order.each = [&out](const kept_object& one) {
      out.erase(one.name);
      return true;
    };
    CUSTOS_CO_CHECK(co_await nodes.list(std::move(order)));
    co_return out;
  }
  for (const auto& name : std::set(out)) {
    CUSTOS_CO_TRY(const auto binding, co_await nodes.read_if_there("hosts", name));
    if (!binding.empty())
      out.erase(name);
  }
  co_return out;
}

} // namespace

async<std::string> describe_unknown_tpms(const rooms& in, const cluster_nodes& nodes,
                                         const std::vector<member>& hosts) {
  constexpr std::size_t named_hosts_max = 5;
  CUSTOS_CO_TRY(const auto unknown, co_await hosts_without_known_tpm(in, nodes, hosts));
  if (unknown.empty())
    co_return std::string();
  std::vector<std::string> names(unknown.begin(), unknown.end());
  if (names.size() > named_hosts_max) {
    names.resize(named_hosts_max);
    names.push_back("and " + std::to_string(unknown.size() - named_hosts_max) + " more");
  }
  co_return "The site knows no TPM of " + text::joined(names) +
      ", so it admits whichever TPM answers at the address. To approve a certain one, first run "
      "`custos host bind`.";
}

async<> approve_unknown_tpms(const rooms& in, task_ptr run, const std::vector<member>& hosts) {
  for (const auto& cluster : in.authorities.ids()) {
    auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes)
      continue;
    const auto settings = co_await nodes->read("settings", "settings");
    if (!settings || has_open_enrolment(*settings))
      continue;
    CUSTOS_CO_TRY(const auto warning, co_await describe_unknown_tpms(in, *nodes, hosts));
    nodes->work_for(run);
    if (!warning.empty())
      CUSTOS_CO_CHECK(co_await require_consent(*nodes, warning));
  }
  co_return result<void>();
}

bool has_open_enrolment(const bj::object& settings) {
  return cluster::decode_object<attestation_settings>(settings).open_enrolment;
}

async<proved_tpm> tpm_of_member(const rooms& in, task_ptr run, member host) {
  // These calls are no part of the task, which would answer a new challenge with an old proof.
  auto out = co_await challenge_member(in, host);
  if (!out && out.failure().code == errc::not_found)
    out = co_await reported_tpm(in, run, host);
  if (!out)
    out.failure().message.insert(0, "cannot read the endorsement key of " + host.id + ": ");
  co_return out;
}

async<> admit_tpm(const cluster_nodes& nodes, const host_objects& known, const proved_tpm& tpm,
                  bool is_new_member) {
  CUSTOS_CO_TRY(const auto settings, co_await nodes.read_if_there("settings", "settings"));
  CUSTOS_CO_CHECK(
      co_await nodes.write_all(plan_admission(known, tpm, has_open_enrolment(settings))));
  if (!is_new_member || !known.binding.empty() || !known.has_identities)
    co_return result<void>();
  const std::string suffix = ".former";
  const keyprovider::register_move entries{
      known.host, known.host.substr(0, object_name_bytes_max - suffix.size()) + suffix,
      tpm.keys.front().substr(0, 2 * sizeof(owner_id))};
  co_return co_await move_registered_keys(nodes, entries);
}

async<bool> admit_host(const rooms& in, task_ptr run, cluster_nodes nodes, member host,
                       admission_by reason) {
  CUSTOS_CO_TRY(const auto known, co_await read_host_objects(nodes, host.id));
  if (!known.binding.empty() && !known.has_identities)
    co_return false;
  CUSTOS_CO_TRY(const auto tpm, co_await tpm_of_member(in, run, host));
  CUSTOS_CO_TRY(const auto left_with, in.known->last_tpm(host));
  const bool is_known_tpm = !known.binding.empty() || std::ranges::count(tpm.keys, left_with) != 0;
  const bool is_other_tpm = !is_known_tpm && !left_with.empty();
  // An outbound host has no address, so its certificate alone would decide which machine it is.
  if (reason == admission_by::addition &&
      (is_other_tpm || (!is_known_tpm && host.url == protocol::outbound_url)))
    co_return make_error(errc::forbidden,
                         host.id + " is not known with the endorsement key " + tpm.keys.front() +
                             ". If it is the right machine, run `custos host admit " + host.id +
                             "`");
  const bool is_new_member = reason != admission_by::command;
  if (!is_new_member && (known.forgotten.empty() ? is_other_tpm : known.had_other_tpm(tpm))) {
    const auto warning = host.id + " has another TPM than before, with the endorsement key " +
                         tpm.keys.front() +
                         ". Any machine with a copy of its disk can answer in its name, and gets "
                         "its groups' keys once it is admitted.";
    CUSTOS_CO_CHECK(co_await require_consent(nodes, warning));
  }
  CUSTOS_CO_CHECK(co_await admit_tpm(nodes, known, tpm, is_new_member));
  // A backup from before the host's removal must know its TPM too.
  const bool is_unbound = known.binding.empty();
  if (is_unbound && host.url != protocol::outbound_url) {
    CUSTOS_CO_CHECK(in.known->keep_last_tpm(host, tpm.keys.front()));
  }
  co_return is_unbound;
}

later<void> admit_new_members(const rooms& in, std::vector<member> hosts, admission_by reason) {
  for (const auto& cluster : in.authorities.ids()) {
    auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes)
      continue;
    // Adding a host must work while the nodes are down. If their enrolment is closed, they refuse
    // the host later with a message that names the command to admit it.
    const auto settings = co_await nodes->read("settings", "settings");
    if (!settings)
      continue;
    if (const auto ended = co_await end_removals(*nodes, hosts); !ended)
      in.audit(audit_record{"coordinator", "", "custos:Hosts.admit", cluster, "", ""}.ended(ended));
    if (has_open_enrolment(*settings))
      continue;
    for (std::size_t first = 0; first < hosts.size(); first += admissions_at_once_max) {
      std::vector<later<bool>> batch;
      for (auto i = first; i < std::min(hosts.size(), first + admissions_at_once_max); ++i)
        batch.push_back(admit_and_record(in, *nodes, hosts[i], reason));
      co_await together(std::move(batch));
    }
    co_await in.authorities.bring_up_to_date(nullptr, cluster, 1);
  }
}

later<void> record_further_keys(const rooms& in, std::string cluster,
                                std::set<std::string>& asked) {
  const auto nodes = in.authorities.nodes_of(cluster);
  if (!nodes)
    co_return;
  if (const auto is_upgraded = co_await nodes->has_version(cluster_version_identities);
      !is_upgraded || !*is_upgraded)
    co_return;
  std::vector<member> hosts;
  std::vector<std::string> bindings; // A host with a new TPM has to be asked again.
  list_order order{{}, "hosts"};
  order.each = [&](const kept_object& one) {
    if (one.document.find(R"("other_keys":)") != std::string::npos)
      return true;
    auto binding = crypto::base64url(crypto::sha256(as_bytes(one.name + " " + one.document)));
    if (!asked.contains(binding))
      if (auto host = trusted_host(*in.known, one.name)) {
        hosts.push_back(*std::move(host));
        bindings.push_back(std::move(binding));
      }
    return true;
  };
  if (const auto listed = co_await nodes->list(std::move(order)); !listed)
    co_return; // The next round tries again.
  for (std::size_t first = 0; first < hosts.size(); first += admissions_at_once_max) {
    std::vector<later<bool>> batch;
    for (auto i = first; i < std::min(hosts.size(), first + admissions_at_once_max); ++i)
      batch.push_back(record_keys_of(in, *nodes, hosts[i]));
    const auto answered = co_await together(std::move(batch));
    for (std::size_t i = 0; i < answered.size(); ++i)
      if (answered[i])
        asked.insert(bindings[first + i]);
  }
}

} // namespace custos::coordinator
