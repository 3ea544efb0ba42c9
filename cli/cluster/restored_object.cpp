#include "cli/cluster/restored_object.hpp"

#include "actors/coordinator/changes/consent_rule.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/strings.hpp"
#include "cli/cluster/listings.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/changed_names.hpp"
#include "cluster/backup/restore.hpp"
#include "cluster/secrets/data_key_rotation.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/protocol/config_batch.hpp"
#include "messages/protocol/decoded.hpp"
#include "messages/protocol/impact/consent.hpp"
#include "messages/protocol/kept_members.hpp"
#include "messages/protocol/kept_refusals.hpp"
#include "messages/protocol/stored_objects.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

using edited_provider = cluster::editable<key_provider>;

std::string path_at_node(const object_address& address) {
  return "/config/v1/" + std::string(to_string(address.kind)) + "/" + segment(address.name);
}

/// Keeps the primary keys that a native provider has now, and its current one. Hosts may have keys
/// under those that are newer than the backup. Fails if the restored provider cannot hold them.
result<void> keep_primary_keys(edited_provider& restored, const edited_provider& current) {
  if (current->primary_keys.empty())
    return {};
  if (restored->primary_keys.empty())
    return make_error(errc::invalid_argument,
                      "the provider in the backup uses key servers, but the current one is native, "
                      "and its primary keys would be lost. Nothing has changed. If you no longer "
                      "need them, run `custos provider delete` first");
  // The keys are copied as they are stored, because the nodes may be of a later release.
  const auto saved = restored.verbatim(&key_provider::primary_keys).as_array();
  const auto kept = current.verbatim(&key_provider::primary_keys).as_array();
  bj::array merged;
  for (std::size_t i = 0; i < saved.size(); ++i)
    if (std::ranges::count(current->primary_keys, restored->primary_keys.at(i).id,
                           &native_key::id) == 0)
      merged.push_back(saved[i]);
  merged.insert(merged.end(), kept.begin(), kept.end());
  restored.set_verbatim(&key_provider::primary_keys, std::move(merged));
  restored->primary_key_id = current->primary_key_id;
  return {};
}

/// Fails if the object has a secret under a data key that the node no longer holds. Nothing could
/// open that secret, and the cluster could no longer be backed up.
result<void> check_data_keys(session& s, const std::string& node, const object_address& address,
                             const bj::value& document) {
  CUSTOS_TRY(const auto object,
             cluster::read_object(address.kind, address.name, bj::serialize(document)));
  if (!backup::holds_sealed_values(object))
    return {};
  CUSTOS_TRY(const auto status, read_cluster_report(s, node));
  const auto& held = status.data_keys;
  std::string missing;
  cluster::for_sealed(object, [&](const bytes& sealed, const std::string&) {
    if (const auto id = cluster::data_key_of(sealed);
        id && std::ranges::count(held, cluster::text_of(*id)) == 0)
      missing = cluster::text_of(*id);
  });
  // Nodes of earlier releases do not report their data keys.
  if (held.empty() || missing.empty())
    return {};
  return make_error(errc::forbidden,
                    "the secrets of " + address.name + " are encrypted with data key " + missing +
                        ", which the node no longer has. Nothing has changed. Use a newer backup, "
                        "or restore the whole cluster with `custos backup restore`");
}

/// A backup has an empty list for each rule that was not set, which would read as a wish to lift
/// it.
bj::object without_empty_rules(bj::object document) {
  edited_provider provider(std::move(document));
  const auto access = provider.verbatim(&key_provider::access);
  bj::object rules;
  for (const auto& rule : json::object_in(access))
    if (rule.value() != bj::array() && rule.value() != bj::object())
      rules[rule.key()] = rule.value();
  provider.set_verbatim(&key_provider::access, std::move(rules));
  return provider.document();
}

/// Returns the restored provider with the keys, secrets and rotation of the current one.
result<bj::object> with_current_keys(edited_provider restored, edited_provider current) {
  CUSTOS_CHECK(keep_primary_keys(restored, current));
  if (!restored->primary_keys.empty())
    return restored.document();
  if (!current->primary_key_id.empty())
    restored->primary_key_id = current->primary_key_id;
  // The password belongs to the user name, which is the backup's.
  if (current->username != restored->username)
    current.set_verbatim(&key_provider::password, nullptr);
  auto out = restored.document();
  protocol::keep_provider_state(current.document(), out);
  return out;
}

result<void> keep_current_state(const session& s, const object_address& address,
                                bj::object& restored, const bj::object& current) {
  auto mentioned = restored;
  if (address.kind == object_kind::key_provider) {
    CUSTOS_TRY(restored, with_current_keys(edited_provider(restored), edited_provider(current)));
    mentioned = without_empty_rules(restored);
  }
  if (address.kind == object_kind::host_group || address.kind == object_kind::settings ||
      !s.options().yes)
    for (const auto& member :
         protocol::keep_unmentioned(address.kind, current, mentioned, restored))
      s.warn(address.name + " keeps " + member + ", which the backup does not have");
  if (s.options().yes)
    return {};
  CUSTOS_TRY(const auto entries, protocol::keep_refusals(address.kind, current, restored));
  for (const auto& entry : entries)
    s.warn(address.name + " keeps " + entry + ", which the backup does not have");
  return {};
}

result<protocol::configuration_status> read_configuration_status(session& s,
                                                                 const std::string& node) {
  return protocol::decoded<protocol::configuration_status>(
      s.ask_node(node, "GET", "/config/v1/status"));
}

/// Returns the path of the route that restores objects in the node's cluster.
result<std::string> guarded_restore_path(session& s, const std::string& node) {
  CUSTOS_TRY(const auto own, read_configuration_status(s, node));
  CUSTOS_TRY(const auto clusters, s.clusters(cluster_kind::trust_authority));
  for (const auto& cluster : clusters) {
    CUSTOS_TRY(const auto members, read_members(s, clusters_path + "/" + segment(cluster)));
    const auto is_in_same_cluster = [&](const protocol::inventory_member& member) {
      const auto status = read_configuration_status(s, member.url);
      return status && status->cluster_id == own.cluster_id;
    };
    if (std::ranges::any_of(members, is_in_same_cluster))
      return "/api/custos/v1/trust-authority-clusters/" + segment(cluster) + "/restored-objects";
  }
  return make_error(errc::not_found, "the coordinator does not manage this node");
}

/// Applies the rule for consent to a write that cannot pass the guard, and warns of it.
result<void> accept_unguarded_write(session& s, const coordinator::object_changes& changes,
                                    const error& why) {
  const auto warning =
      "This goes directly to the node, so its effect on hosts is unknown and it has no undo: " +
      why.message + ".";
  auto effects = coordinator::effects_needing_consent(changes);
  const bool needs_consent = !effects.empty() || coordinator::may_cost_keys(changes);
  effects.push_back(warning);
  if (needs_consent)
    CUSTOS_CHECK(require_consent(s, text::joined(effects, " ")));
  for (const auto& one : effects)
    s.warn(one);
  return {};
}

/// Compares the backup's hosts with the node's, and warns of each whose name or TPM has changed.
result<changed_names> names_changed_since(session& s, const std::string& node,
                                          const std::map<std::string, std::string>& tpms) {
  changed_names out;
  std::string after;
  for (bool has_more = !tpms.empty(); has_more; has_more = !after.empty()) {
    const auto path = "/config/v1/hosts" + (after.empty() ? "" : "?after=" + segment(after));
    CUSTOS_TRY(const auto page,
               protocol::decoded<protocol::document_page>(s.ask_node(node, "GET", path)));
    for (const auto& one : page.objects) {
      const auto& name = one.name;
      const auto binding = cluster::decode_object<host_binding>(one.object);
      const auto tpm = crypto::hex(binding.ek_spki_sha256);
      if (tpms.contains(name) && tpms.at(name) != tpm)
        out.taken.insert(name);
      for (const auto& former : binding.former_names)
        if (former != name && tpms.contains(former) && tpms.at(former) == tpm)
          out.renamed[former] = name;
    }
    after = page.next;
  }
  for (const auto& [name, tpm] : tpms)
    if (out.renamed.contains(name))
      s.warn("the backup's host " + name + " is called " + out.renamed.at(name) + " now");
    else if (out.taken.contains(name))
      s.warn(name + " has another TPM than in the backup, so it is not added. Add it yourself if "
                    "it should have these keys");
  return out;
}

result<bj::value> restore_once(session& s, const std::string& node, const object_address& address,
                               bj::object restored, const changed_names& names) {
  const auto path = path_at_node(address);
  protocol::config_write write{address.kind, address.name, "", ""};
  http::header condition{"If-None-Match", "*"};
  coordinator::object_changes changes{{address.kind, address.name, {}, {}}};
  if (const auto current =
          protocol::decoded<protocol::stored_document>(s.ask_node(node, "GET", path))) {
    const auto& stored = changes.front().before.emplace(current->object);
    condition = {"If-Match", '"' + std::to_string(current->revision) + '"'};
    write.expected = protocol::digest_of_document(json::canonical(stored));
    follow_changed_names(address.kind, restored, stored, names);
    CUSTOS_CHECK(keep_current_state(s, address, restored, stored));
  } else if (current.failure().code != errc::not_found) {
    return current.failure();
  } else {
    follow_changed_names(address.kind, restored, {}, names);
  }
  CUSTOS_CHECK(check_data_keys(s, node, address, restored));
  write.document = json::canonical(restored);
  const bool is_changed = write.expected != protocol::digest_of_document(write.document);
  const auto route = guarded_restore_path(s, node);
  const auto written =
      route ? s.ask_with("POST", *route, protocol::encode_batch({write})) : route.failure();
  if (written) {
    CUSTOS_TRY(const auto now, read_configuration_status(s, node));
    return bj::value(bj::object{
        {"revision", now.revision}, {"fingerprint", now.fingerprint}, {"changed", is_changed}});
  }
  if (const auto code = written.failure().code;
      route && code != errc::not_found && code != errc::unsupported && code != errc::forbidden)
    return written.failure();
  changes.front().after = restored;
  CUSTOS_CHECK(accept_unguarded_write(s, changes, written.failure()));
  return s.ask_node(node, "PUT", path, restored, {condition});
}

} // namespace

result<bj::value> write_restored_object(session& s, const std::string& node,
                                        const object_address& address, const bj::object& saved,
                                        const std::map<std::string, std::string>& tpms) {
  CUSTOS_TRY(const auto names, names_changed_since(s, node, tpms));
  constexpr int attempts_max = 5;
  for (int attempt = 1;; ++attempt) {
    auto answer = restore_once(s, node, address, saved, names);
    if (answer || attempt == attempts_max ||
        (answer.failure().code != errc::revision_conflict &&
         answer.failure().code != errc::already_exists))
      return answer;
  }
}

} // namespace custos::cli
