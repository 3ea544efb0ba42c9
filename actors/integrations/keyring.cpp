#include "actors/integrations/keyring.hpp"

#include "actors/integrations/envelope.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "messages/checks.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <boost/json.hpp>

namespace custos::integrations {

namespace {

constexpr std::chrono::seconds agent_queue_time_max{10};
constexpr std::size_t listed_providers_max = 16384;

error agent_is_busy() {
  return make_error(errc::unavailable, "earlier requests are still waiting for the agent; check "
                                       "`custos-host status`");
}

bool is_from(const keyprovider::kek_ciphertext& key, const key_owner& owner,
             std::string_view source) {
  const auto colon = source.find(':');
  if (source.substr(0, colon) != key.identity.provider)
    return false;
  if (colon == std::string_view::npos)
    return owner.kind == owner_kind::host;
  return owner.kind == owner_kind::group &&
         owner.id == keyprovider::group_id(source.substr(colon + 1));
}

/// Returns whether this host has created or opened a key of the program from the same source.
result<bool> has_had_source(const keyprovider::kek_ciphertext& key, const key_owner& owner,
                            const keyring_settings& settings, const agent_call& agent) {
  const boost::json::object query{
      {"context", crypto::base64url(as_bytes(settings.context))},
      {"provider", key.identity.provider},
      {"owner", owner.kind == owner_kind::host ? "host" : to_string(owner)}};
  CUSTOS_TRY(auto response, agent({{"op", "own-keys"}, {"query", query}}));
  CUSTOS_TRY(const auto answer, response.optional_boolean("has_had_source"));
  // Nodes of an earlier release cannot answer, and the data must stay readable until their upgrade.
  return answer.value_or(true);
}

/// Any admitted host could have created a shared key, and could then forge values with it.
result<void> check_key_is_ours(const keyprovider::kek_ciphertext& key,
                               const keyring_settings& settings, const agent_call& agent) {
  const auto owner = keyprovider::owner_of(key.identity);
  if (!keyprovider::check_context(key, as_bytes(settings.context)) || !owner ||
      owner->kind == owner_kind::shared)
    return make_error(errc::invalid_argument, "the ciphertext belongs to another program");
  const auto matches = [&](const std::string& source) { return is_from(key, *owner, source); };
  if (matches(key_source_name(settings.provider, settings.host_group)) ||
      std::ranges::any_of(settings.also_open, matches))
    return {};
  if (std::ranges::count(settings.also_open, registered_key_sources) != 0) {
    CUSTOS_TRY(const bool is_known, has_had_source(key, *owner, settings, agent));
    if (is_known)
      return {};
  }
  return make_error(
      errc::invalid_argument,
      "the ciphertext has a provider or owner that this program has not had. If the data is its "
      "own, allow that with --also-open " +
          key_source_name(key.identity.provider, owner->kind == owner_kind::group ? "GROUP" : ""));
}

} // namespace

std::string key_source_name(const std::string& provider, const std::string& host_group) {
  return host_group.empty() ? provider : provider + ":" + host_group;
}

bool is_key_source(std::string_view text) {
  const auto colon = text.find(':');
  return text == registered_key_sources ||
         (is_object_name(text.substr(0, colon)) && is_object_name(text.substr(colon + 1)));
}

std::string keyring::sealing_key::name() const {
  constexpr std::size_t digits = 16;
  return primary_key + "/" + crypto::hex(crypto::sha256(ciphertext)).substr(0, digits);
}

result<sealed_value> keyring::seal(byte_view purpose, byte_view value) {
  CUSTOS_TRY(auto chosen, current());
  auto found = key_for(chosen.ciphertext);
  if (!found && found.failure().check == checks::key_revoked) {
    CUSTOS_TRY(chosen, current(chosen.ciphertext));
    found = key_for(chosen.ciphertext);
  }
  CUSTOS_TRY(const auto key, std::move(found));
  CUSTOS_TRY(auto sealed, seal_envelope(chosen.ciphertext, *key, purpose, value));
  return sealed_value{std::move(sealed), chosen.name()};
}

result<crypto::secret_bytes> keyring::open(byte_view purpose, byte_view sealed) {
  CUSTOS_TRY(const auto parts, parse_envelope(sealed));
  CUSTOS_TRY(const auto key, key_for(parts.key_ciphertext));
  return open_envelope(parts, *key, purpose);
}

result<std::string> keyring::key_name() {
  CUSTOS_TRY(const auto chosen, current());
  return chosen.name();
}

void keyring::sweep() {
  const std::lock_guard guard(cache_mutex_);
  std::erase_if(cache_, [now = now_()](const auto& one) { return one.second.valid_until <= now; });
}

result<keyring::sealing_key> keyring::current(const bytes& revoked) {
  const std::unique_lock lock(sealing_mutex_, agent_queue_time_max);
  if (!lock)
    return agent_is_busy();
  const auto now = now_();
  if (current_.ciphertext == revoked)
    current_ = {};
  if (now < current_.valid_until)
    return current_;
  std::erase_if(replaced_at_,
                [now](const auto& one) { return now - one.second >= rotation_settles_s; });
  const auto is_new = [this](const std::string& name) {
    return current_.ciphertext.empty() ||
           (name != current_.primary_key && !replaced_at_.contains(name));
  };
  CUSTOS_TRY(const auto listed, listed_primary_key());
  if (is_new(listed)) {
    // Another node may answer this call, so only the ciphertext shows which primary key it has.
    CUSTOS_TRY(auto made, generate());
    if (is_new(made.primary_key))
      replaced_at_[std::exchange(current_, std::move(made)).primary_key] = now;
  }
  // People re-encrypt their data right after a rotation, so it must apply sooner than the cache.
  current_.valid_until = now_() + std::min<std::int64_t>(settings_.cache_s, 1);
  return current_;
}

result<std::string> keyring::listed_primary_key() {
  CUSTOS_TRY(auto response, agent_({{"op", "providers"}}));
  CUSTOS_TRY(const auto providers, response.array("providers", listed_providers_max));
  for (const auto& item : providers) {
    CUSTOS_TRY(auto provider, item.as_object());
    CUSTOS_TRY(const auto name, provider.string("name", object_name_bytes_max));
    if (name == settings_.provider)
      return provider.string("primary_key", object_name_bytes_max);
  }
  std::string message = "the key provider ";
  message += settings_.provider;
  message += " does not exist or does not admit this host; an administrator can find the reason "
             "with `custos provider why`";
  return make_error(errc::forbidden, std::move(message));
}

result<keyring::sealing_key> keyring::generate() {
  const auto& group = settings_.host_group;
  const boost::json::object request{{"op", "generate"},
                                    {"provider", settings_.provider},
                                    {"owner", group.empty() ? "host" : "group:" + group},
                                    {"context", crypto::base64url(as_bytes(settings_.context))},
                                    {"keep", false}};
  CUSTOS_TRY(auto response, agent_(request));
  CUSTOS_TRY(auto ciphertext, response.base64url("ciphertext", kek_ciphertext_bytes_max));
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  CUSTOS_CHECK(check_key_is_ours(parsed, settings_, agent_)); // Never seal what could not open.
  CUSTOS_CHECK(remember(ciphertext, response));
  return sealing_key{std::move(ciphertext),
                     keyprovider::primary_key_name(parsed.identity.primary_key_id)};
}

result<crypto::secret_ptr> keyring::key_for(byte_view ciphertext) {
  std::unique_lock lock(cache_mutex_);
  crypto::secret_ptr known;
  const auto may_proceed = [&] {
    known = cached(ciphertext);
    // Requests for one key share a call, unless each of them needs its own decision.
    const bool shares_call = settings_.cache_s > 0 && opening_.contains(as_text(ciphertext));
    return known || (!shares_call && opening_.size() < openings_in_flight_max);
  };
  if (!opened_.wait_for(lock, agent_queue_time_max, may_proceed))
    return agent_is_busy();
  if (known)
    return known;
  const auto place = opening_.insert(as_text(ciphertext));
  lock.unlock();
  auto key = request_key(ciphertext);
  lock.lock();
  opening_.erase(place);
  opened_.notify_all();
  return key;
}

result<crypto::secret_ptr> keyring::request_key(byte_view ciphertext) {
  CUSTOS_TRY(const auto parsed, keyprovider::parse_ciphertext(ciphertext));
  CUSTOS_CHECK(check_key_is_ours(parsed, settings_, agent_));
  const boost::json::object request{{"op", "decrypt"},
                                    {"provider", parsed.identity.provider},
                                    {"ciphertext", crypto::base64url(ciphertext)},
                                    {"context", crypto::base64url(as_bytes(settings_.context))},
                                    {"keep", false}};
  CUSTOS_TRY(auto response, agent_(request));
  return remember(ciphertext, response);
}

result<crypto::secret_ptr> keyring::remember(byte_view ciphertext, json::object& response) {
  CUSTOS_TRY(const auto text, response.secret_string("key", std::size_t{2} * kek_bytes_max));
  CUSTOS_TRY(auto decoded, crypto::secret_from_base64url(text));
  auto key = std::make_shared<const crypto::secret_bytes>(std::move(decoded));
  if (settings_.cache_s == 0)
    return key;
  const std::lock_guard guard(cache_mutex_);
  if (cache_.size() >= cached_keys_max)
    cache_.erase(cache_.begin());
  cache_[std::string(as_text(ciphertext))] = {key, now_() + settings_.cache_s};
  return key;
}

crypto::secret_ptr keyring::cached(byte_view ciphertext) {
  const auto found = cache_.find(as_text(ciphertext));
  return found != cache_.end() && now_() < found->second.valid_until ? found->second.key : nullptr;
}

} // namespace custos::integrations
