#include "actors/coordinator/people/sessions.hpp"

namespace custos::coordinator {

namespace {

constexpr std::size_t session_id_bytes = 32;

} // namespace

bool session_table::over(const login_session& s, std::int64_t now) const {
  return now - s.used >= limits_.idle_s || now - s.created >= limits_.life_s;
}

void session_table::make_room(const std::string& user, std::int64_t now) {
  std::erase_if(sessions_, [&](const auto& one) { return over(one.second, now); });
  std::size_t count = 0;
  auto idlest = sessions_.end();
  for (auto it = sessions_.begin(); it != sessions_.end(); ++it) {
    if (it->second.user != user)
      continue;
    ++count;
    if (idlest == sessions_.end() || it->second.used < idlest->second.used)
      idlest = it;
  }
  if (count >= limits_.per_user_max)
    sessions_.erase(idlest);
}

result<std::string> session_table::open(const std::string& user, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  make_room(user, now);
  if (sessions_.size() >= limits_.sessions_max)
    return make_error(errc::overloaded, "there are too many sessions: end some, or wait");
  auto id = crypto::hex(crypto::random_bytes(session_id_bytes));
  sessions_.emplace(crypto::sha256(as_bytes(id)), login_session{user, now, now});
  return id;
}

std::optional<login_session> session_table::use(std::string_view id, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  const auto found = sessions_.find(crypto::sha256(as_bytes(id)));
  if (found == sessions_.end())
    return std::nullopt;
  if (over(found->second, now)) {
    sessions_.erase(found);
    return std::nullopt;
  }
  auto before = found->second;
  found->second.used = now;
  return before;
}

std::optional<login_session> session_table::find(std::string_view id, std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  const auto found = sessions_.find(crypto::sha256(as_bytes(id)));
  if (found == sessions_.end() || over(found->second, now))
    return std::nullopt;
  return found->second;
}

bool session_table::close(std::string_view id) {
  const std::lock_guard guard(mutex_);
  return sessions_.erase(crypto::sha256(as_bytes(id))) != 0;
}

void session_table::close_all(std::string_view user) {
  const std::lock_guard guard(mutex_);
  std::erase_if(sessions_, [user](const auto& one) { return one.second.user == user; });
}

std::size_t session_table::size() const {
  const std::lock_guard guard(mutex_);
  return sessions_.size();
}

} // namespace custos::coordinator
