#include "messages/protocol/keyprovider/retirement.hpp"

#include "adapters/json/json.hpp"
#include "adapters/text/shell_word.hpp"
#include "adapters/text/strings.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <algorithm>
#include <set>

namespace custos::keyprovider {

namespace {

constexpr std::size_t nodes_max = 1024;
constexpr std::size_t text_bytes_max = 16U << 10U;

result<node_uses> read_one(json::object o) {
  node_uses out;
  CUSTOS_TRY(out.node, o.string("node", object_name_bytes_max));
  CUSTOS_TRY(auto problem, o.optional_string("error", text_bytes_max));
  if (problem) {
    out.problem = *std::move(problem);
    return out;
  }
  CUSTOS_TRY(out.present, o.string("primary_key_id", primary_key_id_bytes_max));
  CUSTOS_TRY(out.since, o.integer("since", 0, INT64_MAX));
  CUSTOS_TRY(out.complete, o.boolean("complete"));
  CUSTOS_TRY(const auto items, o.array("primary_keys", counted_keys_max));
  for (const auto& item : items) {
    CUSTOS_TRY(auto member, item.as_object());
    CUSTOS_TRY(auto key, read_counts(member));
    out.keys.push_back(std::move(key));
  }
  out.has_embedded_keys = o.has("embedded");
  out.is_register_full = o.has("register_is_full");
  CUSTOS_TRY(auto registered, o.optional_child("registered"));
  if (registered)
    for (const auto& id : registered->names()) {
      CUSTOS_TRY(out.registered[id], registered->integer(id, 0, INT64_MAX));
    }
  return out;
}

result<std::vector<node_uses>> read_all(json::object o) {
  std::vector<node_uses> out;
  CUSTOS_TRY(const auto items, o.array("nodes", nodes_max));
  for (const auto& item : items) {
    CUSTOS_TRY(auto member, item.as_object());
    CUSTOS_TRY(auto one, read_one(std::move(member)));
    out.push_back(std::move(one));
  }
  CUSTOS_TRY(auto unmoved, o.optional_child("unmoved"));
  if (unmoved && !out.empty())
    for (const auto& id : unmoved->names()) {
      CUSTOS_TRY(out.front().unmoved[id], unmoved->string(id, text_bytes_max));
    }
  return out;
}

/// The document as `read` has it, or errc::malformed.
template <class T>
result<T> read_uses_by(result<T> (*read)(json::object), std::string_view document) {
  auto o = json::parse_object(document);
  auto out = o ? read(*std::move(o)) : std::move(o).failure();
  if (!out)
    return field_error(errc::malformed, out.failure().field,
                       "uses of primary keys: " + out.failure().message);
  return out;
}

/// Against it, at one node.
void judge_node(const node_uses& n, std::string_view key, std::int64_t idle_from, retirement& out) {
  const auto against = [&](const std::string& why) {
    out.reasons.push_back("node " + n.node + ": " + why);
  };
  const auto needed = [&](const std::string& why) {
    against(why);
    out.is_needed = true;
  };
  if (const auto found = n.unmoved.find(std::string(key)); found != n.unmoved.end()) {
    out.reasons.push_back(found->second +
                          " has files that it has not rewrapped: see `custos-host status` there");
    out.is_needed = true;
  }
  if (!n.problem.empty())
    return against("cannot be asked: " + n.problem);
  if (!key.empty() && n.present == key)
    needed("it is the present primary key");
  if (const auto found = n.registered.find(std::string(key)); found != n.registered.end())
    out.registered = std::max(out.registered, found->second);
  if (!n.complete)
    against("it has not counted every use");
  if (n.is_register_full)
    against("its register is full and may lack keys: see `custos key list`");
  if (n.since > idle_from)
    against("it counts only since " + timestamp(n.since));
  for (const auto& one : n.keys) {
    if (one.primary_key_id != key)
      continue;
    // A rewrapped key stays in the register under the old key until its host has stored the result.
    const auto last = one.last_decrypt;
    out.last_used = std::max(out.last_used, last);
    out.decrypts += one.decrypts;
    out.rewraps += one.rewraps;
    if (last > idle_from)
      needed("needed at " + timestamp(last));
  }
}

} // namespace

result<node_uses> read_node_uses(std::string_view document) {
  return read_uses_by(read_one, document);
}

result<std::vector<node_uses>> read_cluster_uses(std::string_view document) {
  return read_uses_by(read_all, document);
}

std::vector<std::string> older_keys(std::span<const node_uses> nodes) {
  std::set<std::string> out;
  for (const auto& n : nodes)
    for (const auto& key : n.keys)
      out.insert(key.primary_key_id);
  for (const auto& n : nodes)
    for (const auto& [key, entries] : n.registered)
      out.insert(key);
  for (const auto& n : nodes)
    for (const auto& [key, host] : n.unmoved)
      out.insert(key);
  for (const auto& n : nodes)
    out.erase(n.present);
  return {out.begin(), out.end()};
}

std::vector<std::string> keys_meant_by(std::span<const node_uses> nodes, std::string_view typed) {
  constexpr std::size_t short_id_chars = 8;
  auto out = older_keys(nodes);
  for (const auto& n : nodes)
    if (!n.present.empty() && std::ranges::count(out, n.present) == 0)
      out.push_back(n.present);
  if (std::ranges::count(out, typed) != 0)
    return {std::string(typed)};
  std::erase_if(out, [typed](const std::string& id) {
    return typed.size() < short_id_chars ||
           !text::lower_case(id).starts_with(text::lower_case(typed));
  });
  return out;
}

retirement judge_retirement(std::span<const node_uses> nodes, std::string_view primary_key_id,
                            std::int64_t idle_s, std::int64_t now) {
  retirement out;
  if (nodes.empty())
    out.reasons.emplace_back("no node was asked");
  for (const auto& n : nodes)
    judge_node(n, primary_key_id, now - idle_s, out);
  if (out.registered != 0)
    out.reasons.push_back("the register has " + std::to_string(out.registered) +
                          (out.registered == 1 ? " key" : " keys") +
                          " under it: see `custos key list --primary-key " +
                          text::shell_word(primary_key_id) + "`, and rewrap or forget each");
  // The register may lack their older keys, for example after a restore, and caches hide their use.
  out.has_embedded_keys = std::ranges::any_of(nodes, &node_uses::has_embedded_keys);
  if (out.has_embedded_keys)
    out.reasons.emplace_back(
        "Kubernetes or transit clients use this provider, and Custos cannot see the ciphertexts in "
        "their data and backups: see `custos key list --kind kubernetes,transit`");
  out.is_needed = out.is_needed || out.registered != 0;
  out.may = out.reasons.empty();
  return out;
}

error not_yet(std::string_view primary_key_id, const retirement& judged) {
  auto e =
      make_error(errc::revision_conflict, "hosts may still hold ciphertexts under primary key " +
                                              std::string(primary_key_id) + ", opened by " +
                                              std::to_string(judged.decrypts) + " decrypts and " +
                                              std::to_string(judged.rewraps) + " rewraps so far");
  for (const auto& why : judged.reasons)
    e.message += "; " + why;
  e.check = not_yet_check;
  return e;
}

} // namespace custos::keyprovider
