#include "actors/coordinator/people/sessions.hpp"

namespace custos::coordinator {

namespace {

constexpr std::size_t session_id_bytes = 32;
constexpr std::size_t session_handle_bytes = 8;

} // namespace

bool session_table::over(const login_session& s, std::int64_t now) const {
  return now - s.used >= limits_.idle_s || now - s.created >= limits_.life_s ||
         (s.is_from_provider() && now - s.created >= provider_session_life_s);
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

result<std::string> session_table::open(const std::string& user, std::int64_t now,
                                        session_origin origin) {
  const std::lock_guard guard(mutex_);
  make_room(user, now);
  if (sessions_.size() >= limits_.sessions_max)
    return make_error(errc::overloaded, "there are too many sessions: end some, or wait");
  auto id = crypto::hex(crypto::random_bytes(session_id_bytes));
  sessions_.emplace(crypto::sha256(as_bytes(id)),
                    login_session{user, now, now, std::move(origin),
                                  crypto::hex(crypto::random_bytes(session_handle_bytes))});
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
  close_where([user](const login_session& one) { return one.user == user; });
}

std::size_t session_table::close_where(const std::function<bool(const login_session&)>& matches) {
  const std::lock_guard guard(mutex_);
  return std::erase_if(sessions_, [&matches](const auto& one) { return matches(one.second); });
}

std::vector<login_session>
session_table::list(const std::function<bool(const login_session&)>& matches,
                    std::int64_t now) const {
  const std::lock_guard guard(mutex_);
  std::vector<login_session> out;
  for (const auto& [hash, one] : sessions_)
    if (!over(one, now) && matches(one))
      out.push_back(one);
  return out;
}

std::size_t session_table::size() const {
  const std::lock_guard guard(mutex_);
  return sessions_.size();
}

} // namespace custos::coordinator
