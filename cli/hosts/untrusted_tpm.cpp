#include "cli/hosts/untrusted_tpm.hpp"

#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/images/host_boots.hpp"
#include "cli/images/image_commands.hpp"
#include "cli/readable.hpp"

namespace custos::cli {

namespace bj = boost::json;

result<untrusted_tpm> read_used_key(session& s, const std::string& host) {
  CUSTOS_TRY(const auto answer,
             s.ask("GET", "/api/custos/v1/hosts/" + segment(host) + "/endorsement-key"));
  CUSTOS_TRY(const auto key,
             crypto::public_key_from_pem(as_bytes(text_in(answer, "public_key").value_or(""))));
  return untrusted_tpm{key.public_pem(), crypto::hex(crypto::sha256(key.spki_der())), "unknown"};
}

result<std::vector<std::string>> listed_key_ids(session& s, const std::string& host,
                                                const result<untrusted_tpm>& used) {
  bool skips_rsa = false;
  if (used) {
    CUSTOS_TRY(const auto key, crypto::public_key_from_pem(as_bytes(used->public_key)));
    skips_rsa = key.type() != crypto::key_type::rsa;
  }
  CUSTOS_TRY(const auto list, s.ask("GET", tpm_path_of(host) + "/endorsement-keys"));
  std::vector<std::string> out;
  for (const auto& one : list.is_array() ? list.get_array() : bj::array())
    if (auto id = text_in(one, "key"); id && !(skips_rsa && *id == "rsa-2048"))
      out.push_back(*std::move(id));
  return out;
}

namespace {

/// Returns the RSA-2048 and P-256 keys of a host's TPM, beginning with the certified ones.
result<std::vector<untrusted_tpm>> read_listed_keys(session& s, const std::string& host,
                                                    const result<untrusted_tpm>& used) {
  const auto keys = tpm_path_of(host) + "/endorsement-keys";
  CUSTOS_TRY(const auto ids, listed_key_ids(s, host, used));
  std::vector<untrusted_tpm> certified;
  std::vector<untrusted_tpm> bare;
  for (const auto& id : ids) {
    CUSTOS_TRY(const auto ek, s.ask("GET", keys + "/" + segment(id)));
    CUSTOS_TRY(const auto key,
               crypto::public_key_from_pem(as_bytes(text_in(ek, "public_key").value_or(""))));
    const auto certificate =
        crypto::certificate_from_pem(as_bytes(text_in(ek, "certificate").value_or("")));
    (certificate ? certified : bare)
        .push_back({key.public_pem(), crypto::hex(crypto::sha256(key.spki_der())),
                    certificate ? certificate->issuer() : "it has no certificate"});
  }
  std::ranges::move(bare, std::back_inserter(certified));
  return certified;
}

} // namespace

result<untrusted_tpm> read_untrusted_tpm(session& s, const std::string& host) {
  const auto record = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  if (!record && record.failure().code != errc::not_found)
    return record.failure();
  const auto bound = record ? text_in(*record, "ek_spki_sha256") : std::nullopt;
  // The host prints the fingerprint of the key that it uses, which the list may lack.
  const auto used = read_used_key(s, host);
  CUSTOS_TRY(const auto listed, read_listed_keys(s, host, used));
  const auto same =
      std::ranges::find(listed, used ? used->digest : bound.value_or(""), &untrusted_tpm::digest);
  if (!used && listed.empty())
    return make_error(errc::unsupported,
                      "the endorsement key of " + host +
                          " cannot be read from here. Trust its TPM with `custos "
                          "trust add-ca` or `add-ek`, and repeat this command");
  auto out = used ? *used : listed.front();
  if (same != listed.end())
    out = *same;
  out.is_bound = bound.has_value();
  out.is_replacement =
      bound && *bound != out.digest &&
      std::ranges::count(json::texts_of(json::object_in(*record), "other_keys"), out.digest) == 0;
  return out;
}

result<protocol::host_report> attest_again(session& s, const std::string& host) {
  CUSTOS_CHECK(s.ask("POST", below(trusted_hosts(s), "/" + segment(host) + "/attest")));
  CUSTOS_TRY(const auto all, host_statuses(s));
  const auto member = protocol::decode<protocol::member_status>(json::object_of(all, host));
  if (!member.status)
    return make_error(errc::unavailable, host + " does not answer: " + member.message);
  return protocol::decode<protocol::host_report>(*member.status);
}

result<protocol::host_report> attest_after_change(session& s, const std::string& host) {
  CUSTOS_CHECK(s.ask("POST", below(own_authority(s), "/remediate")));
  return attest_again(s, host);
}

std::string listed_name_of(const std::string& host, const std::string& digest) {
  constexpr std::size_t digest_chars = 8;
  return host + "-" + digest.substr(0, digest_chars);
}

result<protocol::host_report> trust_one_tpm(session& s, const std::string& host,
                                            const untrusted_tpm& tpm) {
  const auto name = listed_name_of(host, tpm.digest);
  CUSTOS_CHECK(s.ask("POST", below(tpm2_path(s), "endorsement-keys"),
                     bj::object{{"name", name}, {"public_key", tpm.public_key}}));
  // At a terminal, the command ends with the `custos undo` that reverses all of it.
  s.say("The TPM of " + host +
        (is_for_people(s)
             ? " is approved."
             : " is trusted now. To undo that, run `custos trust remove " + name + " --kind ek`."));
  return attest_after_change(s, host);
}

} // namespace custos::cli
