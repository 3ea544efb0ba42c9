#include "actors/attestation/hosts/host_table.hpp"

#include "actors/attestation/explain/refused_change.hpp"
#include "actors/attestation/software/stored_software.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/boot_order.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

void shorten(host_verdict& v) {
  if (v.message.size() > verdict_message_bytes_max)
    v.message.resize(verdict_message_bytes_max);
  for (auto* const list : {&v.findings, &v.notes}) {
    if (list->size() > verdict_lists_max)
      list->resize(verdict_lists_max);
    for (auto& f : *list)
      if (f.message.size() > verdict_message_bytes_max)
        f.message.resize(verdict_message_bytes_max);
  }
  if (v.watched_images.size() > verdict_lists_max)
    v.watched_images.resize(verdict_lists_max);
}

} // namespace

std::optional<host_record> host_table::find(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return found == s.hosts.end() ? std::nullopt : std::optional(found->second.record);
}

void host_table::visit(std::string_view after,
                       const std::function<bool(const host_record&)>& see) const {
  // This merges the stripes. It holds each one's next id, and locks only one stripe at a time.
  struct position {
    std::string name;
    const stripe* in = nullptr;
    decltype(stripe::hosts)::const_iterator at; ///< It is valid while `erasures` is the stripe's.
    std::uint64_t erasures = 0;
  };
  std::array<position, stripes_count> positions;
  std::vector<position*> heap;
  for (const auto& s : stripes_) {
    const std::lock_guard guard(s.mutex);
    if (const auto first = s.hosts.upper_bound(after); first != s.hosts.end())
      heap.push_back(&(positions.at(heap.size()) = {first->first, &s, first, s.erasures}));
  }
  const auto is_later = [](const position* a, const position* b) { return a->name > b->name; };
  std::ranges::make_heap(heap, is_later);
  while (!heap.empty()) {
    std::ranges::pop_heap(heap, is_later);
    auto& [name, s, at, erasures] = *heap.back();
    const std::lock_guard guard(s->mutex);
    if (std::exchange(erasures, s->erasures) != s->erasures)
      at = s->hosts.lower_bound(name);
    const bool is_still_known = at != s->hosts.end() && at->first == name;
    if (is_still_known)
      if (const auto& record = (at++)->second.record; has_verdict(record) && !see(record))
        return;
    if (at == s->hosts.end()) {
      heap.pop_back();
      continue;
    }
    name = at->first;
    std::ranges::push_heap(heap, is_later);
  }
}

std::vector<host_record> host_table::list(const list_host_records& page) const {
  std::vector<host_record> out;
  visit(page.after, [&](const host_record& record) {
    if (out.size() == page.hosts_max)
      return false;
    out.push_back(record);
    return true;
  });
  return out;
}

std::optional<host_standing> host_table::standing(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  if (found == s.hosts.end())
    return std::nullopt;
  const auto& r = found->second.record;
  return host_standing{r.ak_name,      r.reset_count,   r.first_seen_in_boot,
                       r.failed_since, r.restart_count, found->second.left_initramfs,
                       r.rollbacks};
}

std::optional<host_table::verdict_subject>
host_table::last_verdict_on(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  if (found == s.hosts.end())
    return std::nullopt;
  const auto& r = found->second.record;
  return verdict_subject{r.last.at, r.last.tpm.empty() && r.earlier_acceptance
                                        ? r.earlier_acceptance->tpm
                                        : r.last.tpm};
}

std::optional<ima_state> host_table::ima_of(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  if (found == s.hosts.end() || !found->second.ima)
    return std::nullopt;
  return *found->second.ima;
}

std::size_t host_table::size() const {
  return size_.load(std::memory_order_relaxed);
}

std::int64_t host_table::last_attested() const {
  return last_attested_.load(std::memory_order_relaxed);
}

std::map<std::string, std::int64_t> host_table::images_last_attested() const {
  const std::lock_guard guard(images_mutex_);
  return images_;
}

void host_table::saw_image(const std::string& image, std::int64_t at) {
  const std::lock_guard guard(images_mutex_);
  auto& latest = images_[image];
  latest = std::max(latest, at);
}

host_table::entry* host_table::make(stripe& s, const host_id& host) {
  if (const auto found = s.hosts.find(host); found != s.hosts.end())
    return &found->second;
  if (size_.fetch_add(1, std::memory_order_relaxed) >= known_hosts_max) {
    size_.fetch_sub(1, std::memory_order_relaxed);
    return nullptr;
  }
  auto& e = s.hosts[host];
  e.record.host = host;
  return &e;
}

void host_table::return_to(entry& e, const earliest_state& approved, std::int64_t now) {
  auto& r = e.record;
  r.rollbacks = approved.rollbacks;
  r.ak_name = approved.ak_name;
  r.reset_count = approved.reset_count;
  r.restart_count = approved.restart_count;
  r.clock = static_cast<std::uint64_t>(approved.clock);
  r.first_seen_in_boot = now;
  r.has_missed_boot = true;
  e.ima.reset();
  e.left_initramfs = false;
  e.older = older_state::none;
  e.refused_state.reset();
}

std::optional<earliest_state> host_table::refused_state_of(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  if (found == s.hosts.end() || !found->second.refused_state)
    return std::nullopt;
  return *found->second.refused_state;
}

bool host_table::has_seen_later(std::string_view host, const tpm::clock_info& clock) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return found != s.hosts.end() && !found->second.record.ak_name.empty() &&
         is_earlier(clock, clock_of(found->second.record));
}

result<std::uint64_t> host_table::see_clock(const host_id& host, byte_view ak_name,
                                            const tpm::clock_info& clock, const clock_rules& rules,
                                            std::int64_t now) {
  if (rules.require_safe && !clock.safe)
    return check_error("clock", "/quote",
                       "the TPM's clock is not safe: it was not shut down in order, and says so "
                       "until it has run for up to 70 minutes");
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  auto* const e = make(s, host);
  if (e == nullptr) {
    auto full = make_error(errc::overloaded, "too many hosts are known to this node");
    full.retry_after_s = 60;
    return full;
  }
  auto& r = e->record;
  const auto* const earliest =
      rules.earliest != nullptr && std::ranges::equal(rules.earliest->ak_name, ak_name)
          ? rules.earliest
          : nullptr;
  if (earliest != nullptr && earliest->rollbacks > r.rollbacks)
    return_to(*e, *earliest, now);
  const bool same_key = std::ranges::equal(r.ak_name, ak_name);
  auto follows =
      same_key ? check_clock_follows(host, clock_of(r), clock, rules, e->older) : result<void>();
  if (earliest != nullptr && (follows || follows.failure().retryable))
    if (auto shared = check_clock_follows(host, clock_of(*earliest), clock, rules, e->older);
        !shared)
      follows = std::move(shared);
  if (!follows) {
    if (!follows.failure().retryable) {
      e->older = std::max(e->older, older_state::refused);
      e->refused_state =
          std::make_unique<earliest_state>(state_at(clock, to_bytes(ak_name), r.rollbacks + 1));
    }
    return follows.failure();
  }
  if (!same_key)
    r.ak_name = to_bytes(ak_name);
  const bool rebooted = !same_key || r.reset_count != clock.reset_count;
  if (rebooted)
    e->older = older_state::none;
  else if (e->older == older_state::refused)
    e->older = older_state::refused_while_newer_runs;
  if (rebooted)
    r.first_seen_in_boot = now;
  r.has_missed_boot |= !same_key || count_growth(r.reset_count, clock.reset_count) > 1;
  // A sleep may have cost the TPM its PCRs (CVE-2018-6622): IMA is judged from its start again.
  if (rebooted || r.restart_count != clock.restart_count) {
    e->ima.reset();
    e->left_initramfs = false;
  }
  r.clock = clock.clock;
  r.reset_count = clock.reset_count;
  r.restart_count = clock.restart_count;
  return ++s.quotes;
}

void host_table::note_boot(entry& e, const host_verdict& verdict) {
  const auto id_of_boot = [](const host_verdict& v) {
    return v.boot ? std::string_view(v.boot->id) : std::string_view();
  };
  auto& r = e.record;
  const auto* const last = last_acceptance(r);
  const bool is_new = verdict.accepted &&
                      (last == nullptr || r.has_missed_boot ||
                       id_of_boot(*last) != id_of_boot(verdict) || last->image != verdict.image);
  if (!e.left_boots && (is_new || id_of_boot(r.last) != id_of_boot(verdict)))
    e.left_boots = std::make_unique<numbered_boots>();
  if (!is_new)
    return;
  if (last != nullptr && last->boot) {
    e.left_boots->emplace(r.boots_left, *last_accepted_boot(r));
    e.left_boots->erase(r.boots_left - std::int64_t{past_boots_max});
    ++r.boots_left;
  }
  r.boot_accepted_since = verdict.at;
  r.has_missed_boot = false;
}

std::unique_ptr<numbered_boots> host_table::take_left_boots(std::string_view host) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return found == s.hosts.end() ? nullptr : std::move(found->second.left_boots);
}

void host_table::settle(const host_id& host, host_verdict verdict, std::uint64_t quote) {
  shorten(verdict);
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  auto* const e = make(s, host);
  if (e == nullptr)
    return; // see_clock refused the host
  auto& r = e->record;
  if (verdict.accepted) {
    saw_image(verdict.image, verdict.at);
    r.last_attested = verdict.at;
    last_attested_.store(std::max(last_attested(), verdict.at), std::memory_order_relaxed);
  }
  // A quote that is refused for its clock has no number, but is later than any that waits for a
  // binding.
  if (quote == 0 && verdict.check == checks::clock && !verdict.retryable)
    quote = ++s.quotes;
  if (quote != 0 && quote < e->settled)
    return;
  e->settled = std::max(e->settled, quote);
  e->left_initramfs |= verdict.accepted && !verdict.in_initramfs;
  if (verdict.accepted)
    r.failed_since = 0;
  else if (verdict.authentic && !verdict.retryable)
    r.failed_since = verdict.at;
  if (verdict.accepted)
    r.is_software_current = verdict.software != nullptr;
  if (verdict.software) {
    r.software =
        next_record(std::move(r.software), std::move(verdict.software), protocol::boot_order_of(r));
    r.software_at = verdict.at;
  }
  note_boot(*e, verdict);
  if (verdict.accepted)
    r.earlier_acceptance.reset();
  else if (r.last.accepted)
    r.earlier_acceptance = std::make_shared<const host_verdict>(std::move(r.last));
  r.last = std::move(verdict);
}

bool host_table::spend_announcement(const host_id& host, std::int64_t now) {
  constexpr std::int64_t cost_s = 60;
  constexpr std::int64_t credit_s = 30 * cost_s;
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  auto* const e = make(s, host);
  if (e == nullptr)
    return false;
  auto& paid_at = e->announcements_paid_at;
  paid_at = std::clamp(paid_at, now, now + credit_s);
  if (paid_at + cost_s > now + credit_s)
    return false;
  paid_at += cost_s;
  return true;
}

void host_table::remember_ima(const host_id& host, ima_state state) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  if (auto* const e = make(s, host); e != nullptr)
    e->ima = std::make_unique<ima_state>(std::move(state));
}

void host_table::inherit_software(const host_id& host, const host_record& former) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  auto* const e = make(s, host);
  if (e == nullptr)
    return;
  auto& r = e->record;
  r.software = r.software ? next_record(former.software, r.software->state, r.software->boot)
                          : former.software;
  r.software_at = std::max(r.software_at, former.software_at);
}

std::shared_ptr<const tpm_finding> host_table::finding_of(std::string_view host) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return found == s.hosts.end() ? nullptr : found->second.finding;
}

void host_table::remember_finding(const host_id& host, std::shared_ptr<const tpm_finding> finding) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  if (const auto found = s.hosts.find(host); found != s.hosts.end())
    found->second.finding = std::move(finding);
}

void host_table::set_evidence(host_record& record, bytes sha256) {
  if (record.evidence_sha256.empty() && !sha256.empty())
    ++with_evidence_;
  else if (!record.evidence_sha256.empty() && sha256.empty())
    --with_evidence_;
  record.evidence_sha256 = std::move(sha256);
}

bool host_table::boots_without_room(std::string_view host, std::uint32_t reset_count,
                                    std::size_t hosts_max) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return with_evidence_ >= hosts_max && found != s.hosts.end() &&
         found->second.record.evidence_sha256.empty() &&
         found->second.record.reset_count != reset_count;
}

bool host_table::keeps_evidence(std::string_view host, byte_view sha256) const {
  const auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  return found != s.hosts.end() && std::ranges::equal(found->second.record.evidence_sha256, sha256);
}

bool host_table::is_new_evidence(const host_id& host, byte_view sha256) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  auto* const e = make(s, host);
  if (e == nullptr)
    return false;
  if (std::ranges::equal(e->record.evidence_sha256, sha256))
    return false;
  set_evidence(e->record, to_bytes(sha256));
  return true;
}

void host_table::drop_evidence(std::string_view host) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  if (const auto found = s.hosts.find(host); found != s.hosts.end())
    set_evidence(found->second.record, {});
}

void host_table::restore(host_record record) {
  auto& s = of(record.host);
  const std::lock_guard guard(s.mutex);
  if (auto* const e = make(s, record.host); e != nullptr) {
    last_attested_.store(std::max(last_attested(), record.last_attested),
                         std::memory_order_relaxed);
    if (record.last.accepted)
      saw_image(record.last.image, record.last.at);
    set_evidence(e->record, record.evidence_sha256);
    e->record = std::move(record);
  }
}

void host_table::forget(std::string_view host) {
  auto& s = of(host);
  const std::lock_guard guard(s.mutex);
  const auto found = s.hosts.find(host);
  if (found == s.hosts.end())
    return;
  set_evidence(found->second.record, {});
  s.hosts.erase(found);
  ++s.erasures;
  size_.fetch_sub(1, std::memory_order_relaxed);
}

} // namespace custos::attestation
