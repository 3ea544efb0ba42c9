#include "actors/attestation/software/software_check.hpp"

#include "actors/attestation/ima/ima_receipt.hpp"
#include "actors/attestation/software/standing.hpp"
#include "actors/attestation/software/stored_software.hpp"
#include "adapters/ima/software_policy.hpp"
#include "adapters/octets/octets.hpp"
#include "adapters/text/printable.hpp"

namespace custos::attestation {

namespace {

/// This changes whenever entries are judged more strictly, so that older receipts count no more.
constexpr std::string_view software_receipt_label = "custos-software-receipt-v1";

crypto::sha256_digest software_receipt_mac(byte_view challenge_key, byte_view body) {
  auto key = crypto::hmac_sha256(challenge_key, {as_bytes(software_receipt_label)});
  const auto mac = crypto::hmac_sha256(key, {body});
  crypto::wipe(key.data(), key.size());
  return mac;
}

loaded_file file_in(const ima::entry& e, std::int64_t now) {
  loaded_file out{{}, text::printable(e.path, foreign_path_bytes_max - text::cut_mark.size()), now};
  if (e.violation || e.verity || e.hash() != crypto::hash_alg::sha256)
    return out;
  std::ranges::copy(e.digest, out.digest.begin());
  // For a module from memory, the buffer is the module's digest, and the entry has the buffer's.
  const auto buffer = e.template_data.last(std::min(e.template_data.size(), out.digest.size()));
  if (e.kind == ima::template_kind::ima_buf && crypto::sha256(buffer) == out.digest)
    std::ranges::copy(buffer, out.digest.begin());
  return out;
}

} // namespace

std::optional<software_progress> check_software(const ima_input& input,
                                                std::optional<software_progress> before,
                                                const std::string& host,
                                                const config_snapshot& config, std::int64_t now) {
  software_judge judge(config);
  software_progress out;
  if (input.first != 0) {
    if (!before || !judge.can_continue(before->state, host))
      return std::nullopt;
    out = *std::move(before);
  }
  auto& state = out.state;
  judge.update(state, host);
  ima_outcome replayed;
  const auto log =
      replay_ima(crypto::sha256(as_bytes(software_receipt_label)), input, out.log, replayed);
  if (!log && input.first != 0)
    return std::nullopt;
  if (!log) {
    state.doubt = software_doubt::wrong_log;
    return out;
  }
  out.log = std::move(replayed.state);
  state.entries = out.log.entries;
  for (const auto& e : std::span(log->entries).first(replayed.judged)) {
    if (e.pcr != ima::measured_pcr || (e.index == 0 && e.is_boot_aggregate() && !e.violation))
      continue;
    if (!ima::is_policy_marker(e))
      judge.add(file_in(e, now), host, state);
    else if (!out.log.has_program)
      state.doubt = software_doubt::none;
    out.log.has_program = out.log.has_program || ima::is_program(e);
  }
  return out;
}

std::string make_software_receipt(byte_view challenge_key, const software_progress& progress,
                                  std::uint32_t restart_count) {
  octet_writer out;
  out.part(as_bytes(make_ima_receipt(challenge_key, progress.log, restart_count)), 2);
  out.part(encode_software_state(progress.state), 4);
  out.octets(software_receipt_mac(challenge_key, out.view()));
  return crypto::base64url(out.view());
}

std::optional<software_progress>
read_software_receipt(byte_view challenge_key, std::string_view text, std::uint32_t restart_count) {
  constexpr auto mac_size = sizeof(crypto::sha256_digest);
  const auto raw = crypto::from_base64url(text);
  if (!raw || raw->size() <= mac_size)
    return std::nullopt;
  const auto body = byte_view(*raw).first(raw->size() - mac_size);
  if (!crypto::equal(software_receipt_mac(challenge_key, body), byte_view(*raw).last(mac_size)))
    return std::nullopt;
  octet_reader in(body);
  auto log = read_ima_receipt(challenge_key, as_text(in.part(2)), restart_count);
  auto state = decode_software_state(in.part(4));
  if (!log || !state)
    return std::nullopt;
  return software_progress{*std::move(log), *std::move(state)};
}

} // namespace custos::attestation
