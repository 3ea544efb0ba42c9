#include "cluster/config/common_version.hpp"

#include "adapters/json/json.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/key_list.hpp"

#include <algorithm>

namespace custos::cluster {

namespace {

/// What each kind of object has had since version 2; a null pointer where it makes no use of it.
struct of_version_2 {
  const char* operator()(const base_image& x) const {
    if (x.bank == "sha1")
      return "/bank";
    if (x.secure_boot && x.secure_boot->strict)
      return "/secure_boot/strict";
    if (!x.ima)
      return nullptr;
    if (x.ima->note_violations)
      return "/ima/violations";
    const auto is_text = [](const ima_file& f) { return json::is_utf8(f.path); };
    if (!std::all_of(x.ima->files.begin(), x.ima->files.end(), is_text))
      return "/ima/files";
    const auto is_path = [](const std::string& prefix) { return prefix.front() == '/'; };
    return std::all_of(x.ima->ignored.begin(), x.ima->ignored.end(), is_path) ? nullptr
                                                                              : "/ima/ignored";
  }
  const char* operator()(const attestation_settings& x) const {
    if (x.allow_unextended_banks)
      return "/allow_unextended_banks";
    return x.ear_claims == ear_spelling::veraison ? "/ear_claims" : nullptr;
  }
  const char* operator()(const tpm_ca& x) const {
    return x.certificates.size() > certificates_per_object_max ? "/certificates" : nullptr;
  }
  const char* operator()(const key_provider& x) const {
    return x.device.empty() ? nullptr : "/device";
  }
  template <class Other>
  const char* operator()(const Other&) const {
    return nullptr;
  }
};

/// The same since version 3.
struct of_version_3 {
  const char* operator()(const base_image& x) const {
    if (!x.version_of.empty())
      return "/version_of";
    return x.updates ? "/updates" : nullptr;
  }
  const char* operator()(const host_boots&) const { return "/boots"; }
  const char* operator()(const tpm_ca& x) const {
    return x.name.find(' ') == std::string::npos ? nullptr : "/name";
  }
  const char* operator()(const endorsement_key& x) const {
    return x.name.find(' ') == std::string::npos ? nullptr : "/name";
  }
  template <class Other>
  const char* operator()(const Other&) const {
    return nullptr;
  }
};

/// The same since version 4.
const char* of_version_4(const config_object& object) {
  const auto* const x = std::get_if<key_provider>(&object);
  if (x == nullptr)
    return nullptr;
  if (!x->access.machines.empty())
    return "/access/machines";
  if (x->access.claims.contains("phase"))
    return "/access/claims/phase";
  return x->limits.days_without_node == 0 ? nullptr : "/limits/days_without_node";
}

/// Returns the member that needs version 5, or null if the object has none.
const char* of_version_5(const config_object& object) {
  if (const auto* const x = std::get_if<key_provider>(&object))
    return x->owners.new_keys.empty() && x->owners.machine_group.empty() ? nullptr : "/owners";
  if (const auto* const x = std::get_if<attestation_settings>(&object))
    return x->open_enrolment ? nullptr : "/open_enrolment";
  return std::holds_alternative<key_holder>(object) ? "/received" : nullptr;
}

/// Returns the member that needs version 6, or null if the object has none.
const char* of_version_6(const config_object& object) {
  if (const auto* const x = std::get_if<host_boots>(&object)) {
    const auto has_rule = [](const accepted_boot& boot) { return boot.rule != nullptr; };
    return std::ranges::any_of(x->boots, has_rule) ? "/boots" : nullptr;
  }
  const auto* const x = std::get_if<base_image>(&object);
  if (x == nullptr)
    return nullptr;
  if (x->allowed_updates)
    return "/secure_boot_updates";
  if (x->retire_after_days != 0)
    return "/retire_after_days";
  return x->rule ? "/rule" : nullptr;
}

/// Returns the member that needs version 12, or null if the object has none.
const char* of_version_12(const config_object& object) {
  const auto has_initrds = [](const auto& x) { return !x.unmarked_initrds.empty(); };
  if (const auto* const x = std::get_if<host_binding>(&object))
    return x->other_keys.empty() && x->former_names.empty() && !x->removed ? nullptr : "/";
  if (const auto* const x = std::get_if<host_group>(&object))
    return x->joined.empty() ? nullptr : "/joined";
  if (const auto* const x = std::get_if<denial>(&object))
    return x->other_keys.empty() ? nullptr : "/other_keys";
  if (const auto* const x = std::get_if<base_image>(&object))
    return has_initrds(*x) ? "/unmarked_initrds" : nullptr;
  if (const auto* const x = std::get_if<host_boots>(&object))
    return std::ranges::any_of(x->boots, has_initrds) ? "/boots" : nullptr;
  if (const auto* const x = std::get_if<attestation_settings>(&object))
    return x->strict_changes ? "/strict_changes" : nullptr;
  return std::holds_alternative<host_quarantine>(object) ? "/keys" : nullptr;
}

/// Returns the member that needs version 13, or null if the object has none.
const char* of_version_13(const config_object& object) {
  if (const auto* const x = std::get_if<base_image>(&object))
    return x->own_firmware.empty() && x->firmware.empty() && x->withdrawn_firmware.empty()
               ? nullptr
               : "/firmware";
  if (const auto* const x = std::get_if<host_boots>(&object))
    return x->waiting || std::ranges::any_of(x->boots, &accepted_boot::announced) ? "/boots"
                                                                                  : nullptr;
  const auto* const x = std::get_if<key_provider>(&object);
  return x != nullptr && x->access.claims.contains("tpm") ? "/access/claims/tpm" : nullptr;
}

/// Returns the member that needs version 14, or null if the object has none.
const char* of_version_14(const config_object& object) {
  if (const auto* const x = std::get_if<base_image>(&object))
    return x->parts.empty() && x->withdrawn_parts.empty() ? nullptr : "/parts";
  if (const auto* const x = std::get_if<host_boots>(&object)) {
    if (!x->rejected.empty())
      return "/rejected";
    return x->waiting && !x->waiting->facts.empty() ? "/waiting/facts" : nullptr;
  }
  const auto* const x = std::get_if<host_quarantine>(&object);
  return x == nullptr || (x->reason.empty() && x->by.empty() && x->since == 0) ? nullptr : "/since";
}

} // namespace

object_version first_version_of(const config_object& object) {
  if (const auto* const boots = std::get_if<host_boots>(&object);
      boots != nullptr && boots->earliest)
    return {cluster_version_rollbacks, "/earliest"};
  if (is_of_software(kind_of(object)))
    return {cluster_version_software, "/"};
  if (const auto* const provider = std::get_if<key_provider>(&object);
      provider != nullptr && provider->access.claims.contains("software"))
    return {cluster_version_software, "/access/claims/software"};
  if (is_of_key_list(kind_of(object)))
    return {protocol::cluster_version_key_lists, "/"};
  if (const auto* const member = of_version_14(object))
    return {cluster_version_boot_facts, member};
  if (const auto* const member = of_version_13(object))
    return {cluster_version_boot_parts, member};
  if (const auto* const member = of_version_12(object))
    return {cluster_version_identities, member};
  if (const auto* const group = std::get_if<host_group>(&object);
      group != nullptr && !group->login_audiences.empty())
    return {cluster_version_login_tokens, "/login_audiences"};
  if (std::holds_alternative<rekey_record>(object))
    return {cluster_version_rekeys, "/number"};
  if (std::holds_alternative<withdrawal>(object))
    return {cluster_version_withdrawals, "/generation"};
  if (std::holds_alternative<key_revocation>(object))
    return {cluster_version_key_revocations, "/since"};
  if (const auto* const member = of_version_6(object))
    return {cluster_version_boot_rules, member};
  if (const auto* const member = of_version_5(object))
    return {cluster_version_owners, member};
  if (const auto* const member = of_version_4(object))
    return {4, member};
  if (const auto* const member = std::visit(of_version_3(), object))
    return {3, member};
  if (const auto* const member = std::visit(of_version_2(), object))
    return {2, member};
  return {};
}

result<void> check_common_version(const config_object& object, std::uint32_t cluster) {
  auto needed = first_version_of(object);
  if (needed.number <= cluster)
    return {};
  return field_error(errc::unsupported, std::move(needed.because),
                     "not all nodes of the cluster know this yet: upgrade those that "
                     "\"custos cluster status\" shows with an earlier version");
}

result<void> check_erasable(object_kind kind, std::string_view name, std::uint32_t cluster) {
  const bool has_spaces = name.find(' ') != std::string_view::npos && check_object_name(kind, name);
  if ((cluster < 3 && (kind == object_kind::host_boots || has_spaces)) ||
      (cluster < cluster_version_owners && kind == object_kind::key_holder) ||
      (cluster < cluster_version_identities && kind == object_kind::quarantine) ||
      (cluster < protocol::cluster_version_key_lists && is_of_key_list(kind)) ||
      (cluster < cluster_version_software && is_of_software(kind)) ||
      (cluster < cluster_version_withdrawals && kind == object_kind::withdrawal) ||
      (cluster < cluster_version_key_revocations && kind == object_kind::key_revocation))
    return no_such_object("", "there is no such object");
  return {};
}

result<void> check_readable(const config_command& command, std::uint32_t cluster) {
  const auto check_one = [cluster](const config_command& one) -> result<void> {
    if (one.action == config_action::erase)
      return check_erasable(one.kind, one.name, cluster);
    CUSTOS_TRY(const auto object, read_object(one.kind, one.name, one.document));
    return check_common_version(object, cluster);
  };
  if (command.action != config_action::batch)
    return check_one(command);
  if (cluster < cluster_version_identities)
    return make_error(errc::unsupported, "batches work only after all nodes are upgraded");
  CUSTOS_TRY(const auto writes, protocol::decode_batch(command.document));
  for (const auto& one : writes)
    CUSTOS_CHECK(check_one(one.command()));
  return {};
}

config_command raise_to(std::uint32_t version) {
  config_command out;
  // The same of whoever leads: it is carried out once.
  out.operation_id = "cluster-version-" + std::to_string(version);
  out.kind = object_kind::cluster_version;
  out.name = std::string(cluster_version_name);
  out.document = write_object(cluster_version{version});
  out.actor = "cluster";
  return out;
}

} // namespace custos::cluster
