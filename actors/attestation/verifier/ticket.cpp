#include "actors/attestation/verifier/ticket.hpp"

#include "adapters/octets/octets.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>
#include <functional>

namespace custos::attestation {

namespace {

constexpr std::uint8_t ticket_version = 2;
constexpr std::size_t head_bytes = 1 + 8 + 8 + nonce_bytes;
constexpr std::size_t ticket_bytes = head_bytes + 32;
constexpr std::size_t made_bytes = 8;
constexpr std::string_view epoch_label = "custos-ticket-epoch-v2";
constexpr std::string_view mac_label = "custos-ticket-v2";

error ticket_error(const char* check, const char* message) {
  return check_error(check, "/ticket", message);
}

/// `head` begins with version and epoch. The epoch's key lives on the stack only.
crypto::sha256_digest ticket_mac(byte_view challenge_key, byte_view head) {
  auto key = crypto::hmac_sha256(challenge_key, {as_bytes(epoch_label), head.subspan(1, 8)});
  const auto mac = crypto::hmac_sha256(key, {as_bytes(mac_label), head});
  crypto::wipe(key.data(), key.size());
  return mac;
}

bool taken(std::int64_t epoch, std::int64_t now) {
  return epoch >= now / ticket_epoch_s - 1 && epoch <= (now + clock_skew_s_max) / ticket_epoch_s;
}

} // namespace

challenge make_ticket(byte_view challenge_key, std::int64_t now, std::uint32_t life_s) {
  challenge out;
  out.expires = now + life_s;
  out.nonce = crypto::random_bytes(nonce_bytes);
  std::ranges::copy(encode_number<made_bytes>(static_cast<std::uint64_t>(now)),
                    out.nonce.end() - made_bytes);
  octet_writer raw(ticket_bytes);
  raw.number(ticket_version, 1);
  raw.number(static_cast<std::uint64_t>(now / ticket_epoch_s), 8);
  raw.number(static_cast<std::uint64_t>(out.expires), 8).octets(out.nonce);
  raw.octets(ticket_mac(challenge_key, raw.view()));
  out.ticket = crypto::base64url(raw.view());
  return out;
}

challenge make_ticket(byte_view challenge_key, std::int64_t now, const config_snapshot& config) {
  using crypto::hash_alg;
  const auto& s = config.settings;
  auto out = make_ticket(challenge_key, now, s.challenge_life_s);
  out.takes_next_boot = true;
  out.takes_boot_menu = true;
  out.judges_software = protocol::uses_catalogue(config);
  for (const auto alg : {hash_alg::sha1, hash_alg::sha256, hash_alg::sha384, hash_alg::sha512})
    if (alg != hash_alg::sha1 || s.allow_sha1)
      out.banks.push_back(static_cast<std::uint16_t>(alg));
  return out;
}

result<ticket> check_ticket(byte_view challenge_key, std::string_view text, std::int64_t now) {
  const auto raw = crypto::from_base64url(text.substr(0, 2 * ticket_bytes)); // of more, none fits
  if (!raw || raw->size() != ticket_bytes || raw->front() != ticket_version)
    return ticket_error("ticket-invalid", "expected a ticket of POST /attestation/v1/challenges");
  const byte_view head = byte_view(*raw).first(head_bytes);
  if (!crypto::equal(ticket_mac(challenge_key, head), byte_view(*raw).subspan(head_bytes)))
    return ticket_error("ticket-invalid", "the ticket was not made by this cluster");
  octet_reader in(head.subspan(1));
  const auto epoch = static_cast<std::int64_t>(in.number(8));
  ticket out;
  out.expires = static_cast<std::int64_t>(in.number(8)) + clock_skew_s_max;
  std::ranges::copy(in.take(nonce_bytes), out.nonce.begin());
  if (out.expires <= now || !taken(epoch, now)) {
    auto e = ticket_error("ticket-expired", "the challenge has expired; ask for a new one");
    e.retryable = true;
    return e;
  }
  if (const auto made =
          static_cast<std::int64_t>(decode_number(byte_view(out.nonce).last(made_bytes)));
      made / ticket_epoch_s == epoch)
    out.made = made;
  return out;
}

std::size_t used_tickets::size() const {
  const std::lock_guard guard(mutex_);
  return seen_.size();
}

result<void> used_tickets::use(const ticket& t, std::int64_t now) {
  const std::lock_guard guard(mutex_);
  while (!order_.empty()) {
    const auto oldest = seen_.find(order_.front());
    if (oldest->second > now)
      break;
    seen_.erase(oldest);
    order_.pop_front();
  }
  if (seen_.find(t.nonce) != seen_.end()) {
    auto e = ticket_error("ticket-replayed", "the challenge was used before; ask for a new one");
    e.retryable = true;
    return e;
  }
  if (seen_.size() >= max_) {
    auto e = make_error(errc::overloaded, "too many challenges are in use");
    e.retry_after_s = 10;
    return e;
  }
  seen_.emplace(t.nonce, t.expires);
  order_.push_back(t.nonce);
  return {};
}

std::size_t verifier_of(std::string_view ticket_text, std::size_t n) {
  return std::hash<std::string_view>{}(ticket_text) % n;
}

} // namespace custos::attestation
