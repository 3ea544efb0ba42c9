#include "actors/coordinator/members/admission.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::size_t admissions_at_once_max = 64;
constexpr std::size_t host_tpm_answer_bytes_max = 1U << 20U;

async<bj::object> read_host_tpm(const rooms& in, task_ptr run, member host, std::string path) {
  http::call get("GET", "/host/v1/tpm" + path);
  const auto body = co_await in.calls.any(run, std::vector<member>(1, host), std::move(get));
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

later<bool> admit_and_record(const rooms& in, cluster_nodes nodes, member host) {
  const auto admitted = co_await admit_host(in, nullptr, nodes, host);
  if (admitted && !*admitted)
    co_return false;
  audit_record record{"coordinator", "", "custos:Hosts.admit", host.id, "", ""};
  in.audit(record.ended(admitted));
  co_return admitted.ok();
}

} // namespace

bool has_open_enrolment(const bj::object& settings) {
  const auto* const open = settings.if_contains("open_enrolment");
  return open == nullptr || !open->is_bool() || open->get_bool();
}

async<bytes> endorsement_key_of(const rooms& in, task_ptr run, member host) {
  auto answer = co_await read_host_tpm(in, run, host, "/identity");
  if (!answer && answer.failure().code == errc::not_found)
    answer = co_await default_endorsement_key(in, run, host);
  if (!answer) {
    auto failed = answer.failure();
    failed.message = "cannot read the endorsement key of " + host.id + ": " + failed.message;
    co_return failed;
  }
  const auto pem = json::text_of(*answer, "public_key");
  CUSTOS_CO_TRY(const auto key, crypto::public_key_from_pem(as_bytes(pem)));
  co_return to_bytes(crypto::sha256(key.spki_der()));
}

async<bool> admit_host(const rooms& in, task_ptr run, cluster_nodes nodes, member host) {
  CUSTOS_CO_TRY(const auto bound, co_await nodes.read_if_there("hosts", host.id));
  if (!bound.empty())
    co_return false;
  CUSTOS_CO_TRY(const auto ek, co_await endorsement_key_of(in, run, host));
  bj::object binding;
  binding["ek_spki_sha256"] = crypto::hex(ek);
  const auto made = co_await nodes.create("hosts", host.id, bj::serialize(binding));
  if (!made && made.failure().code != errc::already_exists)
    co_return made.failure();
  co_return made.ok();
}

later<void> admit_new_members(const rooms& in, std::vector<member> hosts) {
  for (const auto& cluster : in.authorities.ids()) {
    auto nodes = in.authorities.nodes_of(cluster);
    if (!nodes)
      continue;
    // Adding a host must work while the nodes are down. If their enrolment is closed, they refuse
    // the host later with a message that names the command to admit it.
    const auto settings = co_await nodes->read("settings", "settings");
    if (!settings || has_open_enrolment(*settings))
      continue;
    for (std::size_t first = 0; first < hosts.size(); first += admissions_at_once_max) {
      std::vector<later<bool>> batch;
      for (auto i = first; i < std::min(hosts.size(), first + admissions_at_once_max); ++i)
        batch.push_back(admit_and_record(in, *nodes, hosts[i]));
      co_await together(std::move(batch));
    }
    co_await in.authorities.bring_up_to_date(nullptr, cluster, 1);
  }
  co_await return_to_disk(in.disk);
}

} // namespace custos::coordinator
