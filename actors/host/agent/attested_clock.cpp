#include "actors/host/agent/attested_clock.hpp"

#include "adapters/crypto/crypto.hpp"

#include <boost/json.hpp>

namespace custos::host {

namespace {

/// No TPM's clock reaches this, and sums of such values do not overflow.
constexpr std::int64_t clock_value_s_max = INT64_MAX / 256;

} // namespace

result<std::int64_t> time_claim_of(std::string_view token, std::string_view name) {
  const auto first = token.find('.');
  const auto last = token.rfind('.');
  if (first == last)
    return make_error(errc::malformed, "expected a token of three parts");
  CUSTOS_TRY(const auto payload, crypto::from_base64url(token.substr(first + 1, last - first - 1)));
  CUSTOS_TRY(auto claims, json::parse_object(as_text(payload)));
  return claims.integer(name, 0, clock_value_s_max);
}

clock_reading attested_clock::read() const {
  const std::lock_guard guard(mutex_);
  clock_reading out(uptime_epoch_ ? *uptime_epoch_ + uptime_() : wall_());
  out.own = wall_();
  out.tpm = tpm_;
  out.tpm_epoch = tpm_epoch_;
  return out;
}

void attested_clock::set_from_token(std::string_view token) {
  const auto issued = time_claim_of(token, "iat");
  if (!issued)
    return;
  const std::lock_guard guard(mutex_);
  uptime_epoch_ = *issued - uptime_();
  if (tpm_)
    tpm_epoch_ = *issued - *tpm_;
}

void attested_clock::set_tpm_clock(std::optional<std::uint64_t> milliseconds) {
  const std::lock_guard guard(mutex_);
  tpm_.reset();
  if (milliseconds)
    tpm_ = static_cast<std::int64_t>(*milliseconds / 1000);
}

void add_clock(boost::json::object& answer, const clock_reading& reading) {
  auto& out = answer["clock"].emplace_object();
  out["now"] = reading.now;
  if (reading.tpm_epoch)
    out["tpm_epoch"] = *reading.tpm_epoch;
}

result<clock_reading> read_clock(json::object& answer, std::int64_t own_time) {
  CUSTOS_TRY(auto member, answer.optional_child("clock"));
  clock_reading out(own_time);
  if (!member)
    return out;
  CUSTOS_TRY(out.now, member->integer("now", 0, clock_value_s_max));
  CUSTOS_TRY(out.tpm_epoch, read_tpm_epoch(*member));
  return out;
}

result<std::optional<std::int64_t>> read_tpm_epoch(json::object& o) {
  return o.optional_integer("tpm_epoch", -clock_value_s_max, clock_value_s_max);
}

} // namespace custos::host
