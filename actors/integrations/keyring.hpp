#pragma once
// Encrypts and decrypts the values of one program with keys from the agent (docs/decisions/0051).
// It is thread-safe, and blocks while it calls the agent.

#include "adapters/json/json.hpp"
#include "messages/clock.hpp"

#include <condition_variable>
#include <map>
#include <mutex>
#include <set>

namespace custos::integrations {

/// Sends one request to the agent's socket. Returns the response, or the refusal as an error.
using agent_call = std::function<result<json::object>(const boost::json::object& request)>;

inline constexpr const char* expected_name =
    "expected 1-128 characters of A-Z a-z 0-9 . _ - that begin with a letter or digit";
inline constexpr std::size_t cached_keys_max = 256;
/// One program has at most this many calls for keys at the agent.
inline constexpr std::size_t openings_in_flight_max = 16;
/// A node that still reports the previous primary key within this time is assumed to lag.
inline constexpr std::int64_t rotation_settles_s = 600;

/// Stands for the providers and groups that the register of keys shows for a program on this host.
inline constexpr const char* registered_key_sources = "*";

/// Returns "PROVIDER:GROUP", or "PROVIDER" for keys that the host owns.
std::string key_source_name(const std::string& provider, const std::string& host_group);
/// Returns whether the text has one of those forms, or is registered_key_sources.
bool is_key_source(std::string_view text);

struct keyring_settings {
  std::string provider;     ///< New keys come from this provider.
  std::string host_group;   ///< This group owns new keys. If it is empty, the host owns them.
  std::string context;      ///< Only keys with this context are created and opened.
  std::int64_t cache_s = 0; ///< A node's decision is reused for at most this long.
  std::vector<std::string> also_open = {}; ///< The other sources whose keys are opened.
  friend bool operator==(const keyring_settings&, const keyring_settings&) = default;
};

struct sealed_value {
  bytes envelope;
  std::string key_name; ///< As keyring::key_name() returns it.
};

class keyring {
public:
  /// `now` must not go backwards, and must advance while the machine is suspended.
  keyring(keyring_settings settings, agent_call agent, clock_source now)
      : settings_(std::move(settings)), agent_(std::move(agent)), now_(std::move(now)) {}

  /// Encrypts a value under the provider's current primary key. Fails if the host is refused.
  result<sealed_value> seal(byte_view purpose, byte_view value);
  /// Decrypts an envelope. Fails if it belongs to another program or the host is refused.
  result<crypto::secret_bytes> open(byte_view purpose, byte_view sealed);
  /// Returns "PRIMARY-KEY/DIGEST" for the key that seal() would use. Programs re-encrypt their data
  /// only if this changes, so no two keys have the same name. This opens no key.
  result<std::string> key_name();
  /// Wipes the keys that have expired.
  void sweep();
  [[nodiscard]] const keyring_settings& settings() const { return settings_; }

private:
  struct sealing_key {
    bytes ciphertext;
    std::string primary_key;
    std::int64_t valid_until = 0;

    [[nodiscard]] std::string name() const;
  };
  struct cached_key {
    crypto::secret_ptr key;
    std::int64_t valid_until = 0;
  };

  /// Returns the key for new values. It makes another one if that has the ciphertext `revoked`.
  result<sealing_key> current(const bytes& revoked = {});
  result<std::string> listed_primary_key();
  result<sealing_key> generate();
  result<crypto::secret_ptr> key_for(byte_view ciphertext);
  result<crypto::secret_ptr> remember(byte_view ciphertext, json::object& response);
  result<crypto::secret_ptr> request_key(byte_view ciphertext);
  /// Returns null if the key is not cached. The caller holds `cache_mutex_`.
  crypto::secret_ptr cached(byte_view ciphertext);

  const keyring_settings settings_;
  const agent_call agent_;
  const clock_source now_;

  std::timed_mutex sealing_mutex_; ///< It guards the next two members.
  sealing_key current_;
  std::map<std::string, std::int64_t> replaced_at_; ///< The keys are earlier primary keys.

  std::mutex cache_mutex_; ///< It guards the remaining members.
  std::condition_variable opened_;
  std::multiset<std::string_view> opening_; ///< The ciphertexts of the calls in flight.
  std::map<std::string, cached_key, std::less<>> cache_;
};

} // namespace custos::integrations
