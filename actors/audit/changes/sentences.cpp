#include "actors/audit/changes/sentences.hpp"

#include "actors/audit/open_changes.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"

#include <algorithm>

namespace custos::audit {

namespace bj = boost::json;

namespace {

constexpr std::size_t spoken_bytes_max = 256;
/// People recognise a key or a TPM by this many digits.
constexpr std::size_t spoken_digits = 8;

std::string spoken_text(std::string_view value) {
  return text::printable(value, spoken_bytes_max);
}

std::string spoken_value(const bj::value& value, const std::string& nothing = "none") {
  if (value.is_null())
    return nothing;
  if (value.is_string())
    return spoken_text(value.get_string());
  if (!value.is_array())
    return spoken_text(bj::serialize(value));
  const auto out = text::joined(value.get_array(), ", ", [&nothing](const bj::value& item) {
    return spoken_value(item, nothing);
  });
  return out.empty() ? nothing : out;
}

std::string spoken_member(const member_change& c, bool created) {
  constexpr std::string_view access_start = "access.";
  std::string_view name = c.member;
  const bool is_access = name.starts_with(access_start);
  if (is_access)
    name.remove_prefix(access_start.size());
  const std::string nothing = is_access ? "any" : "none";
  const auto from = spoken_value(c.from, nothing);
  const auto to = spoken_value(c.to, nothing);
  if (created)
    return spoken_text(name) + ": " + to;
  return spoken_text(name) + ": " + (from == to ? "changed" : from + " -> " + to);
}

/// In `rest`, "{}" stands for the name of the object.
struct action_phrase {
  std::string_view action, past, infinitive, rest;
};

constexpr action_phrase action_phrases[] = {
    {"Hosts.approve", "approved", "approve", "{}"},
    {"host.approve", "approved", "approve", "{}"},
    {"Hosts.reject", "rejected", "reject", "a boot of {}"},
    {"host.reject", "rejected", "reject", "a boot of {}"},
    {"Hosts.approveRollback", "approved", "approve", "the return of {} to a snapshot"},
    {"host.approve_rollback", "approved", "approve", "the return of {} to a snapshot"},
    {"Hosts.withdraw", "withdrew", "withdraw", "an approval of {}"},
    {"host.withdraw", "withdrew", "withdraw", "an approval of {}"},
    {"Hosts.forget", "forgot", "forget", "the TPM of {}"},
    {"host.forget", "forgot", "forget", "the TPM of {}"},
    {"Hosts.quarantine", "set", "set", "the quarantine of {}"},
    {"Hosts.replaceTpm", "replaced", "replace", "the TPM of {}"},
    {"Hosts.bind", "bound", "bind", "{} to a TPM"},
    {"Hosts.admit", "admitted", "admit", "{}"},
    {"Changes.undo", "undid", "undo", "change {}"},
    {"Configuration.restore", "restored", "restore", "objects of {}"},
    {"Hosts.rename", "renamed", "rename", "{}"},
    {"Hosts.giveKeys", "gave", "give", "keys to {}"},
    {"Hosts.join", "joined", "join", "as {}"},
    {"Hosts.configure", "fetched", "fetch", "its services"},
    {"Hosts.challengeTpm", "fetched", "fetch", "a challenge for the TPM of {}"},
    {"Keys.revoke", "revoked", "revoke", "key {}"},
    {"Keys.unrevoke", "ended", "end", "the revocation of key {}"},
    {"Keys.forget", "removed", "remove", "key {} from the register"},
    {"Clusters.create", "created", "create", "cluster {}"},
    {"Members.create", "added", "add", "{} to the inventory"},
    {"Members.update", "changed", "change", "{} in the inventory"},
    {"Members.delete", "removed", "remove", "{} from the inventory"},
    {"Members.follow", "updated", "update", "the nodes of {} in the inventory"},
    {"Members.attest", "asked", "ask", "{} to attest"},
    {"Members.remediate", "sent", "send", "{} its services again"},
    {"HostTokens.create", "created", "create", "a join token for hosts of {}"},
    {"LoginTokens.create", "created", "create", "a login token for {}"},
    {"JoinTokens.delete", "revoked", "revoke", "token {}"},
    {"Administrators.create", "gave", "give", "{} access"},
    {"Administrators.delete", "ended", "end", "the access of {}"},
    {"Administrators.logIn", "fetched", "fetch", "the certificate of {}"},
    {"Administrators.accept", "accepted", "accept", "the invitation of {}"},
    {"SignIn.set", "set", "set", "the sign-in provider"},
    {"SignIn.remove", "removed", "remove", "the sign-in provider"},
    {"SignIn.logOut", "logged out", "log out", "the people of the sign-in provider"},
    {"coordinator.rehearsed_backup", "rehearsed", "rehearse", "a restore"},
    {"Administrators.removeKey", "removed", "remove", "a key of {}"},
    {"Administrators.setPolicy", "changed", "change", "the rules for accepted keys"},
    {"Administrators.unlock", "unlocked", "unlock", "a key with a second factor"},
    {"Coordinators.withdrawLost", "withdrew", "withdraw", "the keys of lost servers"},
    {"cluster.end_era", "ended", "end", "the era of cluster {}"},
    {"Backups.setDestination", "set", "set", "the destination of backups to {}"},
    {"Backups.setRecoveryKey", "set", "set", "the recovery secret"},
    {"Backups.removeDestination", "removed", "remove", "the destination of backups"},
    {"cluster.forget_key", "removed", "remove", "key {} from the register"},
    {"cluster.move_keys", "moved", "move", "the registered keys of {}"},
    {"cluster.rekey", "began", "begin", "rekey {}"},
    {"cluster.finish_rekey", "finished", "finish", "the rekey"},
    {"cluster.collect_key", "listed", "list", "a key of {} that was in use"},
    {"Coordinators.join", "added", "add", "coordinator {}"},
    {"Coordinators.delete", "removed", "remove", "coordinator {}"},
    {"Coordinators.moveLog", "moved", "move", "the coordinators' log to {}"},
    {"ti.attestation:Services.create", "registered", "register", "an attestation service"},
    {"ti.kms:Services.create", "registered", "register", "a key service"},
    {"ti.attestation:Services.delete", "removed", "remove", "an attestation service"},
    {"ti.kms:Services.delete", "removed", "remove", "a key service"},
    {"Services.create", "assigned", "assign", "services to the hosts of {}"},
    {"Services.use", "assigned", "assign", "services to the hosts of {}"},
    {"Services.delete", "took", "take", "a service from the hosts of its cluster"},
    {"Services.follow", "made", "make", "the hosts of {} follow the nodes"},
    {"Services.stopFollowing", "stopped", "stop", "the hosts of {} from following the nodes"},
    {"ServicesAppliedConfig.update", "sent", "send", "the hosts of {} their services again"},
    {"ServicesAppliedConfig.delete", "took", "take", "all services from the hosts of {}"},
    {"TrustAuthorityClusters.update", "enabled or disabled", "enable or disable", "cluster {}"},
    {"TrustAuthorityClusters.remediate", "brought", "bring", "the nodes of {} up to date"},
    {"Providers.create", "created", "create", "a provider in {}"},
    {"Providers.update", "changed", "change", "provider {}"},
    {"Providers.delete", "deleted", "delete", "provider {}"},
    {"Providers.create-primary-key", "created", "create", "a primary key for provider {}"},
    {"Providers.confirm-backup", "confirmed", "confirm", "a backup of provider {}"},
    {"Providers.retire-primary-key", "retired", "retire", "a primary key of provider {}"},
    {"Providers.close-unowned", "tightened", "tighten", "the owners of provider {}"},
    {"provider.create_primary_key", "created", "create", "a primary key for provider {}"},
    {"provider.rotate", "rotated", "rotate", "the primary key of provider {}"},
    {"BaseImages.import", "imported", "import", "an image into {}"},
    {"BaseImages.update", "changed", "change", "image {}"},
    {"BaseImages.delete", "deleted", "delete", "image {}"},
    {"Settings.closeEnrolment", "closed", "close", "the enrolment of {}"},
    {"BaseImages.retire", "retired", "retire", "the unused image {}"},
    {"HostGroups.create", "created", "create", "a host group in {}"},
    {"HostGroups.update", "changed", "change", "host group {}"},
    {"HostGroups.delete", "deleted", "delete", "host group {}"},
    {"Denials.put", "wrote", "write", "denial {}"},
    {"Denials.delete", "deleted", "delete", "denial {}"},
    {"Settings.update", "changed", "change", "the settings of {}"},
    {"user.add", "added", "add", "user {}"},
    {"user.remove", "removed", "remove", "user {}"},
    {"user.set_password", "set", "set", "the password of {}"},
    {"user.set_own_password", "set", "set", "the password of {}"},
    {"user.set_second_factor", "set", "set", "the second factor of {}"},
    {"user.remove_second_factor", "removed", "remove", "the second factor of {}"},
    {"user.set_login_policy", "changed", "change", "the policy for logins"},
    {"user.set_roles", "changed", "change", "user {}"},
    {"role.put", "changed", "change", "role {}"},
    {"role.remove", "removed", "remove", "role {}"},
    {"task.cancel", "cancelled", "cancel", "task {}"},
    {"session.create", "logged in", "log in", "as {}"},
    {"session.delete", "logged out", "log out", ""},
    {"coordinator.backup", "fetched", "fetch", "a backup of the coordinator"},
    {"cluster.backup", "fetched", "fetch", "a backup of the cluster"},
    {"cluster.restore", "restored", "restore", "the cluster from a backup on {}"},
    {"cluster.repeat", "repeated", "repeat", "a change of {} in a restore"},
    {"cluster.continue_alone", "let", "let", "node {} go on alone"},
    {"coordinator.daily_backup", "began", "begin", "an automatic backup"},
    {"coordinator.backup_night", "reported", "report", "the outcome of the daily backup"},
    {"coordinator.backup_stored", "stored", "store", "a backup of the coordinator"},
    {"cluster.backup_stored", "stored", "store", "a backup of the cluster"},
    {"cluster.join", "added", "add", "a node to the cluster with a token"},
    {"cluster.remove", "removed", "remove", "node {} from the cluster"},
    {"cluster.leave", "took", "take", "node {} out of the cluster"},
    {"cluster.transfer", "made", "make", "{} the leader"},
    {"cluster.renew", "renewed", "renew", "the certificate of node {}"},
    {"cluster.token", "created", "create", "a join token for a node"},
    {"cluster.revoke_token", "revoked", "revoke", "token {}"},
    {"cluster.report_key", "reported", "report", "the use of a key of {}"},
    {"cluster.certificate", "created", "create", "a certificate for {}"},
    {"cluster.rotate_data_key", "rotated", "rotate", "the cluster's data key"},
    {"cluster.move_log", "moved", "move", "the cluster's log"},
    {"cluster.recover_log", "recovered", "recover", "the cluster's log"},
    {"attest.key", "fetched", "fetch", "a certificate for the attestation key of {}"},
    {"attest.token", "attested", "attest", "as {}"},
    {"key.generate", "created", "create", "a key of provider {}"},
    {"key.decrypt", "opened", "open", "a key of provider {}"},
    {"key.encrypt", "wrapped", "wrap", "a key with provider {}"},
    {"key.rewrap", "rewrapped", "rewrap", "keys of provider {}"},
    {"key.claim", "claimed", "claim", "a key of provider {}"},
    {"key.report", "reported", "report", "its keys of provider {}"},
    {"provider.create-key", "created", "create", "a primary key for provider {}"},
    {"key.list", "listed", "list", "the providers"},
    {"token.login", "got", "get", "a token for the service {}"},
    {"audit.checkpoint", "signed", "sign", "the audit log"},
    {"audit.recover", "removed", "remove", "a partial record from the audit log"},
    {"audit.lost", "lost", "lose", "audit records"},
    {"audit.withheld", "released", "release", "the keys of the preceding records"},
};

/// Returns "approved web-1" if `is_done`, and otherwise "approve web-1".
std::string predicate_of(const logged_change& c, bool is_done) {
  const auto short_action = c.short_action();
  const auto* const found = std::ranges::find_if(action_phrases, [&](const action_phrase& one) {
    return one.action == c.action || one.action == short_action;
  });
  if (found == std::end(action_phrases)) {
    std::string out = is_done ? "called " : "call ";
    if (c.action == interrupted_call_action)
      return out + spoken_text(c.object);
    if (c.action.starts_with("http."))
      return out + spoken_text(c.action.substr(c.action.find('.') + 1) + " " + c.object);
    return out + spoken_text(short_action + (c.object.empty() ? "" : " on " + c.object));
  }
  std::string rest(found->rest);
  if (const auto at = rest.find("{}"); at != std::string::npos)
    rest.replace(at, 2, spoken_text(c.name()));
  return std::string(is_done ? found->past : found->infinitive) + (rest.empty() ? "" : " ") + rest;
}

std::string with_remark(std::string sentence, const std::string& remark) {
  return remark.empty() ? sentence : sentence.append(": ").append(remark);
}

/// Returns an empty text unless the quarantine of a host began or ended.
std::string quarantine_predicate(const logged_change& c) {
  const auto& quarantined = c.member("quarantined");
  if (quarantined.to == true)
    return "put " + spoken_text(c.name()) + " in quarantine";
  return quarantined.from == true ? "ended the quarantine of " + spoken_text(c.name()) : "";
}

/// Returns the members without certificates, digests and sealed values, which people cannot judge.
config_change readable_members(config_change details) {
  for (auto& one : details.members)
    for (auto* const value : {&one.from, &one.to}) {
      const auto* const digest = value->if_string();
      if (digest != nullptr && (one.member.ends_with("sha256") || one.member.ends_with("key_id")) &&
          digest->size() > 2 * spoken_digits)
        *value = std::string(digest->subview(0, spoken_digits)) + std::string(text::cut_mark);
      else if (one.member == "expires" && value->is_int64())
        *value = timestamp(value->get_int64());
    }
  // An addition has no earlier values.
  details.created = details.created || std::ranges::all_of(details.members, [](const auto& one) {
                      return one.from.is_null();
                    });
  return details;
}

std::string configuration_predicate(const logged_change& c) {
  const auto object = spoken_object(c.object);
  if (c.action == "config.erase")
    return "deleted " + object;
  const bool is_host = c.object.starts_with("hosts/") && c.details.members.size() == 1;
  if (auto quarantine = is_host ? quarantine_predicate(c) : std::string(); !quarantine.empty())
    return quarantine;
  auto details = readable_members(c.details);
  if (details.is_request)
    return with_remark("wrote " + object, spoken_members(details));
  details.created = c.details.created;
  // The configuration omits a flag, a number or a choice that has its default.
  for (auto& one : details.members)
    if (c.object.starts_with("settings/") || one.member.starts_with("limits.") ||
        one.member.starts_with("cache.") || one.member == "owners.unowned")
      for (auto* const value : {&one.from, &one.to})
        if (value->is_null())
          *value = "default";
  if (!details.created)
    return with_remark((details.members.empty() ? "wrote " : "changed ") + object,
                       spoken_members(details));
  // Of a new object, only the members that decide who gets keys are worth a mention.
  constexpr std::array deciding{"version",    "access.", "owners.",      "hosts",      "role",
                                "audit_only", "reason",  "manufacturer", "model",      "firmware",
                                "serial",     "ek_spki", "ak_name",      "quarantined"};
  if (!c.object.starts_with("settings/"))
    std::erase_if(details.members, [&deciding](const member_change& one) {
      return one.to == bj::array() || one.to == false ||
             std::ranges::none_of(
                 deciding, [&one](const char* name) { return one.member.starts_with(name); });
    });
  return with_remark("created " + object, spoken_members(details));
}

/// A node records an approval as "ID of IMAGE: CHANGE".
std::string approved_change(const logged_change& c) {
  if (!c.node.empty()) {
    const auto boot = spoken_value(c.member("approved_boot").to, "");
    const auto colon = boot.find(": ");
    return colon == std::string::npos ? "" : boot.substr(colon + 2);
  }
  return spoken_value(c.member("change").to, "");
}

/// Returns what an approval did beside accepting the boot, in parentheses, or an empty text.
std::string approval_remarks(const logged_change& c) {
  std::vector<std::string> out;
  if (const auto& by = c.member("rejected_by").from; !by.is_null())
    out.push_back("overruling " + spoken_value(by));
  if (const auto& gains = c.member("gains").to; !gains.is_null())
    out.push_back("it gains " + spoken_value(gains));
  return out.empty() ? "" : " (" + text::joined(out, "; ") + ")";
}

std::string handover_predicate(const logged_change& c) {
  const auto host = spoken_text(c.name());
  const auto& moved = c.member("keys_moved_from");
  const auto& shared = c.member("keys_from");
  if (!moved.to.is_null())
    return "moved the keys of " + spoken_value(moved.to) + " to " + host;
  if (!shared.to.is_null())
    return "let " + host + " open the keys of " + spoken_value(shared.to);
  const auto& giver = moved.from.is_null() ? shared.from : moved.from;
  return giver.is_null() ? "" : "took the keys of " + spoken_value(giver) + " back from " + host;
}

/// Returns the outcome of a daily backup or a rehearsal, or an empty text if the record has none.
std::string backup_predicate(const logged_change& c) {
  const auto problem = spoken_value(c.member("problem").to, "");
  if (const auto& passed = c.member("has_passed").to; passed.is_bool())
    return with_remark(
        predicate_of(c, true) + (passed == true ? ", which passed" : ", which failed"), problem);
  const auto& stored = c.member("is_stored").to;
  if (stored == false)
    return with_remark("could not store the daily backup", problem);
  if (stored == true)
    return with_remark(std::string("stored the daily backup") +
                           (problem.empty() ? "" : ", but a later step failed"),
                       problem);
  return "";
}

/// Returns an empty text if the action needs no words of its own.
std::string special_predicate(const logged_change& c) {
  const auto action = c.short_action();
  if (c.is_configuration())
    return configuration_predicate(c);
  if (action == "Hosts.approve" || action == "host.approve")
    return with_remark(predicate_of(c, true) + approval_remarks(c), approved_change(c));
  if (action == "Hosts.reject" || action == "host.reject")
    return with_remark(predicate_of(c, true), spoken_value(c.member("reason").to, ""));
  if (action == "Hosts.quarantine") {
    const auto predicate = quarantine_predicate(c);
    return with_remark(predicate.empty()
                           ? "asked to change the quarantine of " + spoken_text(c.name())
                           : predicate,
                       spoken_value(c.member("reason").to, ""));
  }
  if (action == "coordinator.backup_night" || action == "coordinator.rehearsed_backup")
    return backup_predicate(c);
  if (action == "Hosts.giveKeys")
    return handover_predicate(c);
  if (action == "Hosts.rename" && !c.member("id").to.is_null())
    return predicate_of(c, true) + " to " + spoken_value(c.member("id").to);
  if (action == "Hosts.replaceTpm" && c.details.members.empty())
    return "asked to replace the TPM of " + spoken_text(c.name());
  if (action == "Services.use") // Its record has only the ids of the services.
    return predicate_of(c, true);
  if (action.starts_with("Keys.") || action == "Hosts.withdraw" || action == "host.withdraw")
    return with_remark(predicate_of(c, true), spoken_value(c.member("reason").to, ""));
  return "";
}

} // namespace

std::string spoken_object(std::string_view object) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 20> kinds{
      {{"tpm-cas", "TPM CA"},
       {"endorsement-keys", "endorsement key"},
       {"base-images", "image"},
       {"settings", "settings"},
       {"key-providers", "provider"},
       {"principals", "access of"},
       {"hosts", "host"},
       {"token-keys", "token key"},
       {"denials", "denial"},
       {"host-groups", "host group"},
       {"consumer-principals", "consumer principal"},
       {"withdrawals", "withdrawn certificates of"},
       {"quarantines", "quarantine of"},
       {"key-holders", "keys of TPM"},
       {"key-revocations", "revocation of key"},
       {"software-sources", "software source"},
       {"software-bans", "software ban"},
       {"software-allowances", "allowed file"},
       {"software-packages", "package"},
       {"host-boots", "accepted boots of host"}}};
  const auto slash = object.find('/');
  if (object == "key-policy/policy")
    return "the rules for accepted keys";
  if (object == "settings/settings")
    return "settings";
  for (const auto& [kind, word] : kinds)
    if (slash != std::string_view::npos && object.substr(0, slash) == kind)
      return std::string(word) + " " + spoken_text(object.substr(slash + 1));
  return spoken_text(object);
}

std::string spoken_members(const config_change& details) {
  auto out = text::joined(details.members, ", ", [&details](const member_change& one) {
    return spoken_member(one, details.created);
  });
  if (details.left_out != 0)
    out += ", and " + std::to_string(details.left_out) + " more";
  return out;
}

std::string sentence_of(const logged_change& change) {
  auto predicate = special_predicate(change);
  if (predicate.empty())
    predicate =
        with_remark(predicate_of(change, true), spoken_members(readable_members(change.details)));
  if (change.object.starts_with("principals/") && change.member("role").to == "auditor" &&
      change.actor == coordinator_actor)
    predicate += " (or operator, which the nodes do not record)";
  return spoken_text(change.who) + " " + predicate + caveats_of(change);
}

std::string caveats_of(const logged_change& change) {
  std::string out;
  if (!change.claimed_for.empty())
    out += " (claiming to act for " + spoken_text(change.claimed_for) + ")";
  if (change.is_unconfirmed)
    out += " (unconfirmed: it may not have taken effect)";
  return out;
}

std::string sentence_of(const logged_change& change, const audit_record& record) {
  if (is_change(change.node, record))
    return sentence_of(change);
  const auto who = spoken_text(change.who);
  if (record.outcome == "ima-part")
    return who + " sent a part of its IMA log";
  if (record.outcome == "asked")
    return who + " asked to " + predicate_of(change, false);
  if (record.outcome != "ok") {
    const auto attempt = change.is_configuration() ? "change " + spoken_object(change.object)
                                                   : predicate_of(change, false);
    return with_remark(who + " could not " + attempt, spoken_text(record.detail));
  }
  if (record.action == "attest.token") {
    const auto version = record.detail.substr(0, record.detail.find(';'));
    return who + " attested with image " +
           spoken_text(record.object + (version.empty() ? "" : " ") + version);
  }
  auto predicate = predicate_of(change, true);
  constexpr std::string_view some_key = "a key of";
  const auto key = key_id_in(record.detail).substr(0, spoken_digits);
  if (const auto at = predicate.find(some_key); at != std::string::npos && !key.empty())
    predicate.replace(at, some_key.size(), "key " + key + " of");
  return who + " " + predicate;
}

std::string key_id_in(std::string_view detail) {
  constexpr std::size_t id_digits = 32;
  constexpr std::string_view revoked = "key-revoked: the key ";
  constexpr std::string_view digest = "key=";
  constexpr std::string_view registered = " key-id=";
  constexpr std::string_view reported = "reported by the host: at=";
  std::string_view id;
  if (detail.starts_with(revoked)) {
    id = detail.substr(revoked.size(), id_digits);
  } else if (detail.starts_with(reported)) {
    const auto rest = detail.substr(std::min(detail.find(' ', reported.size()), detail.size()));
    if (rest.starts_with(registered))
      id = rest.substr(registered.size(), id_digits);
  } else if (detail.starts_with(digest)) {
    // A record from before the register has only the digest of the ciphertext.
    const auto at = detail.rfind(registered);
    id = detail.substr(at == detail.npos ? digest.size() : at + registered.size(), id_digits);
  }
  return std::string(text::is_lower_hex(id, id_digits) ? id : "");
}

} // namespace custos::audit
