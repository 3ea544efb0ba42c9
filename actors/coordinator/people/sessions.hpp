#pragma once
// Sessions of local users: a random id for a password that was checked once. Of an id only its
// SHA-256 is kept, in memory: a restart ends all sessions. Thread-safe.

#include "adapters/crypto/crypto.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace custos::coordinator {

struct session_limits {
  std::int64_t idle_s = 30 * 60;
  std::int64_t life_s = 12 * 3600;
  std::size_t per_user_max = 64;
  std::size_t sessions_max = 10000;
};

/// The provider is not asked again during a session, so a lost right must not last for long.
inline constexpr std::int64_t provider_session_life_s = 3600;

/// Where a session comes from.
struct session_origin {
  std::string address = {};
  std::string browser = {}; ///< The User-Agent header, which is untrusted text.
  std::string subject = {}; ///< The `sub` of a person who has signed in through the provider.
  std::string role = {};    ///< The built-in role that the groups of such a person give.
};

struct login_session {
  std::string user;
  std::int64_t created = 0; ///< unix seconds
  std::int64_t used = 0;
  session_origin origin = {};
  std::string handle = {}; ///< It names the session in lists, and does not reveal its id.

  [[nodiscard]] bool is_from_provider() const { return !origin.subject.empty(); }
};

class session_table {
public:
  explicit session_table(session_limits limits = {}) : limits_(limits) {}

  /// The id. A user who has too many loses the one that was idle longest; errc::overloaded if there
  /// are too many in all.
  result<std::string> open(const std::string& user, std::int64_t now, session_origin origin = {});
  /// The session, as it was before this use of it; nothing if it has ended or never was.
  std::optional<login_session> use(std::string_view id, std::int64_t now);
  /// Returns the session like use(), but does not count as activity, so it can still become idle.
  [[nodiscard]] std::optional<login_session> find(std::string_view id, std::int64_t now) const;
  bool close(std::string_view id);
  /// All of a user.
  void close_all(std::string_view user);
  /// Ends the sessions that match, and returns their number.
  std::size_t close_where(const std::function<bool(const login_session&)>& matches);
  /// Returns the sessions that match and have not ended.
  [[nodiscard]] std::vector<login_session>
  list(const std::function<bool(const login_session&)>& matches, std::int64_t now) const;
  [[nodiscard]] std::size_t size() const;

private:
  using table = std::map<crypto::sha256_digest, login_session>;
  [[nodiscard]] bool over(const login_session& s, std::int64_t now) const;
  void make_room(const std::string& user, std::int64_t now);

  session_limits limits_;
  mutable std::mutex mutex_;
  table sessions_; ///< by hash of the id
};

} // namespace custos::coordinator
