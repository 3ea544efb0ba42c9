// Creates a key provider. Everything is checked before a node makes its primary key, because that
// leaves an audit record.

#include "actors/coordinator/api/shared.hpp"
#include "actors/coordinator/keys/key_handover.hpp"
#include "actors/coordinator/keys/key_listing.hpp"
#include "actors/coordinator/providers/provider_documents.hpp"
#include "actors/coordinator/providers/provider_preparation.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/configuration/editable.hpp"
#include "messages/configuration/sealed_form.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

result<cluster::config_object> checked_provider(const std::string& name,
                                                const bj::object& document) {
  return cluster::read_object(object_kind::key_provider, name, bj::serialize(document));
}

/// Returns whether the stored provider has every setting that the specification names.
bool has_settings(const provider_spec& spec, const bj::object& stored) {
  auto given = spec.document;
  if (json::text_of(given, "primary_key_id").empty())
    given.erase("primary_key_id");
  auto wanted = stored;
  update_provider(wanted, given);
  const auto before = checked_provider(spec.name, stored);
  const auto after = checked_provider(spec.name, wanted);
  return before && after && cluster::write_object(*before) == cluster::write_object(*after);
}

result<reply> repeat_creation(const task_ptr& run, const provider_spec& spec,
                              const bj::object& stored) {
  if (!has_settings(spec, stored))
    return field_error(errc::already_exists, "name",
                       "the provider " + spec.name +
                           " already exists with other settings. To change them, run `custos "
                           "provider set " +
                           text::shell_word(spec.name) + "`");
  if (run)
    run->change().remarks.notes.push_back("The provider " + spec.name +
                                          " already exists with these settings.");
  return reply(spec.name);
}

/// A provider that is created again with its former primary key may have old ciphertexts. Returns
/// true unless the register shows that none of them lacks an owner.
later<bool> may_have_unowned_keys(cluster_nodes nodes, std::string provider) {
  nodes.work_for(nullptr); // A task would repeat the call for a node that is away.
  keyprovider::register_query filter;
  filter.provider = std::move(provider);
  const auto listed = co_await all_key_entries(nodes, filter);
  co_return !listed || std::ranges::any_of(listed->entries, [](const bj::value& entry) {
    return json::text_of(json::object_in(entry), "owner_id").empty();
  });
}

async<> add_default_owners(const cluster_nodes& nodes, provider_spec& spec) {
  CUSTOS_CO_TRY(const bool has_owners, co_await supports_owners(nodes));
  if (!has_owners)
    co_return result<void>();
  bool has_earlier_keys = false;
  if (!json::text_of(spec.document, "primary_key_id").empty())
    has_earlier_keys = co_await may_have_unowned_keys(nodes, spec.name);
  const auto defaults = default_owners(has_earlier_keys);
  if (auto& owners = spec.document.emplace("owners", defaults).first->value(); owners.is_object())
    owners = owners_with(owners.get_object(), defaults);
  co_return result<void>();
}

bj::object with_native_key(const bj::object& document, bj::object key) {
  cluster::editable<key_provider> provider(document);
  provider->primary_key_id = json::text_of(key, "id");
  provider.set_verbatim(&key_provider::primary_keys, bj::array(1, bj::value(std::move(key))));
  return provider.document();
}

/// Returns a key that has the right form, with which a document can be checked.
bj::object placeholder_key() {
  constexpr std::size_t key_bytes = 32;
  constexpr std::size_t id_digits = 32;
  bytes sealed(cluster::sealed_overhead_bytes + key_bytes);
  sealed.front() = cluster::sealed_version;
  return {{"id", std::string(id_digits, '0')},
          {"sealed_key", crypto::base64url(sealed)},
          {"created", 1}};
}

} // namespace

async<reply> create_provider(const cluster_nodes& nodes, provider_spec spec) {
  CUSTOS_CO_TRY(const auto stored, co_await nodes.read_document("key-providers", spec.name));
  if (stored)
    co_return repeat_creation(nodes.task(), spec, *stored);
  CUSTOS_CO_CHECK(co_await add_default_owners(nodes, spec));
  if (spec.native) {
    CUSTOS_CO_CHECK(checked_provider(spec.name, with_native_key(spec.document, placeholder_key())));
    CUSTOS_CO_TRY(auto key, co_await make_native_key(nodes, spec.name));
    spec.document = with_native_key(spec.document, std::move(key));
  }
  co_return co_await created(nodes, "key-providers", spec.name, bj::serialize(spec.document));
}

} // namespace custos::coordinator
