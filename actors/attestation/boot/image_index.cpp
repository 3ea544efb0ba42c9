#include "actors/attestation/boot/image_index.hpp"

#include "actors/attestation/boot/image_index_keys.hpp"
#include "adapters/eventlog/event_types.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>

namespace custos::attestation {

/// One boot against the images of one shelf.
class image_index::finder {
public:
  finder(const shelf& on, const boot_evidence& boot) : on_(on), boot_(boot) {}

  [[nodiscard]] const filed_image& at(std::uint32_t position) const {
    return *on_.images[position];
  }

  /// Positions of all images that may match, by name.
  std::vector<std::uint32_t> candidates() {
    std::vector<std::uint32_t> out;
    for (const auto& g : on_.groups) {
      const auto* const quoted = judged_bank(g.bank, g.needed);
      if (quoted == nullptr)
        continue;
      auto key = seed;
      for (const auto pcr : pcrs_in(g.keyed))
        key = mixed(key ^ value_of(*quoted, pcr, has(g.exact, pcr)));
      if (!g.by_kernel)
        add_candidates(g, key, out);
      else
        for (const auto file : measured(g.bank, files_pcr))
          add_candidates(g, mixed(key ^ file), out);
    }
    std::ranges::sort(out);
    out.erase(std::unique(out.begin(), out.end()), out.end());
    return out;
  }

  /// The complete comparison. Only for images that judged_bank() lets through.
  [[nodiscard]] std::optional<mismatch> compare(const filed_image& f) const {
    return match_image(*f.image, *find_bank(boot_.banks, f.bank), boot_.log,
                       *boot_.replayed.find(f.bank));
  }

  /// Positions of the images that share most PCR values with the boot, by name.
  [[nodiscard]] std::vector<std::uint32_t> near() const {
    std::unordered_map<std::uint32_t, std::uint32_t> shared;
    std::size_t steps = nearest_steps_max;
    for (const auto* const list : sharing()) { // a value that few have says most: the rare first
      for (const auto position : *list) {
        if (steps == 0)
          break;
        --steps;
        ++shared[position];
      }
    }
    std::vector<std::pair<std::uint32_t, std::uint32_t>> ranked;
    for (const auto& [position, values] : shared)
      if (can_be_judged(at(position)))
        ranked.emplace_back(values, position);
    std::ranges::sort(ranked, [](const auto& a, const auto& b) {
      return a.first != b.first ? a.first > b.first : a.second < b.second;
    });
    if (ranked.size() > nearest_images_max)
      ranked.resize(nearest_images_max);
    std::vector<std::uint32_t> out;
    for (const auto& r : ranked)
      out.push_back(r.second);
    std::size_t looked_at = 0;
    for (std::uint32_t i = 0;
         i < on_.images.size() && out.size() < nearest_images_max && looked_at < nearest_steps_max;
         ++i, ++looked_at)
      if (shared.count(i) == 0 && can_be_judged(at(i)))
        out.push_back(i);
    std::ranges::sort(out);
    return out;
  }

  [[nodiscard]] bool can_be_judged(const filed_image& f) const {
    return f.judges && judged_bank(f.bank, f.needed) != nullptr;
  }

private:
  void add_candidates(const group& g, std::uint64_t key, std::vector<std::uint32_t>& out) {
    const auto found = g.images.find(key);
    const auto* const positions =
        found == g.images.end() ? nullptr : narrowed(g, key, found->second);
    if (positions != nullptr)
      std::ranges::copy_if(*positions, std::back_inserter(out),
                           [&](std::uint32_t i) { return sets_allow(at(i), g.sets); });
  }

  /// What a PCR is looked up by: what was quoted, or what events lead to.
  [[nodiscard]] std::uint64_t value_of(const quoted_bank& quoted, std::uint32_t pcr,
                                       bool exact) const {
    const auto* const events =
        boot_.before_os == nullptr ? nullptr : boot_.before_os->find(quoted.alg);
    return beginning(exact || events == nullptr ? quoted.values.at(pcr) : events->value(pcr));
  }

  /// The bank, if everything that is needed of it was quoted and replayed.
  [[nodiscard]] const quoted_bank* judged_bank(crypto::hash_alg alg, std::uint32_t needed) const {
    const auto* const quoted = find_bank(boot_.banks, alg);
    const bool complete =
        quoted != nullptr && (needed & ~quoted->mask) == 0 && boot_.replayed.find(alg) != nullptr;
    return complete ? quoted : nullptr;
  }

  /// Lists of the images that have a value that was quoted, the shortest first.
  [[nodiscard]] std::vector<const std::vector<std::uint32_t>*> sharing() const {
    std::vector<const std::vector<std::uint32_t>*> out;
    for (const auto& b : boot_.banks)
      for (const auto pcr : pcrs_in(b.mask)) {
        const auto exact = value_of(b, pcr, true);
        const auto by_events = value_of(b, pcr, false);
        for (const auto value : {exact, by_events}) {
          const auto found = on_.by_value.find(value_key(b.alg, pcr, value));
          if (found != on_.by_value.end())
            out.push_back(&found->second);
          if (exact == by_events)
            break;
        }
      }
    std::ranges::stable_sort(out,
                             [](const auto* a, const auto* b) { return a->size() < b->size(); });
    return out;
  }

  /// Of many images with the same key: those that have the digest which fewest have. Null: none.
  const std::vector<std::uint32_t>* narrowed(const group& g, std::uint64_t key,
                                             const std::vector<std::uint32_t>& all) {
    const auto* out = &all;
    if (g.sets == 0 || all.size() <= images_to_scan_max)
      return out;
    for (const auto pcr : pcrs_in(g.sets))
      for (const auto digest : measured(g.bank, pcr)) {
        const auto having = g.by_digest.find(digest_key(key, g.bank, pcr, digest));
        if (having == g.by_digest.end())
          return nullptr;
        if (having->second.size() < out->size())
          out = &having->second;
      }
    return out;
  }

  /// False only if some event is in no set of the image: found out without an explanation, since
  /// many images may share all other values.
  bool sets_allow(const filed_image& f, std::uint32_t pcrs) {
    return std::ranges::all_of(f.sets, [&](const auto& set) {
      if (!has(pcrs, set.pcr))
        return true;
      const auto& found = measured(f.bank, set.pcr);
      return std::ranges::all_of(found, [&](std::uint64_t digest) {
        return std::ranges::binary_search(set.digests, digest);
      });
    });
  }

  /// What the log says of a PCR, read when it is first needed.
  const std::vector<std::uint64_t>& measured(crypto::hash_alg alg, std::uint32_t pcr) {
    const auto [at, fresh] = measured_.try_emplace(value_key(alg, pcr, 0));
    if (fresh)
      for (const auto& e : boot_.log.events)
        if (eventlog::is_judged(e, pcr))
          at->second.push_back(beginning(boot_.log.digest(e, alg)));
    return at->second;
  }

  const shelf& on_;
  const boot_evidence& boot_;
  std::unordered_map<std::uint64_t, std::vector<std::uint64_t>> measured_;
};

image_ptr image_index::enforced(std::string_view name) const {
  const auto found = images_.find(name);
  return found == images_.end() || found->second.audit_only ? nullptr : found.shared();
}

result<void> image_index::check_selection(std::span<const quoted_bank> banks) const {
  for (const auto& g : enforced_.groups) {
    const auto* const bank = find_bank(banks, g.bank);
    if (bank != nullptr && (g.needed & ~bank->mask) == 0)
      return {};
  }
  if (enforced_.images.empty())
    return {};
  const auto& first = *enforced_.images.front();
  const auto* const bank = find_bank(banks, first.bank);
  const auto missing = first.needed & ~(bank == nullptr ? 0 : bank->mask);
  if (missing == 0) // it was quoted, but the image can never match
    return {};
  const auto pcr = *pcrs_in(missing).begin();
  return about("/quote",
               result<void>(check_error("pcr-selection", pcr, std::nullopt,
                                        "the quote does not cover PCR " + std::to_string(pcr) +
                                            " in bank " + first.image->bank +
                                            ", which base image " + first.name + " needs")));
}

image_outcome image_index::find(const boot_evidence& boot, const demand_check& also) const {
  finder search(enforced_, boot);
  std::optional<image_outcome> refused;
  for (const auto position : search.candidates()) {
    const auto& f = search.at(position);
    if (search.compare(f))
      continue;
    auto demands = also ? also(*f.image) : result<void>();
    if (demands)
      return {f.image, std::nullopt};
    if (!refused)
      refused = image_outcome{f.image, std::move(demands).failure()};
  }
  if (refused)
    return *std::move(refused);
  image_outcome nearest;
  std::size_t furthest = 0;
  for (const auto position : search.near()) {
    const auto& f = search.at(position);
    auto m = search.compare(f);
    if (!m || (nearest.image && m->matched_events <= furthest))
      continue;
    furthest = m->matched_events;
    nearest = {f.image, std::move(m->why)};
  }
  if (!nearest.image)
    nearest.why =
        check_error("base-image", "", "no base image is configured that this host could match");
  return nearest;
}

std::vector<image_ptr> image_index::worth_explaining(const boot_evidence& boot,
                                                     std::size_t images_max) const {
  std::vector<image_ptr> out;
  const auto add = [&](const image_ptr& image) {
    if (out.size() < images_max && std::ranges::find(out, image) == out.end())
      out.push_back(image);
  };
  for (const auto* const on : {&enforced_, &audited_}) {
    finder search(*on, boot);
    for (const auto position : search.candidates())
      if (out.size() < images_max && !search.compare(search.at(position)))
        add(search.at(position).image);
  }
  for (const auto* const on : {&enforced_, &audited_}) {
    const finder search(*on, boot);
    for (const auto position : search.near())
      add(search.at(position).image);
  }
  return out;
}

image_audit image_index::audit(const boot_evidence& boot, const demand_check& also) const {
  image_audit out;
  out.images = audited_.images.size();
  if (out.images == 0)
    return out;
  finder search(audited_, boot);
  const auto found = search.candidates();
  std::size_t compared = 0;
  for (std::uint32_t i = 0, next = 0; i < audited_.images.size(); ++i) {
    const auto& f = search.at(i);
    bool matches = false;
    if (next < found.size() && found[next] == i) {
      ++next;
      if (compared == listed_images_max)
        continue; // neither is said of it
      ++compared;
      matches = !search.compare(f) && (!also || also(*f.image));
    } else if (out.differing.size() == listed_images_max && next == found.size()) {
      break;
    }
    auto& list = matches ? out.matching : out.differing;
    if (list.size() < listed_images_max)
      list.push_back(f.image);
  }
  return out;
}

} // namespace custos::attestation
