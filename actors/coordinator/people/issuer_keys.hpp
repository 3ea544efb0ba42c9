#pragma once
// The keys of one issuer of tokens, and when to read them: every five minutes, soon again after a
// failure, and when a token is signed with a key that is not among them (OpenID Connect Core 1.0,
// 10.1.1). Anybody can write such a token: whatever is sent, reads for tokens begin five seconds
// apart. Pure, not thread-safe; times are unix seconds.

#include "adapters/jose/jose.hpp"
#include "messages/error.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace custos::coordinator {

using token_keys = std::vector<jose::trusted_key>;

inline constexpr std::int64_t key_read_gap_s = 5;
inline constexpr std::int64_t key_read_interval_s = 5 * 60;
/// Keys that could not be read again for so long are used no more.
inline constexpr std::int64_t keys_age_s_max = 24 * 3600;

class issuer_keys {
public:
  /// Null: they could not be read yet, or not for too long.
  [[nodiscard]] const std::shared_ptr<const token_keys>& known() const { return known_; }
  /// Whether known() can judge a token signed with the key `kid`: it is there, or was not in what
  /// was read since somebody asked for it. Otherwise the keys have to be read.
  bool can_judge(const std::string& kid, std::int64_t now);

  /// Whether to read for a token now; whoever is told so does it and says how it ended.
  bool begin_for_token(std::int64_t now);
  /// The same when it is time to; false: somebody does it already.
  bool begin(std::int64_t now);
  /// Seconds until it is time again.
  std::int64_t end(result<token_keys> read, std::int64_t now);
  /// Seconds after which a token that cannot be judged should be sent again.
  [[nodiscard]] std::int64_t retry_after_s(std::int64_t now) const;

private:
  [[nodiscard]] std::int64_t gap_left_s(std::int64_t now) const;

  /// A key that was not there.
  struct missing_key {
    std::int64_t asked = 0;
    std::uint64_t read = 0; ///< the first one that tells
  };

  std::shared_ptr<const token_keys> known_;
  std::map<std::string, missing_key> missing_; ///< by `kid`
  bool reads_ = false;
  std::uint64_t begun_ = 0;     ///< reads so far
  std::uint64_t succeeded_ = 0; ///< the last of them that did
  unsigned failures_ = 0;       ///< since then
  std::int64_t began_at_ = 0;
  std::int64_t known_since_ = 0;
};

} // namespace custos::coordinator
