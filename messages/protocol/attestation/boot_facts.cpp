#include "messages/protocol/attestation/boot_facts.hpp"

#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <bit>
#include <mutex>
#include <unordered_map>

namespace custos::attestation {

namespace {

/// Remembers the facts that are in use, without keeping any of them alive.
class fact_pool {
public:
  fact_ptr share(boot_fact fact) {
    const auto key = std::hash<std::string>()(fact.kind + fact.digest + fact.label);
    const std::lock_guard guard(mutex_);
    auto& place = facts_[key];
    if (auto known = place.lock(); known && *known == fact)
      return known;
    auto out = std::make_shared<const boot_fact>(std::move(fact));
    place = out;
    if (facts_.size() >= next_sweep_) {
      std::erase_if(facts_, [](const auto& one) { return one.second.expired(); });
      next_sweep_ = std::max(first_sweep, 2 * facts_.size());
    }
    return out;
  }

private:
  static constexpr std::size_t first_sweep = 1024;
  std::mutex mutex_;
  std::unordered_map<std::size_t, std::weak_ptr<const boot_fact>> facts_;
  std::size_t next_sweep_ = first_sweep;
};

} // namespace

const boot_fact* fact_of(const boot_facts& boot, std::string_view kind) {
  const auto found =
      std::ranges::find_if(boot.facts, [kind](const fact_ptr& one) { return one->kind == kind; });
  return found == boot.facts.end() ? nullptr : found->get();
}

std::string_view register_of(const boot_facts& boot, std::uint32_t pcr) {
  const auto all = boot.logged | boot.unlogged;
  const auto at =
      static_cast<std::size_t>(std::popcount(all & ((1U << pcr) - 1))) * register_digits;
  return has(all, pcr) && at < boot.registers.size()
             ? std::string_view(boot.registers).substr(at, register_digits)
             : std::string_view();
}

fact_ptr shared_fact(boot_fact fact) {
  static fact_pool pool;
  return pool.share(std::move(fact));
}

boot_facts without_items(const boot_facts& boot) {
  boot_facts out{boot.id};
  for (const auto& fact : boot.facts)
    out.facts.push_back(std::make_shared<const boot_fact>(
        boot_fact{fact->kind, fact->digest, fact->label, fact->proven}));
  return out;
}

} // namespace custos::attestation
