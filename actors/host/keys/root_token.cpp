#include "actors/host/keys/root_token.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/luks/metadata.hpp"
#include "adapters/luks/quick_digest.hpp"
#include "messages/config.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/host/services.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::host {

namespace bj = boost::json;

namespace {

constexpr std::int64_t root_token_format = 1;
constexpr std::int64_t last_key_slot = 31;
constexpr std::size_t token_text_bytes_max = 8192;

bj::array addresses_of(const std::vector<used_service>& services) {
  bj::array out;
  for (const auto& s : services)
    out.emplace_back(bj::object{{"hostname", s.hostname}, {"port", s.port}, {"group", s.group}});
  return out;
}

result<std::vector<used_service>> read_addresses(json::object& token, std::string_view name) {
  CUSTOS_TRY(const auto items, token.array(name, services_max));
  std::vector<used_service> out;
  for (const auto& item : items) {
    CUSTOS_TRY(auto o, item.as_object());
    auto& s = out.emplace_back();
    CUSTOS_TRY(s.hostname, o.string("hostname", 255));
    CUSTOS_TRY(const auto port, o.integer("port", 1, 65535));
    s.port = static_cast<std::uint16_t>(port);
    CUSTOS_TRY(s.group, o.string("group", token_text_bytes_max));
  }
  return out;
}

result<int> read_slot(json::object& o) {
  CUSTOS_TRY(const auto slot, o.integer("slot", 0, last_key_slot));
  return static_cast<int>(slot);
}

result<recovery_slot> read_recovery(json::object o) {
  recovery_slot out;
  CUSTOS_TRY(out.slot, read_slot(o));
  CUSTOS_TRY(out.sealed, o.string("sealed", token_text_bytes_max));
  CUSTOS_TRY(out.shown, o.boolean("shown"));
  return out;
}

bj::array keyslots_of(std::optional<int> slot) {
  return slot ? bj::array{bj::value(std::to_string(*slot))} : bj::array{};
}

void anchor(std::vector<used_service>& services, const std::vector<used_service>& trusted) {
  for (auto& s : services) {
    s.trusted_ca.clear();
    for (const auto& known : trusted)
      for (const auto& pem : known.trusted_ca)
        if (known.group == s.group && std::ranges::find(s.trusted_ca, pem) == s.trusted_ca.end())
          s.trusted_ca.push_back(pem);
  }
  std::erase_if(services, [](const used_service& s) { return s.trusted_ca.empty(); });
}

} // namespace

result<node_addresses> read_node_addresses(json::object& from) {
  node_addresses out;
  CUSTOS_TRY(auto names, from.optional_child("addresses"));
  for (const auto& name : names ? names->names() : std::vector<std::string>()) {
    CUSTOS_TRY(const auto items, names->array(name, services_max));
    for (const auto& item : items) {
      CUSTOS_TRY(out[name].emplace_back(), item.as_string(token_text_bytes_max));
    }
  }
  return out;
}

bytes volume_context(volume_kind kind, const std::string& uuid) {
  return to_bytes((kind == volume_kind::root ? "root:" : "volume:") + uuid);
}

std::string token_document(const root_token& t, bool has_slot) {
  bj::object out{{"type", token_type_of(t.kind)},
                 {"keyslots", keyslots_of(has_slot ? std::optional(t.slot) : std::nullopt)},
                 {"format", root_token_format},
                 {"slot", t.slot},
                 {"provider", t.provider},
                 {"key", gateway::json_of(t.key)},
                 {"recovery", bj::object{{"slot", t.recovery.slot},
                                         {"sealed", t.recovery.sealed},
                                         {"shown", t.recovery.shown}}}};
  if (t.rekey != 0)
    out["rekey"] = t.rekey;
  if (t.is_untested)
    out["untested"] = true;
  if (t.kind == volume_kind::data)
    return json::canonical(out);
  out["attestation"] = addresses_of(t.services.attestation);
  out["kms"] = addresses_of(t.services.kms);
  out["attestation_key"] = crypto::base64url(t.attestation_key);
  out["ak_certificate"] = crypto::base64url(t.ak_certificate);
  if (!t.addresses.empty())
    out["addresses"] = bj::value_from(t.addresses);
  if (!t.eras.empty())
    out["eras"] = t.eras;
  if (!t.quick_digest.empty())
    out["digest"] = crypto::base64url(t.quick_digest);
  if (t.kept)
    out["kept"] = json_of(*t.kept);
  return json::canonical(out);
}

result<root_token> read_root_token(std::string_view document, volume_kind kind) {
  CUSTOS_TRY(auto o, json::parse_object(document));
  CUSTOS_TRY(const auto format, o.integer("format", 1, INT64_MAX));
  if (format != root_token_format)
    return make_error(errc::unsupported, "the volume was bound by a later release of Custos");
  root_token out;
  out.kind = kind;
  CUSTOS_TRY(out.slot, read_slot(o));
  CUSTOS_TRY(out.provider, o.string("provider", object_name_bytes_max));
  CUSTOS_TRY(auto key, o.child("key"));
  CUSTOS_TRY(out.key, gateway::read_rewrap_item(key));
  if (kind == volume_kind::root) {
    CUSTOS_TRY(out.services.attestation, read_addresses(o, "attestation"));
    CUSTOS_TRY(out.services.kms, read_addresses(o, "kms"));
    CUSTOS_TRY(out.addresses, read_node_addresses(o));
    CUSTOS_TRY(const auto eras, o.optional_string("eras", root_eras_bytes_max));
    out.eras = eras.value_or("");
    // A boot replaces a digest that is missing or damaged.
    if (auto digest = o.base64url("digest", luks::quick_digest_bytes))
      out.quick_digest = *std::move(digest);
    CUSTOS_TRY(out.attestation_key, o.base64url("attestation_key", token_text_bytes_max));
    CUSTOS_TRY(out.ak_certificate, o.base64url("ak_certificate", root_certificate_bytes_max));
  }
  CUSTOS_TRY(auto recovery, o.child("recovery"));
  CUSTOS_TRY(out.recovery, read_recovery(std::move(recovery)));
  CUSTOS_TRY(const auto rekey, o.optional_integer("rekey", 0, INT64_MAX));
  out.rekey = rekey.value_or(0);
  out.is_untested = o.has("untested");
  CUSTOS_TRY(auto kept, o.optional_child("kept"));
  if (kept && kind == volume_kind::root) {
    CUSTOS_TRY(out.kept, read_kept_key(*std::move(kept)));
  }
  return out;
}

result<root_token> read_token_to_open(std::string_view document, const std::string& uuid) {
  CUSTOS_TRY(auto token, read_root_token(document, volume_kind::data));
  if (token.key.context != volume_context(volume_kind::data, uuid))
    return make_error(errc::forbidden, "its key has the context \"" +
                                           std::string(as_text(token.key.context)) +
                                           "\", which does not belong to the volume " + uuid);
  CUSTOS_TRY(const auto whole, json::parse_any(document));
  const auto* const listed = whole.as_object().if_contains("keyslots");
  if (listed == nullptr || *listed != bj::value(keyslots_of(token.slot)))
    return make_error(errc::forbidden, "it lists the key slots " +
                                           (listed == nullptr ? "[]" : bj::serialize(*listed)) +
                                           " instead of only slot " + std::to_string(token.slot));
  return token;
}

std::string recovery_document(const recovery_slot& recovery) {
  return json::canonical(bj::object{{"type", recovery_token_type},
                                    {"keyslots", keyslots_of(recovery.slot)},
                                    {"slot", recovery.slot},
                                    {"sealed", recovery.sealed},
                                    {"shown", recovery.shown}});
}

result<recovery_slot> read_recovery_token(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document));
  return read_recovery(std::move(o));
}

std::string slot_record_document(const slot_record& record, std::optional<int> assigned) {
  bj::object tested;
  for (const auto& [salt, digest] : record.tested)
    tested[salt] = digest;
  return json::canonical(bj::object{{"type", luks::slots_token_type},
                                    {"keyslots", keyslots_of(assigned)},
                                    {"own", bj::array(record.own.begin(), record.own.end())},
                                    {"passphrase", record.passphrase},
                                    {"tested", std::move(tested)},
                                    {"adding", record.adding}});
}

result<slot_record> read_slot_record(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document));
  slot_record out;
  CUSTOS_TRY(const auto salts, o.array("own", last_key_slot + 1));
  for (const auto& salt : salts) {
    CUSTOS_TRY(auto text, salt.as_string(token_text_bytes_max));
    out.own.push_back(std::move(text));
  }
  CUSTOS_TRY(out.passphrase, o.string("passphrase", token_text_bytes_max));
  CUSTOS_TRY(auto tested, o.child("tested"));
  for (const auto& salt : tested.names()) {
    CUSTOS_TRY(out.tested[salt], tested.string(salt, token_text_bytes_max));
  }
  CUSTOS_TRY(out.adding, o.boolean("adding"));
  return out;
}

host_services anchored_in(const host_services& trusted, host_services services) {
  anchor(services.attestation, trusted.attestation);
  anchor(services.kms, trusted.kms);
  return services;
}

crypto::secret_bytes make_recovery_key() {
  constexpr std::string_view modhex = "cbdefghijklnrtuv";
  constexpr std::size_t groups = 8;
  constexpr std::size_t letters = 8;
  auto out = crypto::random_secret(groups * (letters + 1) - 1);
  const auto text = out.writable_secret();
  for (std::size_t i = 0; i < text.size(); ++i)
    text[i] = static_cast<std::uint8_t>(i % (letters + 1) == letters ? '-' : modhex[text[i] % 16U]);
  return out;
}

} // namespace custos::host
