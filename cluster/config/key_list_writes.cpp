#include "cluster/config/key_list_writes.hpp"

#include "adapters/json/json.hpp"
#include "messages/protocol/key_list.hpp"

namespace custos::cluster {

namespace {

std::vector<object_write> without_ended_keys(const config_snapshot& before,
                                             const withdrawal& ended) {
  std::vector<object_write> out;
  for (const auto& [name, key] : before.accepted_keys)
    if (key.owner == ended.name && protocol::is_ended_by(ended, key))
      out.push_back({object_kind::accepted_key, name, nullptr});
  return out;
}

std::vector<object_write> with_granted_keys(const config_snapshot& before,
                                            const rekey_record& rekey) {
  std::vector<object_write> out;
  for (const auto& [name, key] : before.accepted_keys)
    out.push_back({object_kind::accepted_key, name, nullptr});
  for (const auto& grant : rekey.grants) {
    const auto document = json::parsed_object(grant.document, config_document_bytes_max);
    const auto chain = crypto::certificates_from_pem(
        as_bytes(document ? json::text_of(*document, "certificate") : std::string()));
    if (!chain || chain->empty())
      continue; // Such a grant lets nobody in.
    const auto key =
        protocol::entry_for_new(chain->front(), protocol::rekey_key_maker, rekey.began);
    out.push_back({object_kind::accepted_key, key.name, make_object(key.name, key)});
  }
  return out;
}

} // namespace

config_command accept_key_command(const accepted_key& key) {
  return {.kind = object_kind::accepted_key,
          .name = key.name,
          .document = write_object(key),
          .actor = "cluster"};
}

std::vector<object_write> key_list_consequences(const config_snapshot& before,
                                                const object_write& write) {
  if (before.version.number < protocol::cluster_version_key_lists || !write.object)
    return {};
  if (const auto* const ended = std::get_if<withdrawal>(&write.object->value))
    return without_ended_keys(before, *ended);
  const auto* const rekey = std::get_if<rekey_record>(&write.object->value);
  const auto* const last = before.latest_rekey();
  if (rekey != nullptr && (last == nullptr || last->number < rekey->number))
    return with_granted_keys(before, *rekey);
  return {};
}

result<config_state> without_key_list(const config_state& state) {
  config_state_loader loader;
  for (std::size_t i = 1; i <= object_kinds; ++i)
    if (const auto kind = static_cast<object_kind>(i); !is_of_key_list(kind))
      for (const auto& object : state.all(kind))
        CUSTOS_CHECK(loader.add_object(kind, object->name, object->document));
  return loader.finish({state.revision(), state.fingerprint(), 0, std::nullopt});
}

} // namespace custos::cluster
