#include "actors/coordinator/people/issuer_keys.hpp"

#include "actors/coordinator/bounded_map.hpp"
#include "adapters/retry/back_off.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr std::size_t missing_keys_max = 64;
/// Then it may have been published after all.
constexpr std::int64_t missing_key_kept_s = 60;

} // namespace

bool issuer_keys::can_judge(const std::string& kid, std::int64_t now) {
  if (!known_)
    return false;
  if (kid.empty() || std::any_of(known_->begin(), known_->end(),
                                 [&kid](const auto& key) { return key.kid == kid; }))
    return true;
  auto& missing = bounded_entry(missing_, kid, missing_keys_max,
                                [](const missing_key& one) { return one.asked; });
  // What is being read at this moment may have been sent before the key was published.
  if (missing.read == 0 || now - missing.asked > missing_key_kept_s)
    missing = {now, begun_ + 1};
  return succeeded_ >= missing.read;
}

/// A clock that was set back must not stop the reading.
std::int64_t issuer_keys::gap_left_s(std::int64_t now) const {
  return begun_ == 0 || now < began_at_
             ? 0
             : std::max<std::int64_t>(began_at_ + key_read_gap_s - now, 0);
}

bool issuer_keys::begin_for_token(std::int64_t now) {
  return gap_left_s(now) == 0 && begin(now);
}

bool issuer_keys::begin(std::int64_t now) {
  if (reads_)
    return false;
  reads_ = true;
  began_at_ = now;
  ++begun_;
  return true;
}

std::int64_t issuer_keys::end(result<token_keys> read, std::int64_t now) {
  reads_ = false;
  if (read) {
    known_ = std::make_shared<const token_keys>(*std::move(read));
    known_since_ = now;
    succeeded_ = begun_;
    failures_ = 0;
    return key_read_interval_s;
  }
  if (now - known_since_ > keys_age_s_max)
    known_.reset();
  return retry::back_off(++failures_, key_read_gap_s, key_read_interval_s);
}

std::int64_t issuer_keys::retry_after_s(std::int64_t now) const {
  return reads_ ? 1 : std::max<std::int64_t>(gap_left_s(now), 1);
}

} // namespace custos::coordinator
