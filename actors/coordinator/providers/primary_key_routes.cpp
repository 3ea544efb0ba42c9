// Primary keys of key providers: made on key servers, or by a node for a native provider.

#include "actors/coordinator/api/documents.hpp"
#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/configuration/stored_structs.hpp"
#include "actors/coordinator/hosts/unmoved_keys.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/rooms.hpp"
#include "adapters/json/json.hpp"
#include "adapters/text/characters.hpp"
#include "messages/protocol/keyprovider/retirement.hpp"

#include <algorithm>
#include <boost/json.hpp>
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

/// A new key as a node answers it, as a member of primary_keys.
result<bj::object> native_key_of(std::string_view body) {
  CUSTOS_TRY(auto o, json::parse_object(body, body_bytes_max));
  bj::object out;
  CUSTOS_TRY(out["id"], o.string("id", text_bytes_max));
  CUSTOS_TRY(out["sealed_key"], o.string("sealed_key", text_bytes_max));
  CUSTOS_TRY(out["created"], o.integer("created", 1, INT64_MAX / 2));
  return out;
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

async<bj::object> make_native_key(const cluster_nodes& nodes, std::string provider) {
  CUSTOS_CO_TRY(
      const auto answer,
      co_await nodes.ask_one({"POST", provider_admin_path(provider, "native-key"), "{}"}));
  co_return native_key_of(answer);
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
  CUSTOS_CO_TRY(const auto document, co_await c.nodes.read("key-providers", provider));
  if (cluster::decode_object<key_provider>(document).type == provider_type::native) {
    CUSTOS_CO_TRY(const auto made, co_await make_native_key(c.nodes, provider));
    const auto key = cluster::decode_object<native_key>(made);
    CUSTOS_CO_CHECK(co_await edit_stored<key_provider>(
        c.nodes, provider, [&key](auto& edited) { return add_key(*edited, key); }));
    co_return reply(key.id);
  }
  CUSTOS_CO_TRY(const auto id, co_await make_key_on_servers(c, provider));
  CUSTOS_CO_CHECK(co_await edit_stored<key_provider>(
      c.nodes, provider, [&id](auto& edited) { edited->primary_key_id = id; }));
  co_return reply(id);
}

async<> retire_primary_key(const rooms& in, call& c, const retirement& how) {
  const auto provider = c.at("provider");
  const auto key = c.at("key");
  if (!how.force) {
    // First what is wrong with the question itself: of a key that is not there nobody has uses.
    CUSTOS_CO_TRY(const auto document, co_await c.nodes.read("key-providers", provider));
    auto trial = cluster::decode_object<key_provider>(document);
    CUSTOS_CO_CHECK(retire(trial, key));
    const auto told = co_await read_uses(in, c.nodes, provider);
    CUSTOS_CO_TRY(const auto uses, keyprovider::read_cluster_uses(bj::serialize(told)));
    const auto judged =
        keyprovider::judge_retirement(uses, key, std::int64_t{how.days} * day_s, in.now());
    if (!judged.may)
      co_return keyprovider::not_yet(key, judged);
  }
  co_return co_await edit_stored<key_provider>(
      c.nodes, provider, [&key](auto& edited) { return retire(*edited, key); });
}

} // namespace

async<reply> create_provider(const cluster_nodes& nodes, provider_spec spec) {
  if (spec.native) {
    CUSTOS_CO_TRY(auto key, co_await make_native_key(nodes, spec.name));
    cluster::editable<key_provider> provider(spec.document);
    provider->primary_key_id = cluster::decode_object<native_key>(key).id;
    provider.set_verbatim(&key_provider::primary_keys, bj::array(1, bj::value(std::move(key))));
    spec.document = provider.document();
  }
  co_return co_await created(nodes, "key-providers", spec.name, bj::serialize(spec.document));
}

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
