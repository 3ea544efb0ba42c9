#pragma once
// Sessions of local users: a random id for a password that was checked once. Of an id only its
// SHA-256 is kept, in memory: a restart ends all sessions. Thread-safe.

#include "adapters/crypto/crypto.hpp"

#include <cstdint>
#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace custos::coordinator {

struct session_limits {
  std::int64_t idle_s = 30 * 60;
  std::int64_t life_s = 12 * 3600;
  std::size_t per_user_max = 64;
  std::size_t sessions_max = 10000;
};

struct login_session {
  std::string user;
  std::int64_t created = 0; ///< unix seconds
  std::int64_t used = 0;
};

class session_table {
public:
  explicit session_table(session_limits limits = {}) : limits_(limits) {}

  /// The id. A user who has too many loses the one that was idle longest; errc::overloaded if there
  /// are too many in all.
  result<std::string> open(const std::string& user, std::int64_t now);
  /// The session, as it was before this use of it; nothing if it has ended or never was.
  std::optional<login_session> use(std::string_view id, std::int64_t now);
  /// Returns the session like use(), but does not count as activity, so it can still become idle.
  [[nodiscard]] std::optional<login_session> find(std::string_view id, std::int64_t now) const;
  bool close(std::string_view id);
  /// All of a user.
  void close_all(std::string_view user);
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
