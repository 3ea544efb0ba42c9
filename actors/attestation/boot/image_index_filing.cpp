// Builds the image index. image_index.cpp searches it.

#include "actors/attestation/boot/firmware.hpp"
#include "actors/attestation/boot/image_index_keys.hpp"
#include "actors/attestation/boot/machine_identity.hpp"
#include "actors/attestation/boot/secure_boot.hpp"
#include "actors/attestation/boot/separators.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/boot_rule.hpp"
#include "messages/protocol/attestation/image_parts.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

constexpr std::uint32_t drtm_pcrs = 0x7E0000; // 17-22: all ones until a DRTM resets them
/// Where a TPM may have been started from; it is the start value of PCR 0 (Part 1, 12.2.4.3).
constexpr std::array<std::uint8_t, 3> startup_localities{0, 3, 4};

/// The value that ordered events lead to, before the operating system measures anything.
std::uint64_t outcome_of(const pcr_policy& policy, crypto::hash_alg bank, std::uint8_t start) {
  bytes value(crypto::digest_size(bank), (drtm_pcrs >> policy.pcr & 1U) != 0 ? 0xFF : 0x00);
  value.back() = static_cast<std::uint8_t>(value.back() | start);
  for (const auto& e : policy.events)
    if (!eventlog::event_type::is_of_os(e.type))
      crypto::digest_into(bank, {value, e.digest}, value);
  return beginning(value);
}

/// The values that a policy leaves to a PCR; none: it cannot be met.
std::vector<std::uint64_t> outcomes_of(const pcr_policy& policy, crypto::hash_alg bank) {
  std::vector<std::uint64_t> out;
  const auto size = crypto::digest_size(bank);
  if (policy.form == pcr_form::exact) {
    for (const auto& v : policy.values)
      if (v.size() == size)
        out.push_back(beginning(v));
  } else if (std::ranges::all_of(policy.events,
                                 [&](const image_event& e) { return e.digest.size() == size; })) {
    for (const auto start : startup_localities)
      if (start == 0 || policy.pcr == 0)
        out.push_back(outcome_of(policy, bank, start));
  }
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

std::vector<std::uint64_t> extended(const std::vector<std::uint64_t>& keys,
                                    const std::vector<std::uint64_t>& values) {
  std::vector<std::uint64_t> out;
  for (const auto key : keys)
    for (const auto v : values)
      out.push_back(mixed(key ^ v));
  return out;
}

std::vector<std::uint64_t> kernels_of(const boot_rule& rule) {
  std::vector<std::uint64_t> out;
  for (const auto& entry : rule.entries)
    out.push_back(beginning(entry.kernel));
  return out;
}

} // namespace

image_index::filed_ptr image_index::file(const std::string& name, const image_ptr& image) {
  const auto bank = bank_of(*image);
  if (!bank)
    return nullptr;
  auto out = std::make_shared<filed_image>();
  out->name = name;
  out->image = image;
  out->bank = *bank;
  out->needed = pcrs_of(*image);
  std::array<const pcr_policy*, eventlog::pcrs_max> policies{};
  for (const auto& p : image->pcrs) {
    if (p.pcr >= eventlog::pcrs_max)
      return nullptr;
    out->judges = out->judges || p.form != pcr_form::ignored;
    if (policies.at(p.pcr) == nullptr)
      policies.at(p.pcr) = &p;
  }
  for (const auto* const p : policies) {
    if (p == nullptr || p->form == pcr_form::ignored)
      continue;
    if (p->form == pcr_form::set) {
      auto& set = out->sets.emplace_back();
      set.pcr = p->pcr;
      for (const auto& e : p->events)
        set.digests.push_back(beginning(e.digest));
      std::ranges::sort(set.digests);
      set.digests.erase(std::unique(set.digests.begin(), set.digests.end()), set.digests.end());
      continue;
    }
    const bool exact = p->form == pcr_form::exact;
    // Firmware may measure more into it than it logs (measured_boot): events do not tell its value.
    if (!exact && p->pcr == boot_manager_pcr)
      continue;
    out->keyed.push_back({p->pcr, exact, outcomes_of(*p, *bank)});
    out->possible = out->possible && !out->keyed.back().values.empty();
  }
  return out;
}

void image_index::put(shelf& on, filed_ptr image) {
  const auto position = static_cast<std::uint32_t>(on.images.size());
  for (const auto& k : image->keyed)
    for (const auto v : k.values)
      on.by_value[value_key(image->bank, k.pcr, v)].push_back(position);
  if (image->possible && image->judges)
    put_in_group(on, *image, false);
  if (image->possible && image->image->rule)
    put_in_group(on, *image, true);
  on.images.push_back(std::move(image));
}

void image_index::put_in_group(shelf& on, const filed_image& image, bool by_kernel) {
  const auto by_firmware = !image.image->firmware.empty() ? firmware_pcrs & ~loader_pcrs
                           : has_parts(*image.image) ? 1U << settings_pcr | 1U << boot_manager_pcr |
                                                           1U << machine_uuid_pcr
                                                     : 0;
  const bool has_other_states = image.image->allowed_updates ||
                                std::ranges::any_of(image.image->parts, [](const image_part& one) {
                                  return pcr_of(one.kind) == secure_boot_pcr;
                                });
  const auto open =
      by_firmware | (by_kernel ? loader_pcrs : 0) | (has_other_states ? 1U << secure_boot_pcr : 0);
  group wanted{image.bank, image.needed, 0, 0, 0, by_kernel, {}, {}};
  std::vector<std::uint64_t> keys{seed};
  for (const auto& k : image.keyed) {
    if (has(open, k.pcr) || keys.size() * k.values.size() > image_keys_max)
      continue;
    wanted.keyed |= 1U << k.pcr;
    wanted.exact |= k.exact ? 1U << k.pcr : 0;
    keys = extended(keys, k.values);
  }
  if (by_kernel)
    keys = extended(keys, kernels_of(*image.image->rule));
  for (const auto& s : image.sets)
    wanted.sets |= 1U << s.pcr & ~open;
  auto at = std::ranges::find_if(on.groups, [&](const group& g) {
    return g.bank == wanted.bank && g.needed == wanted.needed && g.keyed == wanted.keyed &&
           g.exact == wanted.exact && g.sets == wanted.sets && g.by_kernel == by_kernel;
  });
  if (at == on.groups.end())
    at = on.groups.insert(at, std::move(wanted));
  for (const auto key : keys)
    at->images[key].push_back(static_cast<std::uint32_t>(on.images.size()));
}

void image_index::list_digests(shelf& on) {
  for (auto& g : on.groups) {
    if (g.sets == 0)
      continue;
    for (const auto& [key, positions] : g.images) {
      if (positions.size() <= images_to_scan_max)
        continue;
      for (const auto position : positions)
        for (const auto& set : on.images[position]->sets)
          for (const auto digest : set.digests)
            g.by_digest[digest_key(key, g.bank, set.pcr, digest)].push_back(position);
    }
  }
}

image_index::image_index(object_index<base_image> images, const image_index* before)
    : images_(std::move(images)) {
  const auto known = [before](const std::string& name, const image_ptr& image) -> filed_ptr {
    if (before == nullptr)
      return nullptr;
    const auto& all = (image->audit_only ? before->audited_ : before->enforced_).images;
    const auto at = std::ranges::lower_bound(all, name, {}, [](const auto& f) { return f->name; });
    return at != all.end() && (*at)->image == image ? *at : nullptr;
  };
  for (auto i = images_.begin(); i != images_.end(); ++i) {
    const auto& name = (*i).first;
    auto filed = known(name, i.shared());
    if (!filed)
      filed = file(name, i.shared());
    if (!filed)
      continue; // of a bank or PCR that we do not know: nothing can match it
    auto& on = filed->image->audit_only ? audited_ : enforced_;
    put(on, std::move(filed));
  }
  list_digests(enforced_);
  list_digests(audited_);
}

image_index::~image_index() = default;

} // namespace custos::attestation
