// Primary keys of key providers: made on key servers, or by a node for a native provider.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/unmoved_keys.hpp"
#include "actors/coordinator/keys/key_consent.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "actors/coordinator/providers/provider_preparation.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/printable.hpp"
#include "messages/protocol/impact/impact_text.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <set>
#include <utility>

namespace custos::coordinator {

namespace bj = boost::json;
using p = privilege;

namespace {

constexpr std::size_t keys_max = 64;
constexpr std::size_t uses_bytes_max = 4U << 20U;
constexpr std::int64_t day_s = 24 * 3600;
/// The name of a key: "custos-", this much of the provider's, "-" and 16 digits; at most 128.
constexpr std::size_t provider_in_key_name_max = 96;

const std::string provider_path =
    "/custos/v1/trust-authority-clusters/{cluster}/kms/providers/{provider}";

error not_native() {
  return field_error(errc::unsupported, "provider",
                     "expected a native provider: the primary keys of this one are on key servers");
}

result<void> add_key(key_provider& provider, native_key key) {
  if (provider.primary_keys.empty())
    return not_native();
  // Newer than the others even where clocks differ.
  for (const auto& other : provider.primary_keys)
    key.created = std::max(key.created, other.created + 1);
  provider.primary_keys.push_back(std::move(key));
  return {};
}

/// Notes that these keys are in a backup. The newest of them that is newer than the primary key
/// takes its place, unless it was confirmed before: then the older key was chosen on purpose.
result<void> confirm(key_provider& provider, const std::vector<std::string>& ids) {
  auto& keys = provider.primary_keys;
  if (keys.empty())
    return not_native();
  auto chosen = std::ranges::find(keys, provider.primary_key_id, &native_key::id);
  for (std::size_t i = 0; i < ids.size(); ++i) {
    const auto found = std::ranges::find(keys, ids[i], &native_key::id);
    if (found == keys.end())
      return field_error(errc::invalid_argument, "/keys/" + std::to_string(i),
                         "expected the id of a primary key of the provider");
    const bool is_new = !std::exchange(found->backed_up, true);
    if (chosen == keys.end() || (is_new && found->created > chosen->created))
      chosen = found;
  }
  if (chosen != keys.end())
    provider.primary_key_id = chosen->id;
  return {};
}

result<void> retire(key_provider& provider, const std::string& id) {
  auto& keys = provider.primary_keys;
  if (keys.empty())
    return not_native();
  const auto found = std::ranges::find(keys, id, &native_key::id);
  if (found == keys.end())
    return field_error(errc::not_found, "key", "the provider has no such primary key");
  if (provider.primary_key_id == id)
    return field_error(errc::invalid_argument, "key",
                       "expected another key than the one new ciphertexts are made with");
  keys.erase(found);
  return {};
}

result<std::vector<std::string>> confirmed_keys(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  CUSTOS_TRY(const auto items, o.array("keys", keys_max));
  if (items.empty())
    return field_error(errc::invalid_argument, "/keys", "expected at least one id");
  std::vector<std::string> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto id, item.as_string(text_bytes_max));
    out.push_back(std::move(id));
  }
  CUSTOS_CHECK(o.finish());
  return out;
}

/// How a key is to be retired.
struct retirement {
  std::uint32_t days = keyprovider::idle_days_default;
  bool force = false;
};

result<retirement> retirement_of(const call& c) {
  retirement out;
  for (const auto& [name, value] : c.request.query) {
    if (name == "force") {
      if (value != "true" && value != "false")
        return field_error(errc::invalid_argument, "force", "expected true or false");
      out.force = value == "true";
    } else if (name == "days") {
      out.days = text::number_of<std::uint32_t>(value).value_or(0);
      if (out.days == 0 || out.days > keyprovider::idle_days_max)
        return field_error(errc::invalid_argument, "days",
                           "expected 1-" + std::to_string(keyprovider::idle_days_max));
    }
  }
  return out;
}

/// A node's document; or, as {"node", "error"}, why there is none.
bj::object uses_of(const target_outcome& o) {
  auto uses = answered_object(o, uses_bytes_max);
  if (!uses)
    return {{"node", o.target},
            {"error", o.ok ? "answered with something else than uses" : o.message}};
  (*uses)["node"] = o.target; // as in the inventory, whatever it calls itself
  return *std::move(uses);
}

/// {"nodes": [...]}: how often each primary key was needed, as every node counted.
later<bj::object> read_uses(const rooms& in, const cluster_nodes& nodes, std::string provider) {
  bj::array list;
  for (const auto& o : co_await nodes.ask_all({"GET", provider_admin_path(provider, "uses")}))
    list.push_back(uses_of(o));
  bj::object out;
  out["nodes"] = std::move(list);
  if (auto unmoved = co_await unmoved_keys(in, provider); !unmoved.empty())
    out["unmoved"] = std::move(unmoved);
  co_return out;
}

async<std::string> make_key_on_servers(call& c, std::string provider) {
  // The name is new each time: an answer that got lost never makes a second key pass for the first.
  const auto name = "custos-" + provider.substr(0, provider_in_key_name_max) + "-" +
                    new_id(c.run, "primary key").substr(0, 16);
  const bj::object body{{"name", name}};
  CUSTOS_CO_TRY(const auto answer,
                co_await c.nodes.ask_one(
                    {"POST", provider_admin_path(provider, "primary-key"), bj::serialize(body)}));
  CUSTOS_CO_TRY(auto made, json::parse_object(answer, body_bytes_max));
  co_return made.string("primary_key_id", text_bytes_max);
}

async<reply> make_primary_key(call& c) {
  const auto provider = c.at("provider");
  CUSTOS_CO_TRY(const auto document, co_await provider_to_change(c.nodes, provider));
  if (const auto stored = cluster::decode_object<key_provider>(document);
      stored.type == provider_type::native) {
    if (stored.primary_keys.size() >= cluster::native_keys_max)
      co_return field_error(errc::too_large, "provider",
                            provider + " has " + std::to_string(cluster::native_keys_max) +
                                " primary keys, which is the limit. Delete an old one with `custos "
                                "provider retire`");
    CUSTOS_CO_TRY(const auto made, co_await make_native_key(c.nodes, provider));
    const auto key = cluster::decode_object<native_key>(made);
    CUSTOS_CO_CHECK(co_await edit_stored<key_provider>(
        c.nodes, provider, [&key](auto& edited) { return add_key(*edited, key); }));
    co_return reply(key.id);
  }
  CUSTOS_CO_TRY(const auto id, co_await make_key_on_servers(c, provider));
  auto stored = co_await edit_stored<key_provider>(
      c.nodes, provider, [&id](auto& edited) { edited->primary_key_id = id; });
  if (!stored)
    stored.failure().message += ". The key servers have already created the key " + id +
                                ", which `custos provider primary-key --id` puts to use";
  CUSTOS_CO_CHECK(stored);
  co_return reply(id);
}

/// Returns the sentences about the registered keys under a primary key, or nothing if it is
/// known that there are none.
later<std::string> keys_lost_with(cluster_nodes nodes, std::string provider, std::string key) {
  nodes.work_for(nullptr); // A task would repeat the call for a node that is away.
  keyprovider::register_query filter;
  filter.provider = std::move(provider);
  filter.primary_key = key;
  const auto listed = co_await all_key_entries(nodes, filter);
  if (!listed)
    co_return "The register cannot tell which keys are lost with this primary key: " +
        listed.failure().message + ".";
  std::set<std::string> ids;
  std::set<std::string> hosts;
  protocol::host_sample sample;
  for (const auto& item : listed->entries) {
    const auto entry = protocol::decode<protocol::key_row>(json::object_in(item));
    ids.insert(entry.id);
    if (hosts.insert(entry.host).second)
      sample.add(entry.host);
  }
  std::string out;
  if (!ids.empty()) {
    out.append("Retiring this primary key makes ").append(std::to_string(ids.size()));
    out.append(ids.size() == 1 ? " registered key" : " registered keys");
    out.append(" unusable, on ").append(protocol::counted_hosts(sample));
    out.append(". See `custos key list --primary-key ").append(key).append("`.");
  }
  if (!listed->warnings.empty())
    out.append(out.empty() ? "" : " ")
        .append("The register is incomplete: ")
        .append(listed->warnings.front())
        .append(".");
  co_return out;
}

async<> retire_primary_key(const rooms& in, call& c, const retirement& how) {
  const auto provider = c.at("provider");
  const auto key = c.at("key");
  CUSTOS_CO_TRY(const auto document, co_await provider_to_change(c.nodes, provider));
  cluster::editable<key_provider> trial(document);
  const auto possible = retire(*trial, key);
  // A shorter id may be the beginning of a key that exists.
  if (!possible && possible.failure().code == errc::not_found &&
      key.size() == trial->primary_key_id.size()) {
    c.run->change().remarks.notes.push_back(provider + " has no primary key " +
                                            text::printable(key) + ". Nothing has changed.");
    co_return result<void>();
  }
  CUSTOS_CO_CHECK(possible);
  std::string loss;
  if (how.force) {
    loss = co_await keys_lost_with(c.nodes, provider, key);
  } else {
    const auto told = co_await read_uses(in, c.nodes, provider);
    CUSTOS_CO_TRY(const auto uses, keyprovider::read_cluster_uses(bj::serialize(told)));
    const auto judged =
        keyprovider::judge_retirement(uses, key, std::int64_t{how.days} * day_s, in.now());
    if (!judged.may)
      co_return keyprovider::not_yet(key, judged);
  }
  const protocol::config_writes writes{
      {object_kind::key_provider, provider, bj::serialize(trial.document())}};
  CUSTOS_CO_CHECK(co_await require_consent_to_loss(c.nodes, writes, std::move(loss)));
  co_return co_await edit_stored<key_provider>(
      c.nodes, provider, [&key](auto& edited) { return retire(*edited, key); });
}

} // namespace

void add_primary_key_operations(operations& to, const rooms& in) {
  const std::string service = "custos.kms:Providers";
  to.read({"GET", provider_path + "/uses", "", p::read_kms_trust,
           "How often each node has used each primary key"},
          [&in](call& c) -> async<reply> {
            co_return co_await read_uses(in, c.nodes, c.at("provider"));
          });
  to.change(
      {"POST", provider_path + "/primary-key", service + ".create-primary-key", p::manage_kms_trust,
       "Creates a new primary key; a native provider uses it only after its backup is confirmed",
       201},
      make_primary_key);
  to.change({"POST", provider_path + "/primary-keys/confirm-backup", service + ".confirm-backup",
             p::manage_kms_trust,
             "Confirms that a native provider's primary keys are in a backup, which activates the "
             "newest"},
            confirmed_keys, [](call& c, const std::vector<std::string>& ids) {
              return edit_stored<key_provider>(c.nodes, c.at("provider"), [&ids](auto& provider) {
                return confirm(*provider, ids);
              });
            });
  to.change({"DELETE", provider_path + "/primary-keys/{key}", service + ".retire-primary-key",
             p::manage_kms_trust,
             "Deletes a native primary key that has been unused for `days` (30), or any old one "
             "with force=true; the keys that it wraps are lost"},
            retirement_of,
            [&in](call& c, const retirement& how) { return retire_primary_key(in, c, how); });
}

} // namespace custos::coordinator
