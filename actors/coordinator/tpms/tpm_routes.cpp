// The TPMs of hosts (ti.hosts.hardware): asked of the host itself, which is looked for in all
// trusted clusters. A host has one TPM.

#include "actors/coordinator/api/filter.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "adapters/http/query.hpp"
#include "adapters/jose/jose.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "messages/checks.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/host/tpm_documents.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <span>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::string_view only_tpm = "tpm0";
const std::string tpms = "/vcenter/trusted-infrastructure/hosts/{host}/hardware/tpm";
constexpr std::string_view unseal_operation = "ti.hosts.hardware.tpm:EndorsementKeys.unseal";
constexpr std::size_t tpm_answer_bytes_max = 8U << 20U;

/// What is expected of a member of a host's answer: a host is asked, not trusted.
struct field {
  std::string_view name;
  bj::kind kind;
  bool optional = false;
};
constexpr std::array<field, 7> tpm_fields{{{"major_version", bj::kind::int64},
                                           {"minor_version", bj::kind::int64},
                                           {"active", bj::kind::bool_},
                                           {"manufacturer", bj::kind::string, true},
                                           {"model", bj::kind::string, true},
                                           {"firmware_version", bj::kind::string, true},
                                           {"banks", bj::kind::array}}};
constexpr std::array<field, 5> log_fields{{{"type", bj::kind::string},
                                           {"data", bj::kind::string},
                                           {"truncated", bj::kind::bool_},
                                           {"banks", bj::kind::array},
                                           {"custos_details", bj::kind::string, true}}};
constexpr std::array<field, 8> key_fields{{{"type", bj::kind::string},
                                           {"public_area", bj::kind::string},
                                           {"name", bj::kind::string},
                                           {"qualified_name", bj::kind::string},
                                           {"public_key", bj::kind::string, true},
                                           {"certificate", bj::kind::string, true},
                                           {"manufacturer_certificate_uri", bj::kind::string, true},
                                           {"manufacturer_certificates", bj::kind::object, true}}};

error bad_answer() {
  return make_error(errc::internal, "unexpected answer of the host");
}

/// The members named, and no others.
result<bj::object> shaped(const bj::object& answer, std::span<const field> fields) {
  bj::object out;
  for (const auto& f : fields) {
    const auto* const v = answer.if_contains(f.name);
    if (v == nullptr && f.optional)
      continue;
    if (v == nullptr || v->kind() != f.kind)
      return bad_answer();
    out[f.name] = *v;
  }
  return out;
}

/// Whether a host cannot ask its TPM, cannot read its log, or does not obey this coordinator: for
/// the contract's callers the service is away. Only a TPM that keeps a secret back refuses them.
error as_contract_has_it(error e) {
  switch (e.code) {
  case errc::forbidden:
    if (e.check == checks::pcr_policy)
      return e;
    [[fallthrough]];
  case errc::unauthenticated:
  case errc::tpm_failure:
  case errc::io_failure:
  case errc::timeout:
    e.code = errc::unavailable;
    return e;
  case errc::unsupported:
    e.code = errc::internal; // the contract has no such error
    return e;
  default:
    return e;
  }
}

result<member> host_named(const inventory& known, const std::string& id) {
  std::vector<member> found;
  for (const auto& cluster : known.clusters())
    if (cluster.type == cluster_type::trusted)
      for (auto& m : known.members(cluster.id))
        if (m.id == id)
          found.push_back(std::move(m));
  if (found.empty())
    return field_error(errc::not_found, "host", "no trusted cluster has a host of that id");
  if (found.size() > 1)
    return field_error(errc::invalid_argument, "host",
                       "expected the id of one host: the clusters " + found[0].cluster + " and " +
                           found[1].cluster + " have one each");
  return found.front();
}

result<member> host_of(const call& r, const inventory& known) {
  CUSTOS_TRY(auto host, host_named(known, r.at("host")));
  const auto tpm = r.path.find("tpm");
  if (tpm != r.path.end() && tpm->second != only_tpm)
    return field_error(errc::not_found, "tpm", "the host has no TPM of that id");
  const auto key = r.path.find("key");
  if (key != r.path.end() && !is_object_name(key->second))
    return field_error(errc::not_found, "key", "the TPM has no endorsement key of that id");
  return host;
}

// ---- filters

struct tpm_filter {
  std::vector<std::int64_t> major_versions; ///< empty: any
  std::optional<bool> active;
};

result<tpm_filter> read_tpm_filter(const call& c) {
  const auto& r = c.request;
  CUSTOS_CHECK(check_parameters(r, {"major_versions", "active"}));
  tpm_filter out;
  for (const auto& given : http::values_of(r, "major_versions")) {
    const auto number = text::number_of<std::int64_t>(given);
    if (!number)
      return field_error(errc::invalid_argument, "major_versions", "expected integers");
    out.major_versions.push_back(*number);
  }
  if (const auto active = r.query.find("active"); active != r.query.end()) {
    if (active->second != "true" && active->second != "false")
      return field_error(errc::invalid_argument, "active", "expected true or false");
    out.active = active->second == "true";
  }
  return out;
}

bj::array tpm_summaries(const bj::object& tpm, const tpm_filter& filter) {
  const auto major = tpm.at("major_version").get_int64();
  const auto& wanted = filter.major_versions;
  const bool fits =
      (wanted.empty() || std::find(wanted.begin(), wanted.end(), major) != wanted.end()) &&
      (!filter.active || *filter.active == tpm.at("active").get_bool());
  if (!fits)
    return {};
  return {bj::object{{"tpm", only_tpm},
                     {"major_version", major},
                     {"minor_version", tpm.at("minor_version")},
                     {"active", tpm.at("active")}}};
}

result<std::vector<std::string>> read_key_filter(const call& c) {
  const auto& r = c.request;
  CUSTOS_CHECK(check_parameters(r, {"types"}));
  auto types = http::values_of(r, "types");
  for (const auto& type : types)
    if (type != "RSA_2048" && type != "ECC_NIST_P_256")
      return field_error(errc::invalid_argument, "types", "expected RSA_2048 or ECC_NIST_P_256");
  return types;
}

result<bj::array> endorsement_keys_of(const bj::object& answer,
                                      const std::vector<std::string>& types) {
  const auto* const ids = answer.if_contains("custos_endorsement_keys");
  if (ids == nullptr || !ids->is_array())
    return bad_answer();
  bj::array out;
  for (const auto& id : ids->get_array()) {
    const auto type =
        id.is_string() ? host::endorsement_key_type(id.get_string()) : std::string_view();
    if (type.empty())
      return bad_answer();
    if (types.empty() || std::find(types.begin(), types.end(), type) != types.end())
      out.push_back(bj::object{{"key", id}, {"type", type}});
  }
  return out;
}

/// The secret as a JSON string. What is here of it is wiped; the HTTP server wipes the answer.
result<reply> opened(const bj::object& answer, const crypto::key& own) {
  const auto* const jwe = answer.if_contains("jwe");
  if (jwe == nullptr || !jwe->is_string())
    return bad_answer();
  auto secret = jose::decrypt_ecdh_es_a256kw(own, jwe->get_string());
  if (!secret)
    return bad_answer();
  const auto text = crypto::base64_of(*secret);
  std::string out;
  out.reserve(std::max<std::size_t>(text.size() + 2, 64)); // never inside the object itself
  out.append(1, '"').append(as_text(text.reveal_secret())).append(1, '"');
  return reply::json(std::move(out));
}

/// The host's answer to a call below /host/v1/tpm.
async<bj::object> ask_host(const rooms& in, call& c, http::call asked) {
  CUSTOS_CO_TRY(const auto host, host_of(c, *in.known));
  asked.url = "/host/v1/tpm" + asked.url;
  const auto body = co_await in.calls.any(nullptr, std::vector<member>(1, host), std::move(asked));
  if (!body)
    co_return as_contract_has_it(body.failure());
  auto parsed = json::parsed_object(*body, tpm_answer_bytes_max);
  if (!parsed)
    co_return bad_answer();
  co_return *std::move(parsed);
}

/// The members named, of what the host answers.
async<reply> pass_on(const rooms& in, call& c, std::string path, std::span<const field> fields) {
  CUSTOS_CO_TRY(const auto answer, co_await ask_host(in, c, {"GET", path}));
  CUSTOS_CO_TRY(const auto out, shaped(answer, fields));
  co_return out;
}

async<reply> unseal(const rooms& in, call& c) {
  c.about.object = c.at("host") + "/" + c.at("key");
  CUSTOS_CO_CHECK(host_of(c, *in.known));
  CUSTOS_CO_TRY(const auto spec, host::read_unseal_spec(c.request.body));
  CUSTOS_CO_TRY(const auto own, crypto::generate_p256()); // the secret does not travel in clear
  CUSTOS_CO_TRY(const auto answer,
                co_await ask_host(in, c,
                                  {"POST", "/endorsement-keys/" + c.at("key") + "/unseal",
                                   host::unseal_request_document(spec, own)}));
  co_return opened(answer, own);
}

} // namespace

void add_tpm_operations(operations& to, const rooms& in) {
  to.read({"GET", tpms, "", p::read_tpm, "The TPMs of a host"}, read_tpm_filter,
          [&in](call& c, const tpm_filter& filter) -> async<reply> {
            CUSTOS_CO_TRY(const auto answer, co_await ask_host(in, c, {"GET", ""}));
            CUSTOS_CO_TRY(const auto tpm, shaped(answer, tpm_fields));
            co_return tpm_summaries(tpm, filter);
          });
  to.read({"GET", tpms + "/{tpm}", "", p::read_tpm, "One TPM, with the values of its PCRs"},
          [&in](call& c) { return pass_on(in, c, "", tpm_fields); });
  to.read({"GET", tpms + "/{tpm}/event-log", "", p::read_tpm,
           "The boot's event log, and the PCR values that it produces"},
          [&in](call& c) { return pass_on(in, c, "/event-log", log_fields); });
  static constexpr std::array<field, 1> identity_fields{{{"public_key", bj::kind::string}}};
  to.read({"GET", "/custos/v1/hosts/{host}/endorsement-key", "", p::read_tpm,
           "The endorsement key that the host attests with, of any type"},
          [&in](call& c) { return pass_on(in, c, "/identity", identity_fields); });
  const auto keys = tpms + "/{tpm}/endorsement-keys";
  to.read({"GET", keys, "", p::read_tpm, "The TPM's endorsement keys"}, read_key_filter,
          [&in](call& c, const std::vector<std::string>& types) -> async<reply> {
            CUSTOS_CO_TRY(const auto answer, co_await ask_host(in, c, {"GET", ""}));
            CUSTOS_CO_TRY(const auto list, endorsement_keys_of(answer, types));
            co_return list;
          });
  to.read(
      {"GET", keys + "/{key}", "", p::read_tpm, "One endorsement key, with its certificate"},
      [&in](call& c) { return pass_on(in, c, "/endorsement-keys/" + c.at("key"), key_fields); });
  to.act({"POST", keys + "/{key}?action=unseal", std::string(unseal_operation), p::unseal_tpm,
          "Opens a secret that was sealed to the key, if the PCRs have the required values"},
         [&in](call& c) { return unseal(in, c); });
}

} // namespace custos::coordinator
