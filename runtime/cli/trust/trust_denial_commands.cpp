// custos trust deny, allow, add-crl: whom to trust no longer.

#include "runtime/cli/commands.hpp"
#include "runtime/cli/trust/crl_warnings.hpp"
#include "runtime/cli/trust/trust_files.hpp"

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
  std::string manufacturer, model, firmware, serial, ek, ak_name, reason;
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

result<bj::value> deny_tpm(session& s, const deny_arguments& a) {
  bj::object document;
  const auto put = [&](const char* member, const std::string& value) {
    if (!value.empty())
      document[member] = value;
  };
  put("manufacturer", a.manufacturer);
  put("model", a.model);
  put("firmware", a.firmware);
  put("serial", plain_serial(a.serial));
  if (!a.ek.empty()) {
    CUSTOS_TRY(document["ek_spki_sha256"], ek_fingerprint(a.ek));
  }
  put("ak_name", a.ak_name);
  if (document.empty())
    return field_error(errc::invalid_argument, "deny",
                       "expected at least one of --manufacturer, --model, --firmware, --serial, "
                       "--ek and --ak-name");
  put("reason", a.reason);
  return s.ask("PUT", below(denials(s), "/" + segment(a.name)), document);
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
    s.say("Warning: could not check that " + a.name +
          " issued the CRLs: " + chain.failure().message);
  else
    for (const auto& warning : crl_warnings(lists, *chain, a.name))
      s.say(warning);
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
                   "Manufacturer, as in the EK certificate (\"id:53544D20\"). A denial applies to "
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
  deny->add_option("--ak-name", d.ak_name, "One attestation key: its TPM name, in hex");
  deny->add_option("--reason", d.reason, "Reason, shown to refused hosts");

  add_single(commands, group, "allow", "Delete a denial",
             {"DELETE", denials, "Name of the denial"});

  const auto [crl, r] = commands.command(
      group, "add-crl",
      "Add CRLs to a certificate authority; a CRL replaces the earlier one of its issuer",
      add_crls);
  crl->add_option("name", r.name, "Name of the certificate authority")->required();
  add_file(crl, "--file", r.files, "CRL, PEM or DER; may be repeated")->required();
}

} // namespace custos::cli
