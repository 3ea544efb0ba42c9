#include "cluster/config/consequences.hpp"

#include "cluster/config/key_list_writes.hpp"
#include "messages/causes.hpp"
#include "messages/host_identity.hpp"

#include <algorithm>

namespace custos::cluster {

namespace {

using object_writes = std::vector<object_write>;

template <class T, std::size_t Shards>
const T* stored_in(const object_index<T, Shards>& index, const std::string& name) {
  const auto found = index.find(name);
  return found == index.end() ? nullptr : found.shared().get();
}

template <class T>
object_write storing(const T& object) {
  return {kind_of(object), object.host, make_object(object.host, object)};
}

error key_is_taken(std::string message) {
  return field_error(errc::forbidden, "/ek_spki_sha256", std::move(message));
}

/// Fails if another host has the key. Refusals are replicated, so these texts must not change.
result<void> check_key_is_free(const config_snapshot& config, const std::string& host,
                               byte_view key) {
  if (const auto* const owner = host_with_key(config, key); owner != nullptr && owner->host != host)
    return caused_by(
        owner->quarantined ? cause::tpm_of_quarantined_host : cause::tpm_of_other_host,
        key_is_taken("the endorsement key is bound to host " + owner->host +
                     (owner->quarantined ? ", which is in quarantine"
                                         : ": if the machine has a new name, run `custos host "
                                           "rename`; if the TPM has moved, `custos host forget`")),
        {.host = owner->host});
  if (const auto* const other = quarantine_of(config, host, key);
      other != nullptr && other->host != host)
    return key_is_taken("the TPM is in quarantine as " + other->host +
                        ". To end that, run `custos host quarantine " + other->host + " off`");
  return {};
}

host_quarantine covering(const host_binding& binding, const host_quarantine* existing) {
  auto out = existing != nullptr ? *existing : host_quarantine{binding.host};
  for (auto& key : keys_of(binding))
    if (std::ranges::find(out.keys, key) == out.keys.end() &&
        out.keys.size() < quarantined_keys_max)
      out.keys.push_back(std::move(key));
  out.removed = binding.removed;
  out.until_admission = false;
  return out;
}

result<void> settle_binding(const config_snapshot& config, host_binding& binding) {
  const auto* const before = stored_in(config.hosts, binding.host);
  if (before != nullptr && before->ek_spki_sha256 != binding.ek_spki_sha256)
    return caused_by(cause::other_tpm,
                     key_is_taken("host " + binding.host +
                                  " is bound to another endorsement key: if it has a new TPM, run "
                                  "`custos host replace-tpm`"));
  if (before != nullptr && binding.other_keys.empty())
    binding.other_keys = before->other_keys;
  for (const auto& key : keys_of(binding))
    CUSTOS_CHECK(check_key_is_free(config, binding.host, key));
  const auto* const quarantine = stored_in(config.quarantines, binding.host);
  if (before == nullptr && quarantine != nullptr && !quarantine->until_admission)
    binding.quarantined = true;
  return {};
}

object_writes after_binding(const config_snapshot& before, const host_binding& binding) {
  const auto* const quarantine = stored_in(before.quarantines, binding.host);
  if (binding.quarantined && (quarantine != nullptr || !binding.removed))
    return {storing(covering(binding, quarantine))};
  if (quarantine != nullptr)
    return {{object_kind::quarantine, binding.host, nullptr}};
  return {};
}

object_writes after_quarantine(const config_snapshot& before, const object_write& write) {
  const auto* const bound = stored_in(before.hosts, write.name);
  if (bound == nullptr || bound->quarantined == (write.object != nullptr))
    return {};
  auto binding = *bound;
  binding.quarantined = write.object != nullptr;
  return {storing(binding)};
}

object_writes without_approvals_of(const config_snapshot& before, const std::string& image) {
  const auto is_of_image = [&image](const accepted_boot& boot) { return boot.image == image; };
  object_writes out;
  for (const auto& [host, approvals] : before.boots) {
    const bool waits = approvals.waiting && is_of_image(approvals.waiting->boot);
    if (!waits && std::ranges::none_of(approvals.boots, is_of_image))
      continue;
    auto rest = approvals;
    std::erase_if(rest.boots, is_of_image);
    if (waits)
      rest.waiting.reset();
    ++rest.revision;
    out.push_back(storing(rest));
  }
  return out;
}

object_writes quarantines_from_flags(const config_snapshot& before) {
  object_writes out;
  for (const auto& [host, binding] : before.hosts)
    if (binding.quarantined)
      out.push_back(storing(covering(binding, nullptr)));
  return out;
}

} // namespace

result<void> settle_host_object(const config_snapshot& config, config_object& object) {
  if (auto* const binding = std::get_if<host_binding>(&object))
    return settle_binding(config, *binding);
  auto* const quarantine = std::get_if<host_quarantine>(&object);
  if (quarantine == nullptr)
    return {};
  if (const auto* const binding = stored_in(config.hosts, quarantine->host))
    *quarantine = covering(*binding, quarantine);
  for (const auto& key : quarantine->keys)
    CUSTOS_CHECK(check_key_is_free(config, quarantine->host, key));
  return {};
}

object_writes consequences_of(const config_snapshot& before, const object_write& write) {
  const auto* const value = write.object ? &write.object->value : nullptr;
  if (before.version.number < cluster_version_identities) {
    const auto* const raised = std::get_if<cluster_version>(value);
    return raised != nullptr && raised->number >= cluster_version_identities
               ? quarantines_from_flags(before)
               : object_writes();
  }
  if (const auto* const binding = std::get_if<host_binding>(value))
    return after_binding(before, *binding);
  if (write.kind == object_kind::quarantine)
    return after_quarantine(before, write);
  // A new image may find approvals that an earlier release has left under its name.
  if (write.kind == object_kind::base_image &&
      (value == nullptr || !before.base_images.contains(write.name)))
    return without_approvals_of(before, write.name);
  return key_list_consequences(before, write);
}

} // namespace custos::cluster
