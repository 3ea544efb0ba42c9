#include "actors/attestation/boot/secure_boot_parts.hpp"

#include "actors/attestation/boot/database_updates.hpp"
#include "actors/attestation/boot/pcr_policies.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/withdrawn_parts.hpp"
#include "messages/protocol/attestation/image_parts.hpp"

#include <deque>
#include <map>
#include <utility>

namespace custos::attestation {
namespace {

/// These limit the work that a log can cause. Further former states are not recognised.
constexpr std::size_t former_states_max = 256;
constexpr std::size_t former_events_max = 64;

/// A value that PCR 7 may have had, with the measurements that lead to it.
struct former_state {
  bytes value;
  std::vector<byte_view> digests;
};

std::vector<former_state> extended_states(const std::vector<former_state>& states,
                                          const std::vector<bytes>& digests,
                                          crypto::hash_alg bank) {
  std::vector<former_state> out;
  for (const auto& digest : digests)
    for (const auto& state : states) {
      if (out.size() == former_states_max)
        return out;
      auto& next = out.emplace_back(state);
      next.value = crypto::digest(bank, {state.value, digest});
      next.digests.emplace_back(digest);
    }
  return out;
}

bool is_part_of_secure_boot(const image_part& part) {
  return pcr_of(part.kind) == secure_boot_pcr;
}

/// Returns the values of PCR 7 that are stored inside entries of firmware.
std::vector<byte_view> states_in_entries(const base_image& image) {
  std::vector<byte_view> out;
  for (const auto* const list : {&image.own_firmware, &image.firmware})
    for (const auto& entry : *list)
      for (const auto& one : entry.settings)
        if (one.pcr == secure_boot_pcr &&
            !is_withdrawn(image, part_kind::secure_boot_state, one.value))
          out.emplace_back(one.value);
  return out;
}

bool may_combine(const base_image& image, const banked_boot& boot) {
  const auto* const policy = judged_policy(image, secure_boot_pcr);
  // Update rules rely on every accepted state enforcing signatures.
  return policy != nullptr && is_by_events(*policy) && boot.verifies_signatures();
}

/// Compares the PCR 7 of one boot, whose log has been replayed, with the parts of one image.
class state_comparison {
public:
  state_comparison(const base_image& image, const banked_boot& boot)
      : image_(image), boot_(boot), updates_(image, boot.log, boot.quoted.alg),
        golden_(golden_parts(image, secure_boot_pcr)) {
    // The policy of a golden host without Secure Boot lends nothing to other boots.
    std::erase_if(golden_,
                  [](const image_part& one) { return one.kind == part_kind::secure_boot_state; });
    for (const auto* const list : {&std::as_const(golden_), &image.parts})
      for (const auto& one : *list)
        if (is_part_of_secure_boot(one) && !one.has_lapsed && !is_withdrawn(image, one))
          accepted_.push_back(&one);
  }

  bool has_accepted_signers() {
    const event_test fills_gap = [this](const eventlog::event& e) {
      return accepted_list_in(e).has_value();
    };
    return std::ranges::any_of(accepted_, [&](const image_part* one) {
      return one->kind == part_kind::signers &&
             updates_.follows(one->events, one->any_order, fills_gap);
    });
  }

  [[nodiscard]] std::vector<byte_view> accepted_values() const {
    auto out = states_in_entries(image_);
    for (const auto* const one : accepted_)
      if (one->kind == part_kind::secure_boot_state)
        out.emplace_back(one->digest);
    return out;
  }

  /// Replays the log with every digest that each event may have had before.
  bool continues_one_of(const std::vector<byte_view>& values) {
    if (values.empty())
      return false;
    const auto bank = boot_.quoted.alg;
    std::vector<former_state> states(1);
    states.front().value.resize(crypto::digest_size(bank));
    std::deque<std::vector<bytes>> choices; // The states look into these.
    for (const auto& e : boot_.log.events) {
      if (!eventlog::is_judged(e, secure_boot_pcr))
        continue;
      if (choices.size() == former_events_max)
        return false;
      auto next = extended_states(states, choices.emplace_back(former_digests(e)), bank);
      if (updates_.is_allowed_authority(e)) // It may not have been there at all.
        next.insert(next.begin(), states.begin(), states.end());
      next.resize(std::min(next.size(), former_states_max));
      states = std::move(next);
    }
    return std::ranges::any_of(states, [&](const former_state& state) {
      const auto is_it = [&state](byte_view value) {
        return std::ranges::equal(value, state.value);
      };
      return std::ranges::any_of(values, is_it) && !has_withdrawn_signers(image_, state.digests);
    });
  }

private:
  /// Returns the kind of the accepted revocation list that the event measures or updates.
  std::optional<part_kind> accepted_list_in(const eventlog::event& e) {
    const auto [at, is_first] = lists_.try_emplace(e.index);
    if (!is_first)
      return at->second;
    const auto kind = e.type == eventlog::event_type::efi_variable_authority ? part_kind::sbat_level
                                                                             : part_kind::dbx;
    const auto is_accepted = [this, kind](byte_view digest) {
      return std::ranges::any_of(accepted_, [&](const image_part* one) {
        return one->kind == kind && std::ranges::equal(one->digest, digest);
      });
    };
    if (is_accepted(boot_.log.digest(e, boot_.quoted.alg)) || updates_.is_update(e, is_accepted))
      at->second = kind;
    return at->second;
  }

  /// Returns the event's own digest, followed by those that it may replace.
  std::vector<bytes> former_digests(const eventlog::event& e) {
    std::vector<bytes> out(1, to_bytes(boot_.log.digest(e, boot_.quoted.alg)));
    const auto add = [&out](byte_view digest) {
      if (auto one = to_bytes(digest); std::ranges::count(out, one) == 0)
        out.push_back(std::move(one));
    };
    static_cast<void>(updates_.is_update(e, [&](byte_view digest) {
      if (!is_withdrawn(image_, part_kind::dbx, digest))
        add(digest);
      return false;
    }));
    // An accepted list may replace any other, even one that was withdrawn.
    if (const auto kind = accepted_list_in(e))
      for (const auto* const list :
           {&std::as_const(golden_), &image_.parts, &image_.withdrawn_parts})
        for (const auto& one : *list)
          if (one.kind == *kind)
            add(one.digest);
    return out;
  }

  const base_image& image_;
  const banked_boot& boot_;
  update_matcher updates_;
  std::vector<image_part> golden_;
  std::vector<const image_part*> accepted_;
  std::map<std::uint32_t, std::optional<part_kind>> lists_;
};

} // namespace

bool parts_accept_secure_boot(const base_image& image, const banked_boot& boot) {
  const auto in_entries = states_in_entries(image);
  if (in_entries.empty() && image.withdrawn_parts.empty() &&
      std::ranges::none_of(image.parts, is_part_of_secure_boot))
    return false;
  if (!may_combine(image, boot))
    return false;
  const auto is_quoted = [&boot](byte_view value) {
    return boot.has_value(secure_boot_pcr, value);
  };
  if (std::ranges::any_of(in_entries, is_quoted))
    return true;
  state_comparison comparison(image, boot);
  if (comparison.has_accepted_signers())
    return true;
  const auto values = comparison.accepted_values();
  return std::ranges::any_of(values, is_quoted) || comparison.continues_one_of(values);
}

bool continues_secure_boot(const base_image& image, const banked_boot& boot, byte_view value) {
  return may_combine(image, boot) && !is_withdrawn(image, part_kind::secure_boot_state, value) &&
         state_comparison(image, boot).continues_one_of(std::vector(1, value));
}

} // namespace custos::attestation
