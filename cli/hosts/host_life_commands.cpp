// custos host rename, replace-tpm

#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/missed_keys.hpp"
#include "cli/hosts/untrusted_tpm.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/impact/host_exclusion_commands.hpp"
#include "cli/warn.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

// ---- another TPM

struct tpm_arguments {
  std::string host;
};

/// SHA-256 of the endorsement key, as bindings have it; or why it is not known.
std::string key_of(session& s, const std::string& keys, const std::string& id) {
  const auto answer = s.ask("GET", keys + "/" + segment(id));
  if (!answer)
    return "not known: " + answer.failure().message;
  const auto pem = text_in(*answer, "public_key").value_or("");
  const auto key = crypto::public_key_from_pem(as_bytes(pem));
  return key ? crypto::hex(crypto::sha256(key->spki_der())) : "not known";
}

/// As the host tells it. The host uses one of the endorsement keys.
result<bj::object> present_tpm(session& s, const std::string& host) {
  const auto path = infrastructure_path + "hosts/" + segment(host) + "/hardware/tpm/tpm0";
  CUSTOS_TRY(const auto tpm, s.ask("GET", path));
  bj::object out;
  for (const auto* const name : {"manufacturer", "model", "firmware_version"})
    if (const auto text = text_in(tpm, name))
      out[name] = *text;
  const auto keys = path + "/endorsement-keys";
  const auto used = read_used_key(s, host);
  CUSTOS_TRY(const auto ids, listed_key_ids(s, host, used));
  bj::array endorsement_keys;
  for (const auto& id : ids)
    endorsement_keys.emplace_back(key_of(s, keys, id));
  if (used && endorsement_keys.empty())
    endorsement_keys.emplace_back(used->digest);
  out["endorsement_keys"] = std::move(endorsement_keys);
  if (used)
    out["key_to_bind"] = used->digest;
  return out;
}

/// The TPM that the host is bound to, and the one that it has.
result<bj::object> tpms_of(session& s, const std::string& host) {
  auto found = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  if (!found && found.failure().code == errc::not_found)
    found = bj::value(bj::object()); // An interrupted replacement has removed the binding.
  CUSTOS_TRY(const auto record, std::move(found));
  CUSTOS_TRY(auto present, present_tpm(s, host));
  bj::object bound;
  if (auto key = text_in(record, protocol::name_of<&protocol::host_entry::ek_spki_sha256>))
    bound["endorsement_keys"] = bj::array{bj::string(*key)};
  return bj::object{{"bound_tpm", std::move(bound)}, {"present_tpm", std::move(present)}};
}

/// Returns the new TPM if it is not trusted, and an approval has listed the former one. A host that
/// needed a maker's certificate still needs one.
result<std::optional<untrusted_tpm>> tpm_to_trust(session& s, const std::string& host) {
  std::optional<untrusted_tpm> out;
  const auto record = s.ask("GET", below(judged_hosts(s), "/" + segment(host)));
  const auto bound = record ? text_in(*record, "ek_spki_sha256") : std::nullopt;
  if (!bound || json::is_true(json::object_in(*record), "quarantined") ||
      !s.ask("GET",
             below(tpm2_path(s), "endorsement-keys/" + segment(listed_name_of(host, *bound)))))
    return out;
  CUSTOS_TRY(const auto status, attest_again(s, host));
  if (status.check == checks::ek_not_trusted) {
    CUSTOS_TRY(out, read_untrusted_tpm(s, host));
  }
  return out;
}

/// Returns whether the host shows the endorsement key that it is bound to.
bool has_bound_key(const bj::object& tpms) {
  const auto& bound = json::array_of(json::object_of(tpms, "bound_tpm"), "endorsement_keys");
  const auto& present = json::object_of(tpms, "present_tpm");
  return !bound.empty() &&
         (json::value_of(present, "key_to_bind") == bound.front() ||
          std::ranges::contains(json::array_of(present, "endorsement_keys"), bound.front()));
}

/// With the same key, only the guard can tell whether the TPM was cleared, and then it asks.
result<void> confirm_tpm(const session& s, const tpm_arguments& a, const bj::object& tpms,
                         bool trusts_key) {
  if (s.options().output != "json")
    s.show(tpms);
  if (!trusts_key && has_bound_key(tpms))
    return {};
  CUSTOS_CHECK(require_consent(s, "This binds host " + a.host +
                                      " to the TPM that it has now, and forgets the other one."));
  s.remarks().has_consent = true;
  return {};
}

std::string ending_of(const protocol::tpm_replacement& done) {
  if (!done.attested)
    return done.host + (done.replaced ? " now has its keys on the new TPM, but" : "") +
           " is not attested: " + done.details.value_or("") +
           ". To see what it needs, run `custos host approve " + text::shell_operand(done.host) +
           " --dry-run`";
  return done.host + (done.replaced ? " is attested, and bound to its new TPM."
                                    : " is attested with the TPM that it is bound to.");
}

result<void> replace_tpm(session& s, const tpm_arguments& a) {
  CUSTOS_CHECK(s.without_task());
  CUSTOS_TRY(const auto untrusted, tpm_to_trust(s, a.host));
  CUSTOS_TRY(auto tpms, tpms_of(s, a.host));

  if (untrusted)
    s.warn("no trusted CA vouches for the new TPM, so this also trusts its endorsement key " +
           untrusted->digest);
  CUSTOS_CHECK(confirm_tpm(s, a, tpms, untrusted.has_value()));
  if (untrusted)
    CUSTOS_CHECK(trust_one_tpm(s, a.host, *untrusted));
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(judged_hosts(s), "/" + segment(a.host) + "/replace-tpm")));
  if (!answer.is_object())
    return make_error(errc::malformed, "the coordinator answered without saying how it ended");
  warn_of_missed_keys(s, answer, a.host, a.host);
  const auto& told = answer.get_object();
  const auto done = protocol::decode<protocol::tpm_replacement>(told);
  if (s.options().output == "json") {
    tpms.insert(told.begin(), told.end());
    s.show(tpms);
  } else if (done.attested) {
    s.show(bj::value(ending_of(done)));
  }
  return done.attested ? result<void>() : make_error(errc::attestation_failed, ending_of(done));
}

// ---- another id

struct rename_arguments {
  std::string host;
  std::string id;
};

result<void> rename_host(session& s, const rename_arguments& a) {
  CUSTOS_TRY(const auto answer,
             s.ask("POST", below(trusted_hosts(s), "/" + segment(a.host) + "/rename"),
                   bj::object{{"id", a.id}}));
  if (!answer.is_object()) { // A task is answered with its id.
    s.show(answer);
    return {};
  }
  s.show(
      s.options().output == "json"
          ? answer
          : bj::value(a.host + " is " + a.id + ", with its services, groups, TPM and approvals."));
  const auto done = protocol::decode<protocol::host_renaming>(answer.get_object());
  if (!done.knows_its_id)
    warn(std::string(done.keeps_keys ? "The host still uses a former name, which the nodes accept. "
                                     : "The host gets no keys until it uses its new id. ") +
         (done.has_stored_id ? "Change `name` in its host.toml if that is set"
                             : "Set `name = \"" + a.id + "\"` in its host.toml") +
         ", and run there: systemctl restart custos-host");
  return {};
}

} // namespace

void add_host_life_commands(command_set& commands) {
  auto* const group = commands.group("host", "Hosts that get keys");
  add_host_exclusion_commands(commands, group);
  const auto [rename, r] = commands.command(
      group, "rename", "Rename a host; it keeps its services, groups, TPM and approvals",
      rename_host);
  rename->add_option("host", r.host, "Its id")->required();
  rename->add_option("new-id", r.id, "Its new id")->required();

  const auto [replace, t] = commands.command(
      group, "replace-tpm",
      "Bind a host to its new TPM, for example after a motherboard replacement", replace_tpm);
  replace->add_option("host", t.host, "Its id")->required();
  add_yes_flag(replace);
}

} // namespace custos::cli
