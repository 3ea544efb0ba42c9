// custos trust: which TPMs are trusted.

#include "adapters/files/files.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "cli/commands.hpp"
#include "cli/creation.hpp"
#include "cli/deletion.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/trust/trust_files.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// 262,144 endorsement keys with the longest names there are.
constexpr std::size_t list_bytes_max = 64U << 20U;

struct tpm_trust_arguments {
  std::string name;
  std::string file;
  std::string kind = "ca";
};

/// One CA or endorsement key.
result<std::string> path_of_trusted(session& s, const tpm_trust_arguments& a) {
  return below(tpm2_path(s),
               (a.kind == "ca" ? "ca-certificates/" : "endorsement-keys/") + segment(a.name));
}

result<bj::value> add_endorsement_key(session& s, const tpm_trust_arguments& a) {
  CUSTOS_TRY(const auto pem, read_endorsement_key(a.file));
  const bool is_certificate = pem.find("BEGIN CERTIFICATE") != std::string::npos;
  const auto* const form = is_certificate ? "certificate" : "public_key";
  const auto is_same = [&](const bj::object& stored) {
    return json::text_of(stored, is_certificate ? "custos_certificate" : form) == pem;
  };
  return create_unless_same(s, below(tpm2_path(s), "endorsement-keys"), a.name,
                            bj::object{{"name", a.name}, {form, pem}}, is_same);
}

/// A list may be longer than other answers.
result<bj::value> whole_list(session& s, const std::string& path) {
  std::string text;
  CUSTOS_CHECK(s.listen({"GET", s.options().coordinator + path}, [&text](std::string_view piece) {
    text += piece;
    return text.size() <= list_bytes_max;
  }));
  return json::parse_any(text, list_bytes_max);
}

result<bj::object> list_trust(session& s) {
  CUSTOS_TRY(const auto path, tpm2_path(s));
  bj::object out;
  for (const std::string kind : {"ca-certificates", "endorsement-keys"}) {
    CUSTOS_TRY(out[kind], whole_list(s, path + kind));
  }
  CUSTOS_TRY(const auto own, own_trust_path(s));
  CUSTOS_TRY(out["denials"], s.ask("GET", own + "denials"));
  CUSTOS_TRY(out["settings"], s.ask("GET", own + "settings"));
  return out;
}

result<bj::value> show_trusted(session& s, const tpm_trust_arguments& a) {
  return s.ask("GET", path_of_trusted(s, a));
}

result<bj::value> remove_trusted(session& s, const tpm_trust_arguments& a) {
  return delete_if_there(s, path_of_trusted(s, a),
                         (a.kind == "ca" ? "certificate authority " : "endorsement key ") + a.name);
}

} // namespace

result<std::string> tpm2_path(session& s) {
  return below(contract_authority(s), "/attestation/tpm2/");
}

void add_trust_commands(command_set& commands) {
  auto* const group = commands.group("trust", "TPMs that are trusted or denied");
  add_ca_commands(commands, group);
  const auto [add_ek, ek] = commands.command(
      group, "add-ek", "Trust one TPM by its endorsement key", add_endorsement_key);
  add_ek->add_option("name", ek.name, "Name for the entry")->required();
  add_file(add_ek, "--file", ek.file,
           "Certificate or public key of the endorsement key: PEM, DER or a TPM structure")
      ->required();

  commands.command(group, "list", "Show trusted and denied TPMs, and the settings", list_trust);
  const auto show = commands.command(
      group, "show", "Show a certificate authority or endorsement key", show_trusted);
  const auto remove = commands.command(
      group, "remove", "Stop trusting a certificate authority or endorsement key", remove_trusted);
  for (const auto& [c, a] : {show, remove}) {
    c->add_option("name", a.name, "Its name")->required();
    add_choice(c, "--kind", a.kind, {"ca", "ek"}, "ca: certificate authority; ek: endorsement key");
  }
  add_yes_flag(remove.command);
  add_denial_commands(commands, group);
  add_settings_command(commands, group);
}

} // namespace custos::cli
