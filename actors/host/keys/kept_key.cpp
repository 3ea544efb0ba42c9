#include "actors/host/keys/kept_key.hpp"

#include "adapters/crypto/crypto.hpp"
#include "messages/causes.hpp"
#include "messages/checks.hpp"
#include "messages/clock.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::host {

namespace {

constexpr std::int64_t seconds_of_a_day = 86400;
constexpr std::size_t sealed_part_bytes_max = 1024;
/// The end of the year 9999. An event after it, or before 1970, would make its token unreadable.
constexpr std::int64_t event_time_s_max = 253402300799;

bytes lease_of(const kept_key& kept, const crypto::secret_bytes& lease_key) {
  const auto times = std::to_string(kept.since) + " " + std::to_string(kept.until);
  return to_bytes(crypto::hmac_sha256(lease_key.reveal_secret(), {as_bytes(times)}));
}

bytes tpm_lease_of(const kept_key& kept, std::int64_t epoch,
                   const crypto::secret_bytes& lease_key) {
  const auto text = "tpm " + std::to_string(epoch) + " ";
  return to_bytes(crypto::hmac_sha256(lease_key.reveal_secret(), {as_bytes(text), kept.lease}));
}

} // namespace

result<crypto::secret_bytes> lease_key_of(const crypto::secret_bytes& key) {
  return crypto::hkdf_sha256(key.reveal_secret(), {}, as_bytes("custos lease key"), 32);
}

void renew(kept_key& kept, const crypto::secret_bytes& lease_key, const clock_reading& at,
           std::uint32_t days) {
  // The last renewal and the host's clock both show that this node is behind, and it would end the
  // key.
  const auto earliest = kept.since - seconds_of_a_day;
  if (!kept.lease.empty() && at.now < earliest && at.own >= earliest)
    return;
  kept.since = at.now;
  kept.until = at.now + days * seconds_of_a_day;
  kept.lease = lease_of(kept, lease_key);
  kept.tpm_epoch = at.tpm_epoch;
  kept.tpm_lease = at.tpm_epoch ? tpm_lease_of(kept, *at.tpm_epoch, lease_key) : bytes();
}

result<std::int64_t> check_lease(const kept_key& kept, const crypto::secret_bytes& key,
                                 const clock_reading& at) {
  CUSTOS_TRY(const auto lease_key, lease_key_of(key));
  if (!crypto::equal(kept.lease, lease_of(kept, lease_key)) ||
      (kept.tpm_epoch &&
       !crypto::equal(kept.tpm_lease, tpm_lease_of(kept, *kept.tpm_epoch, lease_key))))
    return make_error(errc::forbidden, "the time of the key in the TPM was tampered with");
  // A day, for hardware clocks that keep local time.
  const bool clock_is_wrong = at.now < kept.since - seconds_of_a_day;
  auto now = at.now;
  if (clock_is_wrong) {
    if (!kept.tpm_epoch || !at.tpm)
      return make_error(errc::forbidden, "the clock shows " + timestamp(at.now) +
                                             ", which is before the key in the TPM was granted");
    now = std::max(kept.since, *kept.tpm_epoch + *at.tpm);
  }
  if (now >= kept.until)
    return make_error(errc::forbidden, "the key in the TPM expired at " + timestamp(kept.until) +
                                           (clock_is_wrong ? "; the TPM's" : "; the") +
                                           " clock shows " + timestamp(now));
  return now;
}

bool is_silence(const error& e) {
  return e.check.empty() && (e.code == errc::unavailable || e.code == errc::timeout ||
                             e.code == errc::overloaded || e.code == errc::io_failure);
}

bool is_refusal(const error& e) {
  return about_check(e.check).is_lasting && !e.retryable;
}

bool is_refusal(const host_status& s) {
  return s.state == "unconfigured" || (about_check(s.check).is_lasting && !s.retryable);
}

bool depends_on_clock(const error& e) {
  return e.reason == cause::crl_overdue || e.reason == cause::certificate_dates;
}

bool ends_kept_keys(const error& e) {
  const auto concerns = about_check(e.check).concerns;
  return is_refusal(e) && concerns != concern::key_server && concerns != concern::connection &&
         concerns != concern::token && concerns != concern::node && e.check != checks::clock &&
         !depends_on_clock(e) && e.reason != cause::no_decision;
}

bool ends_kept_keys(const host_status& s) {
  return s.state == "unconfigured" ||
         (is_refusal(s) && ends_kept_keys(received_refusal(s.check, s.error, s.cause)));
}

bytes mark_of_boot(const sealed_to_boot& sealed, const crypto::secret_bytes& lease_key,
                   byte_view boot_state) {
  const auto pcrs = "boot " + std::to_string(sealed.pcrs) + " ";
  return to_bytes(crypto::hmac_sha256(lease_key.reveal_secret(),
                                      {as_bytes(pcrs), crypto::sha256(boot_state),
                                       crypto::sha256(sealed.public_area), sealed.private_area}));
}

void add_event(std::vector<key_event>& events, const char* what, std::int64_t now) {
  if (events.size() >= key_events_max)
    events.erase(events.begin());
  events.push_back({what, std::clamp<std::int64_t>(now, 0, event_time_s_max)});
}

boost::json::object json_of(const kept_key& kept) {
  boost::json::object out{{"public", crypto::base64url(kept.sealed.public_area)},
                          {"private", crypto::base64url(kept.sealed.private_area)},
                          {"parent", crypto::base64url(kept.sealed.parent_name)},
                          {"pcrs", kept.sealed.pcrs},
                          {"since", kept.since},
                          {"until", kept.until},
                          {"lease", crypto::base64url(kept.lease)}};
  if (kept.tpm_epoch) {
    out["tpm_epoch"] = *kept.tpm_epoch;
    out["tpm_lease"] = crypto::base64url(kept.tpm_lease);
  }
  if (!kept.boot_mark.empty())
    out["boot_mark"] = crypto::base64url(kept.boot_mark);
  return out;
}

result<kept_key> read_kept_key(json::object o) {
  kept_key out;
  CUSTOS_TRY(out.sealed.public_area, o.base64url("public", sealed_part_bytes_max));
  CUSTOS_TRY(out.sealed.private_area, o.base64url("private", sealed_part_bytes_max));
  CUSTOS_TRY(out.sealed.parent_name, o.base64url("parent", sealed_part_bytes_max));
  CUSTOS_TRY(const auto pcrs, o.integer("pcrs", 1, 0xFFFFFF));
  out.sealed.pcrs = static_cast<std::uint32_t>(pcrs);
  CUSTOS_TRY(out.since, o.integer("since", 0, INT64_MAX));
  CUSTOS_TRY(out.until, o.integer("until", 0, INT64_MAX));
  CUSTOS_TRY(out.lease, o.base64url("lease", sealed_part_bytes_max));
  CUSTOS_TRY(auto mark, o.optional_base64url("boot_mark", sealed_part_bytes_max));
  out.boot_mark = std::move(mark).value_or(bytes());
  CUSTOS_TRY(out.tpm_epoch, read_tpm_epoch(o));
  if (out.tpm_epoch) {
    CUSTOS_TRY(out.tpm_lease, o.base64url("tpm_lease", sealed_part_bytes_max));
  }
  return out;
}

} // namespace custos::host
