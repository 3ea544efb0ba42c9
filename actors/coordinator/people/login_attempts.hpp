#pragma once
// How often passwords may be guessed. Whoever guesses has to wait; whoever knows the password gets
// in, even while others fail from the same address, as behind a NAT or a load balancer:
//
// - A wrong password that is given again is no guess (wrong_passwords.hpp): it never comes here.
// - Guesses are counted by user (many passwords for one), by address (one password for many users)
//   and all together (both, from many addresses). After some failures the next guess has to wait,
//   each time twice as long. Names that are nobody's count like others.
// - Where a user has logged in lately they have tries of their own, which wait for none of these.
//   They are few in an hour: who guesses as them from there uses them up, and waits like everybody.
//
// So one address gets at most some guesses an hour, one user at most two a minute from all the
// world, and passwords of strangers cost one scrypt a second. An address is an IPv4 address, or the
// /64 of an IPv6 address: that is what one party has. Times are unix seconds. Thread-safe.

#include <cstdint>
#include <map>
#include <mutex>
#include <string>
#include <string_view>

namespace custos::coordinator {

inline constexpr unsigned free_failures_of_user = 5;
inline constexpr unsigned free_failures_of_address = 20;
inline constexpr unsigned free_failures_of_all = 100;
/// Of a user less than of an address: strangers can make a user wait who knows the password.
inline constexpr std::int64_t user_wait_s_max = 30;
inline constexpr std::int64_t address_wait_s_max = 15 * 60;
inline constexpr std::int64_t all_wait_s_max = 1;
inline constexpr std::size_t remembered_attempts_max = 16384;
/// Where a user has logged in, and for how long that counts.
inline constexpr std::size_t usual_addresses_max = 16;
inline constexpr std::int64_t usual_address_s = 30 * 24 * 3600;

class login_attempts {
public:
  /// Seconds until the next guess is judged; 0: now. `remote` is address:port.
  std::int64_t wait_s(const std::string& user, std::string_view remote, std::int64_t now);
  void failed(const std::string& user, std::string_view remote, std::int64_t now);
  /// Forgives nothing, or whoever has one account could try the others' at leisure.
  void succeeded(const std::string& user, std::string_view remote, std::int64_t now);

private:
  struct failures {
    unsigned count = 0;
    std::int64_t last = 0;
    std::int64_t wait_until = 0;
  };
  /// An address that a user has logged in from.
  struct usual_address {
    std::int64_t logged_in = 0;
    failures own;
  };
  struct known_user {
    std::int64_t logged_in = 0;
    std::map<std::string, usual_address> addresses;
  };
  failures* own_tries(const std::string& user, const std::string& address, std::int64_t now);
  void add(const std::string& key, unsigned free, std::int64_t wait_s_max, std::int64_t now);

  std::mutex mutex_;
  std::map<std::string, failures> strangers_; ///< by "user NAME", "from ADDRESS" and "all"
  std::map<std::string, known_user> known_;   ///< by name
};

} // namespace custos::coordinator
