#include "actors/coordinator/hosts/join_checks.hpp"

#include "adapters/text/text.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr const char* taken_name_advice =
    ". Choose another name, or run `custos host remove` and `forget` first";
constexpr const char* copied_key_advice =
    "If it is a clone, stop custos-host, empty its data directory, and join again";

error name_is_taken(const std::string& message) {
  return field_error(errc::already_exists, "/host", message);
}

std::string has_that_id(const member& entry) {
  return "the cluster " + entry.cluster + " already has a host with that id";
}

/// Fails unless the machine has the TPM to which its name is bound.
result<void> check_bound_name(const join_facts& facts, const host_objects& bound) {
  const auto& name = facts.host.id;
  if (bound.is_bound_to(facts.tpm))
    return {};
  const bool has_its_key = facts.entry && facts.entry->certificate == facts.host.certificate;
  if (has_its_key && facts.has_tried_proof)
    return clone_refusal("this machine has the host.key of " + name + ", but another TPM. " +
                         copied_key_advice +
                         ". If its TPM was replaced, run `custos host replace-tpm`");
  // Early agents cannot prove a TPM. A token for this very name is an administrator's decision.
  const bool is_invited = !facts.entry && facts.limits.hosts == name && !facts.limits.binds_no_tpm;
  if (!facts.has_tried_proof && !facts.enters_group && (has_its_key || is_invited))
    return {};
  const auto taken = facts.entry && !has_its_key ? has_that_id(*facts.entry) : name + " is known";
  auto refusal =
      name_is_taken(facts.has_tried_proof
                        ? taken + ", and it is not bound to this machine's TPM" + taken_name_advice
                        : taken + ". Upgrade the agent, so that it can prove its TPM");
  if (facts.tpm.keys.empty())
    refusal.check = protocol::host_identity_check;
  return refusal;
}

result<void> check_free_name(const join_facts& facts, const authority_facts& authority) {
  if (authority.is_closed && facts.limits.binds_no_tpm)
    return field_error(errc::forbidden, "/secret",
                       "enrolment is closed, and the creator of this token may not admit hosts. "
                       "Ask an administrator for a new token");
  if (facts.entry && facts.limits.hosts != facts.host.id &&
      authority.objects.had_other_tpm(facts.tpm))
    return clone_refusal("this machine has not proved the TPM that " + facts.host.id + " had. " +
                         copied_key_advice + ". If it is that host, run `custos host admit`");
  const auto names_host = [&facts](const host_rule& rule) { return rule.names(facts.host.id); };
  if (facts.limits.grants_no_access && std::ranges::any_of(authority.rules, names_host))
    return field_error(errc::forbidden, "/host",
                       "a host group or key provider admits the name " + facts.host.id +
                           ", which the creator of this token may not grant. Choose another name, "
                           "or ask for a token from a user with TrustedAdmin.ManageKMSTrust");
  return {};
}

} // namespace

error clone_refusal(const std::string& what) {
  auto out = name_is_taken(what);
  out.check = protocol::host_clone_check;
  return out;
}

result<void> check_join(const join_facts& facts) {
  const auto& host = facts.host;
  if (!facts.limits.hosts.empty() && !text::matches_pattern(host.id, facts.limits.hosts))
    return field_error(
        errc::forbidden, "/host",
        "this token is for " + facts.limits.hosts + ", not for " + host.id +
            ". Set `name` in host.toml and restart custos-host, or ask for another token");
  if (facts.entry && facts.entry->cluster != host.cluster)
    return name_is_taken(has_that_id(*facts.entry));
  const bool has_its_key = facts.entry && facts.entry->certificate == host.certificate;
  if (!facts.other_with_key.empty() && !has_its_key)
    return clone_refusal(
        "this machine has the host.key of the member " + facts.other_with_key + ". " +
        copied_key_advice +
        ". If it is that member, use `custos host rename` and restart custos-host");
  bool is_bound = false;
  for (const auto& authority : facts.authorities) {
    const bool is_free = authority.objects.binding.empty();
    CUSTOS_CHECK(is_free ? check_free_name(facts, authority)
                         : check_bound_name(facts, authority.objects));
    is_bound = is_bound || !is_free;
  }
  if (is_bound || has_its_key)
    return {};
  if (facts.entry)
    return name_is_taken(has_that_id(*facts.entry) + ", which is not bound to any TPM yet" +
                         taken_name_advice);
  return check_new_host_name(host.id, "/host");
}

} // namespace custos::coordinator
