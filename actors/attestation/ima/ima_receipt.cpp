#include "actors/attestation/ima/ima_receipt.hpp"

#include "adapters/octets/octets.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

/// Another one whenever entries are judged more strictly: what the old rules accepted counts no
/// more.
constexpr std::uint8_t receipt_version = 2;
constexpr std::string_view receipt_key_label = "custos-ima-receipt-v1";
constexpr std::size_t mac_bytes = 32;
constexpr std::size_t receipt_bytes_max = 1024; ///< with every bank in both forms

crypto::sha256_digest receipt_mac(byte_view challenge_key, byte_view body) {
  auto key = crypto::hmac_sha256(challenge_key, {as_bytes(receipt_key_label)});
  const auto mac = crypto::hmac_sha256(key, {body});
  crypto::wipe(key.data(), key.size());
  return mac;
}

std::optional<ima::aggregate> read_aggregate(octet_reader& in) {
  ima::aggregate a;
  a.alg = static_cast<crypto::hash_alg>(in.number(2));
  a.form = in.number(1) == 0 ? ima::extend_form::native : ima::extend_form::padded_sha1;
  if (!in.ok())
    return std::nullopt;
  const auto value = in.take(crypto::digest_size(a.alg));
  std::ranges::copy(value, a.value.begin());
  return a;
}

} // namespace

std::string make_ima_receipt(byte_view challenge_key, const ima_state& state,
                             std::uint32_t restart_count) {
  octet_writer out;
  out.number(receipt_version, 1).number(state.reset_count, 4).number(restart_count, 4);
  out.octets(state.policy);
  for (const auto count : {state.entries, state.violations, state.first_violation, state.elsewhere})
    out.number(count, 8);
  out(state.has_program);
  out.part(state.ak_name, 1);
  out.number(state.aggregates.size(), 1);
  for (const auto& a : state.aggregates) {
    out.number(static_cast<std::uint16_t>(a.alg), 2);
    out.number(a.form == ima::extend_form::native ? 0 : 1, 1).octets(a.view());
  }
  for (const auto& [policy, accepts] : state.other_policies)
    out.octets(policy).number(accepts ? 1 : 0, 1);
  out.octets(receipt_mac(challenge_key, out.view()));
  return crypto::base64url(out.view());
}

std::optional<ima_state> read_ima_receipt(byte_view challenge_key, std::string_view text,
                                          std::uint32_t restart_count) {
  if (text.size() > 2 * receipt_bytes_max)
    return std::nullopt;
  const auto raw = crypto::from_base64url(text);
  if (!raw || raw->size() <= mac_bytes)
    return std::nullopt;
  const auto body = byte_view(*raw).first(raw->size() - mac_bytes);
  if (!crypto::equal(receipt_mac(challenge_key, body), byte_view(*raw).last(mac_bytes)))
    return std::nullopt;
  octet_reader in(body);
  if (in.number(1) != receipt_version)
    return std::nullopt;
  ima_state out;
  out.reset_count = static_cast<std::uint32_t>(in.number(4));
  if (in.number(4) != restart_count)
    return std::nullopt;
  in(out.policy, out.entries, out.violations, out.first_violation, out.elsewhere, out.has_program);
  out.ak_name = to_bytes(in.part(1));
  for (auto left = in.number(1); left > 0; --left) {
    const auto a = read_aggregate(in);
    if (!a)
      return std::nullopt;
    out.aggregates.push_back(*a);
  }
  while (in.ok() && in.left() > 0) {
    crypto::sha256_digest policy{};
    in(policy);
    out.other_policies[policy] = in.number(1) == 1;
  }
  return in.finish() ? std::optional(std::move(out)) : std::nullopt;
}

} // namespace custos::attestation
