// custos trust add-ca, import-cas: the certificate authorities of TPM makers.

#include "cli/commands.hpp"
#include "cli/readable.hpp"
#include "cli/trust/ca_collection.hpp"
#include "cli/trust/crl_warnings.hpp"
#include "cli/trust/fetch_ca_command.hpp"
#include "cli/trust/trust_files.hpp"
#include "cli/warn.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <filesystem>

namespace custos::cli {

namespace bj = boost::json;

namespace {

// ---- one ----------------------------------------------------------------------------------------

struct ca_arguments {
  std::string name;
  std::string file;
  std::string profile;
  std::vector<std::string> crls;
};

/// Any order is accepted, for every certificate anchors by itself; but one that was meant to be a
/// chain and is not deserves a word.
bool leads_from_root_to_issuer(const std::vector<crypto::certificate>& chain) {
  for (std::size_t i = 1; i < chain.size(); ++i)
    if (chain[i].issuer() != chain[i - 1].subject())
      return false;
  return true;
}

/// Is the CA there already as it is asked for? What is not asked for may be anything.
bool is_there(session& s, const std::string& path, const bj::object& spec) {
  const auto answer = s.ask("GET", path);
  const auto* const there = answer ? answer->if_object() : nullptr;
  return there != nullptr && std::all_of(spec.begin(), spec.end(), [there](const auto& member) {
           const auto* const value = there->if_contains(member.key());
           if (member.key() == "custos_profile" && value == nullptr)
             return member.value() == bj::value("tcg");
           return member.key() == "name" || (value != nullptr && *value == member.value());
         });
}

result<bj::value> add_maker(session& s, const ca_arguments& a) {
  std::error_code unknown;
  if (std::filesystem::is_directory(a.file, unknown))
    return field_error(errc::invalid_argument, "--file",
                       "expected a file; `custos trust import-cas` takes a folder");
  CUSTOS_TRY(const auto chain, read_certificates(a.file));
  CUSTOS_TRY(const auto crls, read_crls(a.crls));
  if (!leads_from_root_to_issuer(chain))
    warn(a.file + " does not lead from the root to the issuer; each certificate is trusted by "
                  "itself");
  for (const auto& warning : crl_warnings(crls, chain, a.name))
    warn(warning);
  bj::array list;
  for (const auto& one : chain)
    list.emplace_back(one.pem());
  bj::object spec{{"name", a.name}, {"cert_chain", bj::object{{"cert_chain", std::move(list)}}}};
  if (!a.profile.empty())
    spec["custos_profile"] = a.profile;
  bj::array lists;
  for (const auto& one : crls)
    lists.emplace_back(one.pem());
  if (!lists.empty())
    spec["custos_crls"] = std::move(lists);
  CUSTOS_TRY(const auto tpm2, tpm2_path(s));
  const auto path = tpm2 + "ca-certificates";
  auto answer = s.ask("POST", path, spec);
  if (!answer && answer.failure().code == errc::already_exists &&
      is_there(s, path + "/" + segment(a.name), spec)) {
    s.say("Nothing was changed: " + a.name + " already exists with the same content.");
    return bj::value();
  }
  if (answer && is_for_people(s))
    s.say(
        "Refused hosts try again by themselves. To skip the wait, run `custos host attest --all`.");
  return answer;
}

// ---- all makers ---------------------------------------------------------------------------------

struct collection_arguments {
  std::string folder;
  std::vector<std::string> makers;
};

/// Only what is in the sub-folders that were named.
result<void> keep_makers(certificate_folder& folder, const std::vector<std::string>& makers) {
  const auto is_of = [](const std::string& file, const std::string& maker) {
    return file.starts_with(maker + "/");
  };
  for (const auto& maker : makers)
    if (std::none_of(folder.certificates.begin(), folder.certificates.end(),
                     [&](const auto& one) { return is_of(one.file, maker); }))
      return field_error(errc::invalid_argument, "--makers",
                         "expected names of sub-folders that hold certificates, which \"" + maker +
                             "\" is not");
  const auto is_other = [&](const auto& one) {
    return std::none_of(makers.begin(), makers.end(),
                        [&](const std::string& maker) { return is_of(one.file, maker); });
  };
  if (!makers.empty()) {
    std::erase_if(folder.certificates, is_other);
    std::erase_if(folder.left_out, is_other);
  }
  return {};
}

std::string last_part_of(const std::string& folder) {
  std::error_code failed;
  const auto whole = std::filesystem::canonical(folder, failed);
  return failed ? std::string() : whole.filename().string();
}

result<void> import_makers(session& s, const collection_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(auto folder, read_certificate_folder(a.folder));
  CUSTOS_CHECK(keep_makers(folder, a.makers));
  CUSTOS_TRY(const auto path, below(own_authority(s), "/configuration/tpm-cas"));
  CUSTOS_TRY(const auto present, s.ask("GET", path));
  if (!present.is_array())
    return make_error(errc::malformed, "the coordinator answered without a list of TPM CAs");
  const auto plan = plan_ca_import(present.get_array(), folder, last_part_of(a.folder));
  bj::array changed;
  std::size_t added = 0;
  for (const auto& one : plan.changes) {
    CUSTOS_TRY(const auto answer, s.ask("PUT", path + "/" + segment(one.name), one.document));
    changed.push_back(
        bj::object{{"name", one.name}, {"added", one.added}, {"certificates", one.certificates}});
    added += one.added;
  }
  bj::array left_out;
  for (const auto& [file, reason] : plan.left_out)
    left_out.push_back(bj::object{{"file", file}, {"reason", reason}});
  s.show(bj::object{{"changed", std::move(changed)},
                    {"added", added},
                    {"trusted_already", plan.trusted_already},
                    {"left_out", std::move(left_out)}});
  if (added == 0)
    s.say("Nothing was changed: every CA certificate of " + a.folder + " is trusted already.");
  return {};
}

} // namespace

void add_ca_commands(command_set& commands, CLI::App* group) {
  const auto [add, ca] = commands.command(
      group, "add-ca", "Trust all TPMs certified by a manufacturer's certificate authority",
      add_maker);
  add->add_option("name", ca.name, "Name for the entry")->required();
  add_file(add, "--file", ca.file,
           "Its certificates, usually from the root to the issuer: PEM, PKCS#7 or DER")
      ->required();
  add->add_option("--profile", ca.profile,
                  "tcg (default), or relaxed: accept EK certificates without the TPM's name or the "
                  "usage for endorsement keys")
      ->check(CLI::IsMember({"tcg", "relaxed"}));
  add_file(add, "--crl", ca.crls, "CRL of the authority, PEM or DER; may be repeated");

  add_fetch_ca_command(commands, group);
  const auto [makers, all] = commands.command(
      group, "import-cas",
      "Trust all manufacturers in a collection of CA certificates that has a subfolder for each",
      import_makers);
  add_folder(makers, "folder", all.folder,
             "Folder of the collection, such as an unpacked TrustedTpm.cab")
      ->required();
  makers->add_option("--makers", all.makers, "Only these subfolders, separated by commas")
      ->delimiter(',');
}

} // namespace custos::cli
