#include "actors/coordinator/people/login_attempts.hpp"

#include "actors/audit/strangers.hpp"
#include "actors/coordinator/bounded_map.hpp"
#include "adapters/retry/back_off.hpp"

#include <algorithm>
#include <array>

namespace custos::coordinator {

namespace {

/// After this long without a failure it counts from nothing again.
constexpr std::int64_t forgotten_after_s = 3600;

std::array<std::string, 3> stranger_keys(const std::string& user, const std::string& address) {
  return {"user " + user, "from " + address, "all"};
}

} // namespace

/// Nothing if there are none left, or never were any.
login_attempts::failures* login_attempts::own_tries(const std::string& user,
                                                    const std::string& address, std::int64_t now) {
  const auto found = known_.find(user);
  if (found == known_.end())
    return nullptr;
  const auto usual = found->second.addresses.find(address);
  if (usual == found->second.addresses.end() || now - usual->second.logged_in > usual_address_s)
    return nullptr;
  auto& own = usual->second.own;
  if (now - own.last > forgotten_after_s)
    own = {};
  return own.count < free_failures_of_user ? &own : nullptr;
}

std::int64_t login_attempts::wait_s(const std::string& user, std::string_view remote,
                                    std::int64_t now) {
  const auto address = audit::network_of(remote);
  const std::lock_guard guard(mutex_);
  if (own_tries(user, address, now) != nullptr)
    return 0;
  std::int64_t out = 0;
  for (const auto& key : stranger_keys(user, address))
    if (const auto found = strangers_.find(key); found != strangers_.end())
      out = std::max(out, found->second.wait_until - now);
  return out;
}

void login_attempts::add(const std::string& key, unsigned free, std::int64_t wait_s_max,
                         std::int64_t now) {
  // Whoever floods this with names and addresses forgets others' failures, not their own.
  auto& one = bounded_entry(strangers_, key, remembered_attempts_max,
                            [](const failures& f) { return f.last; });
  if (now - one.last > forgotten_after_s)
    one = {};
  one.last = now;
  if (++one.count <= free)
    return;
  one.wait_until = now + retry::back_off(one.count - free, std::int64_t{1}, wait_s_max);
}

void login_attempts::failed(const std::string& user, std::string_view remote, std::int64_t now) {
  const auto address = audit::network_of(remote);
  const std::lock_guard guard(mutex_);
  if (auto* const own = own_tries(user, address, now)) {
    ++own->count;
    own->last = now;
    return;
  }
  const auto keys = stranger_keys(user, address);
  add(keys[0], free_failures_of_user, user_wait_s_max, now);
  add(keys[1], free_failures_of_address, address_wait_s_max, now);
  add(keys[2], free_failures_of_all, all_wait_s_max, now);
}

void login_attempts::succeeded(const std::string& user, std::string_view remote, std::int64_t now) {
  const auto by_login = [](const auto& one) { return one.logged_in; };
  const auto address = audit::network_of(remote);
  const std::lock_guard guard(mutex_);
  auto& who = bounded_entry(known_, user, remembered_attempts_max, by_login);
  who.logged_in = now;
  bounded_entry(who.addresses, address, usual_addresses_max, by_login).logged_in = now;
}

} // namespace custos::coordinator
