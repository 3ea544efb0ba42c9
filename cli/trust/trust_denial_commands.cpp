// custos trust deny, allow, add-crl: whom to trust no longer.

#include "cli/commands.hpp"
#include "cli/deletion.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/impact/tpm_makers.hpp"
#include "cli/trust/crl_warnings.hpp"
#include "cli/trust/trust_files.hpp"
#include "cli/warn.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

result<std::string> denials(session& s) {
  return below(own_trust_path(s), "denials");
}

struct deny_arguments {
  std::string name;
  std::string manufacturer, model, firmware, serial, ek, ak_name, host, reason;
};

/// As certificates are shown elsewhere ("0A:1B"): lower case, no colons, no leading zeros.
std::string plain_serial(std::string text) {
  text.erase(std::remove(text.begin(), text.end(), ':'), text.end());
  boost::to_lower(text, std::locale::classic());
  const auto digit = text.find_first_not_of('0');
  if (digit == std::string::npos)
    return text.empty() ? text : "0";
  return text.substr(digit);
}

/// Returns the digest of the endorsement key that the host is bound to.
result<void> add_keys_of_host(session& s, const std::string& host, cluster::editable<denial>& out) {
  CUSTOS_TRY(const auto entry, s.ask("GET", below(judged_hosts(s), "/" + segment(host))));
  const auto known = protocol::decode<protocol::host_entry>(json::object_in(entry));
  if (known.ek_spki_sha256) {
    out.set_verbatim(&denial::ek_spki_sha256, bj::value(*known.ek_spki_sha256));
    if (!known.other_keys.empty())
      out.set_verbatim(&denial::other_keys, bj::value_from(known.other_keys));
    return {};
  }
  return field_error(errc::not_found, "--host",
                     host + " is bound to no TPM. Name the TPM with --ek");
}

/// Returns the spelling of the maker that matches a host, or else its usual id. Some certificates
/// have a name instead of an id, so the text as it was typed is tried too.
std::string certified_maker(session& s, const std::string& typed) {
  auto spellings = ids_of_maker(typed);
  if (spellings.empty())
    return typed;
  spellings.push_back(typed);
  std::vector<std::string> in_use;
  for (const auto& one : spellings) {
    denial trial;
    trial.manufacturer = one;
    const auto changes = putting("denials", "maker", cluster::encode_object(trial));
    const auto impact = impact_of(s, own_authority(s), changes);
    if (!impact.denials.empty() && impact.denials.front().matching.count > 0)
      in_use.push_back(one);
  }
  auto chosen = (in_use.empty() ? spellings : in_use).front();
  if (chosen != typed)
    s.say("EK certificates name " + typed + " as " + chosen + ", so the denial has that id.");
  for (std::size_t i = 1; i < in_use.size(); ++i)
    s.warn("other hosts have the maker " + in_use[i] + ", which needs a denial of its own");
  return chosen;
}

result<bj::value> deny_tpm(session& s, const deny_arguments& a) {
  cluster::editable<denial> denied;
  denied->manufacturer = certified_maker(s, a.manufacturer);
  denied->model = a.model;
  denied->firmware = a.firmware;
  denied->serial = plain_serial(a.serial);
  if (!a.ek.empty()) {
    CUSTOS_TRY(const auto digest, ek_fingerprint(a.ek));
    denied.set_verbatim(&denial::ek_spki_sha256, bj::value(digest));
  }
  if (!a.host.empty())
    CUSTOS_CHECK(add_keys_of_host(s, a.host, denied));
  if (!a.ak_name.empty())
    denied.set_verbatim(&denial::ak_name, bj::value(a.ak_name));
  if (denied.document().empty())
    return field_error(errc::invalid_argument, "deny",
                       "expected at least one of --manufacturer, --model, --firmware, --serial, "
                       "--ek, --ak-name and --host");
  denied->reason = a.reason;

  return s.ask("PUT", below(denials(s), "/" + segment(a.name)), denied.document());
}

result<bj::value> delete_denial(session& s, const std::string& name) {
  return delete_if_there(s, below(denials(s), "/" + segment(name)), "denial " + name);
}

struct crl_arguments {
  std::string name;
  std::vector<std::string> files;
};

result<std::vector<crypto::certificate>> certificates_of_ca(session& s, const std::string& name) {
  CUSTOS_TRY(const auto ca, s.ask("GET", below(tpm2_path(s), "ca-certificates/" + segment(name))));
  boost::system::error_code missing;
  const auto* const chain = ca.find_pointer("/cert_chain/cert_chain", missing);
  if (chain == nullptr || !chain->is_array())
    return make_error(errc::malformed, "the coordinator's answer has no certificate chain");
  std::vector<crypto::certificate> out;
  for (const auto& item : chain->get_array()) {
    const auto pem = item.is_string() ? std::string_view(item.get_string()) : std::string_view();
    CUSTOS_TRY(auto certificate, crypto::certificate_from_pem(as_bytes(pem)));
    out.push_back(std::move(certificate));
  }
  return out;
}

result<bj::value> add_crls(session& s, const crl_arguments& a) {
  CUSTOS_TRY(const auto lists, read_crls(a.files));
  bj::array pems;
  for (const auto& one : lists)
    pems.emplace_back(one.pem());
  CUSTOS_TRY(auto answer,
             s.ask("POST", below(own_trust_path(s), "ca-certificates/" + segment(a.name) + "/crls"),
                   bj::object{{"crls", std::move(pems)}}));
  // The caller may lack the privilege to read the CA, which must not fail the command.
  const auto chain = certificates_of_ca(s, a.name);
  if (!chain)
    s.warn("could not check that " + a.name + " issued the CRLs: " + chain.failure().message);
  else
    for (const auto& warning : crl_warnings(lists, *chain, a.name))
      warn(warning);
  return answer;
}

} // namespace

result<std::string> own_trust_path(session& s) {
  return below(own_authority(s), "/attestation/");
}

void add_denial_commands(command_set& commands, CLI::App* group) {
  const auto [deny, d] = commands.command(
      group, "deny", "Refuse TPMs or an attestation key, even if they are trusted otherwise",
      deny_tpm);
  deny->add_option("name", d.name, "Name for the denial")->required();
  deny->add_option("--manufacturer", d.manufacturer,
                   "Manufacturer, by name (Infineon, IFX) or as in the EK certificate "
                   "(\"id:53544D20\"). A denial applies to "
                   "TPMs that match all given options");
  deny->add_option("--model", d.model, "Model, as in the EK certificate");
  deny->add_option("--firmware", d.firmware,
                   "Firmware version, as in the EK certificate (\"id:0007\")");
  deny->add_option("--serial", d.serial, "Serial number of the EK certificate, in hex");
  deny->add_option(
          "--ek", d.ek,
          "One endorsement key: a file with its certificate or public key, or the SHA-256 of "
          "its SubjectPublicKeyInfo in hex")
      ->type_name("FILE|SHA256");
  deny->add_option("--host", d.host, "The TPM that this host is bound to")->excludes("--ek");
  deny->add_option("--ak-name", d.ak_name, "One attestation key: its TPM name, in hex");
  add_yes_flag(deny);
  deny->add_option("--reason", d.reason, "Reason, shown to refused hosts");

  const auto [allow, name] = commands.command(group, "allow", "Delete a denial", delete_denial);
  allow->add_option("name", name, "Name of the denial")->required();
  add_yes_flag(allow);

  const auto [crl, r] = commands.command(
      group, "add-crl",
      "Add CRLs to a certificate authority; a CRL replaces the previous one from the same issuer",
      add_crls);
  crl->add_option("name", r.name, "Name of the certificate authority")->required();
  add_file(crl, "--file", r.files, "CRL, PEM or DER; may be repeated")->required();
}

} // namespace custos::cli
