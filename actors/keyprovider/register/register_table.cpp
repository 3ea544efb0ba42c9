#include "actors/keyprovider/register/register_table.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/kept_days.hpp"
#include "adapters/text/printable.hpp"
#include "messages/config_commands.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"
#include "messages/protocol/keyprovider/register/embedded_keys.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

constexpr std::size_t register_batch_weight_max = 1000;
/// An inherited label has this time, so that any label from the host itself is later.
constexpr std::int64_t inherited_label_ms = 1;

/// The context of a root volume, a virtual machine or an embedded key is bound to that key, so it
/// overrides the label.
key_label label_of_note(const register_note& note) {
  auto label = decode_key_label(note.label);
  const auto context = as_text(note.context);
  const bool is_root = is_root_volume(note.context);
  auto kind = embedded_kind(context);
  if (is_root || context.starts_with(machine_context_prefix))
    kind = is_root ? "root" : "vm";
  if (!kind.empty()) {
    label.file.clear(); // These ciphertexts are in a header or a definition, so it was temporary.
    label.kind = kind;
    label.name = text::printable(context.substr(context.find(':') + 1), key_label_text_bytes_max);
  }
  return label;
}

register_entry entry_of_note(const register_note& note, const ciphertext_identity& identity,
                             std::int64_t at_ms) {
  auto label = label_of_note(note);
  register_entry out;
  out.host = note.host;
  out.id = note.id;
  out.provider = identity.provider;
  out.made_ms = note.what == key_sighting::made ? at_ms : 0;
  out.opened_ms = note.what == key_sighting::opened ? at_ms : 0;
  out.seen_ms = at_ms;
  out.used_ms = label.kept || note.what == key_sighting::rewrapped ? 1 : at_ms;
  if (label.is_given_up && note.what == key_sighting::verified)
    out.given_up_ms = std::exchange(out.used_ms, 1);
  out.primary_key = identity.primary_key_id;
  if (const auto owner = owner_of(identity))
    out.owner_id = to_string(*owner);
  if (!label.kind.empty()) {
    out.named_ms = at_ms;
    out.kind = std::move(label.kind);
    out.name = std::move(label.name);
  }
  if (const auto given = out.kind == "vm" ? decode_key_label(note.label) : key_label();
      given.kind == "disk")
    out.device = given.name;
  out.filed_ms = label.file.empty() ? 0 : at_ms;
  out.file = std::move(label.file);
  // An outdated ciphertext is ranked in seconds, so it never displaces one that was up to date.
  out.copy_rank = note.is_up_to_date ? at_ms : at_ms / 1000;
  out.ciphertext = crypto::base64url(note.ciphertext);
  out.context = crypto::base64url(note.context);
  out.ciphertext_primary_key = identity.primary_key_id;
  return out;
}

refused_key refusal_of_note(const register_note& note, const ciphertext_identity& identity) {
  return {note.host,
          identity.provider,
          crypto::base64url(note.context),
          label_of_note(note).file,
          text::printable(identity.primary_key_id, key_label_text_bytes_max),
          note.lacks_primary_key,
          text::printable(note.refusal, key_label_text_bytes_max),
          note.at_ms};
}

bool differs_only_in_times(const register_entry& a, const register_entry& b) {
  const auto content = [](const register_entry& e) {
    return std::tie(e.made_ms, e.primary_key, e.owner_id, e.kind, e.name, e.device, e.file,
                    e.named_files, e.ciphertext, e.root_phase);
  };
  return a.is_given_up() == b.is_given_up() && content(a) == content(b) &&
         (a.opened_ms == 0) == (b.opened_ms == 0);
}

/// An agent reports the files below /etc/custos. A copy there must not hide a file elsewhere, which
/// may not be rewrapped.
bool is_report_of_copy(const register_note& note, const register_entry& seen,
                       const register_entry& known) {
  constexpr std::string_view reported = "/etc/custos/";
  return note.what == key_sighting::verified && seen.file.starts_with(reported) &&
         !known.file.empty() && !known.file.starts_with(reported);
}

bool is_embedded(const register_entry& entry) {
  if (entry.kind.empty())
    return false;
  const auto context = crypto::from_base64url(entry.context);
  return context && !embedded_kind(as_text(*context)).empty();
}

bool is_unproven_root(const register_entry& entry) {
  return entry.root_phase == root_phases::unproven && has_root_context(entry);
}

void copy_earlier_label(register_entry& entry, const register_entry& earlier) {
  entry.named_ms = inherited_label_ms;
  entry.kind = earlier.kind;
  entry.name = earlier.name;
}

/// Returns true if a merge with an empty entry would change nothing.
bool is_normal(const register_entry& e) {
  return !e.is_forgotten() && e.named_files.size() <= 1 &&
         std::min({e.opened_ms, e.seen_ms, e.forgotten_ms, e.given_up_ms, e.used_ms, e.named_ms,
                   e.filed_ms, e.copy_rank}) >= 0;
}

key_history history_in(const register_entry& entry) {
  return {entry.made_ms, entry.host, entry.opened_ms, entry.host};
}

} // namespace

std::size_t weight_of(const register_entry& entry) {
  auto size = entry.primary_key.size() + entry.name.size() + entry.device.size() +
              entry.file.size() + entry.ciphertext.size() + entry.context.size() +
              entry.ciphertext_primary_key.size();
  for (const auto& file : entry.named_files)
    size += file.size();
  return 1 + size / 1024;
}

bool has_root_context(const register_entry& entry) {
  if (entry.kind != "root")
    return false;
  const auto context = crypto::from_base64url(entry.context);
  return context && is_root_volume(*context);
}

void register_table::add(const register_note& note) {
  if (note.what == key_sighting::refused) {
    if (const auto parsed = parse_ciphertext(note.ciphertext))
      refusals_.add(refusal_of_note(note, parsed->identity));
    return;
  }
  auto position = note.host + "/" + note.id;
  auto found = rows_.find(position);
  if ((found == rows_.end() || found->second.entry.is_forgotten()) &&
      (weight_ >= limits_.entries_max || full_hosts_.contains(note.host)))
    return;
  const auto parsed = parse_ciphertext(note.ciphertext);
  if (!parsed || is_void_giving_up(note, found == rows_.end() ? nullptr : &found->second))
    return;
  if (found == rows_.end())
    found = rows_.emplace(std::move(position), row()).first;
  auto& place = found->second;
  // This sighting is later than all that the entry has, whatever other nodes' clocks have said.
  const auto at_ms = std::max({note.at_ms, place.entry.seen_ms + 1, place.entry.forgotten_ms + 1,
                               place.entry.given_up_ms + 1});
  auto entry = entry_of_note(note, parsed->identity, at_ms);
  if (entry.device.empty())
    entry.device = place.entry.device;
  if (is_named_key(entry.file))
    entry.named_files = {entry.file};
  if (is_report_of_copy(note, entry, place.entry))
    entry.used_ms = entry.filed_ms = 0;
  // Only a header's own ciphertext is verified without being opened, so a binding that is still
  // being made gives up nothing.
  if (note.what == key_sighting::verified && entry.used_ms == at_ms && is_volume(note.context))
    give_up_replaced_keys(entry);
  if (is_root_volume(note.context)) {
    const bool is_exempt = roots_->contains(entry.provider, entry.host);
    const bool proves = note.what == key_sighting::opened && note.in_initramfs;
    // A key that replaces an unproven one is opened by the same initramfs.
    entry.root_phase = proves      ? root_phases::proven
                       : is_exempt ? root_phases::unproven
                                   : root_phases::required;
    if (proves && is_exempt)
      mark_roots_proven(entry);
  }
  merge(entry, place.entry);
  if (place.change == 0)
    inherit_disk_label(place, entry, true);
  if (at_ms - place.changed_ms >= repeated_sighting_ms ||
      !differs_only_in_times(entry, place.entry))
    return replace(place, std::move(entry), true);
  merge(keys_[entry.id].history, history_in(entry));
  place.entry = std::move(entry);
}

bool register_table::is_void_giving_up(const register_note& note, const row* known) const {
  if (note.what != key_sighting::verified || !decode_key_label(note.label).is_given_up)
    return false;
  if (known != nullptr && (known->entry.is_forgotten() || known->entry.is_given_up()))
    return true;
  if (!as_text(note.context).starts_with(machine_context_prefix))
    return false;
  const auto key = keys_.find(note.id);
  for (const auto* other = key == keys_.end() ? nullptr : key->second.first; other != nullptr;
       other = other->next_of_key)
    if (other != known && !other->entry.is_forgotten() && !other->entry.is_given_up())
      return false;
  return true;
}

void register_table::give_up_replaced_keys(const register_entry& current) {
  for (auto next = rows_.lower_bound(current.host + "/");
       next != rows_.end() && next->first.starts_with(current.host + "/"); ++next)
    if (const auto& other = next->second.entry;
        other.id != current.id && other.context == current.context && !other.is_given_up() &&
        other.used_ms < current.used_ms) {
      auto replaced = other;
      replaced.given_up_ms = current.used_ms;
      replace(next->second, std::move(replaced), true);
    }
}

void register_table::mark_roots_proven(const register_entry& opened) {
  const auto prefix = opened.host + "/";
  for (auto next = rows_.lower_bound(prefix);
       next != rows_.end() && next->first.starts_with(prefix); ++next)
    if (const auto& other = next->second.entry;
        other.provider == opened.provider && is_unproven_root(other)) {
      auto proven = other;
      proven.root_phase = root_phases::proven;
      replace(next->second, std::move(proven), true);
    }
}

void register_table::inherit_disk_label(row& place, register_entry& entry, bool is_local) {
  if (!entry.kind.empty() || entry.made_ms != 0 || entry.is_forgotten())
    return;
  const auto history = history_of(entry.id);
  // Of an entry from elsewhere, only the host that made the key is certain to have had it earlier.
  for (const auto& host : {is_local ? history.opened_by : history.made_by, history.made_by}) {
    const auto earlier = rows_.find(host + "/" + entry.id);
    if (earlier != rows_.end() && earlier->second.entry.kind == "disk")
      copy_earlier_label(entry, earlier->second.entry);
  }
  if (entry.kind.empty())
    unlabelled_by_id_.emplace(entry.id, &place);
}

void register_table::apply_late_disk_label(const register_entry& earlier) {
  auto [next, end] = unlabelled_by_id_.equal_range(earlier.id);
  while (next != end) {
    auto* const place = next->second;
    next = unlabelled_by_id_.erase(next);
    if (place->entry.kind.empty() && !place->entry.is_forgotten()) {
      auto entry = place->entry;
      copy_earlier_label(entry, earlier);
      replace(*place, std::move(entry), true);
    }
  }
}

bool register_table::receive(register_entry entry) {
  if (!is_key_id(entry.id) || !is_host_name(entry.host))
    return false;
  auto position = entry.position();
  if (weight_ >= limits_.entries_max && !rows_.contains(position))
    return false;
  auto& place = rows_[std::move(position)];
  const bool is_new = place.change == 0;
  const auto before = last_change_;
  bool is_as_received = is_new && is_normal(entry);
  if (!is_as_received)
    merge(entry, place.entry);
  if (entry == place.entry)
    return false;
  if (is_new) {
    const bool had_label = !entry.kind.empty();
    inherit_disk_label(place, entry, false);
    is_as_received = is_as_received && had_label == !entry.kind.empty();
  }
  const bool forgets = !is_new && !place.entry.is_forgotten() && entry.is_forgotten();
  replace(place, std::move(entry), false);
  if (forgets)
    recompute_history(keys_[place.entry.id]);
  if (place.entry.kind == "disk" && place.entry.made_ms != 0)
    apply_late_disk_label(place.entry);
  return is_as_received && last_change_ == before + 1;
}

std::size_t register_table::forget(std::string_view id, std::string_view host,
                                   std::int64_t now_ms) {
  const auto key = keys_.find(std::string(id));
  if (key == keys_.end())
    return 0;
  std::size_t forgotten = 0;
  for (auto* next = key->second.first; next != nullptr; next = next->next_of_key) {
    auto& place = *next;
    if (place.entry.is_forgotten())
      continue;
    if (!host.empty() && place.entry.host != host)
      continue;
    auto marker = place.entry;
    marker.forgotten_ms = std::max(now_ms, marker.seen_ms);
    merge(marker, place.entry);
    replace(place, std::move(marker), true);
    ++forgotten;
  }
  if (forgotten != 0)
    recompute_history(key->second);
  return forgotten;
}

std::size_t register_table::move(const register_move& wanted, std::int64_t now_ms) {
  const auto prefix = wanted.from + "/";
  std::size_t moved = 0;
  for (auto next = rows_.lower_bound(prefix);
       next != rows_.end() && next->first.starts_with(prefix); ++next) {
    auto entry = next->second.entry;
    const auto owner = parse_host_owner(entry.owner_id);
    if (entry.is_forgotten() ||
        (!wanted.except_tpm.empty() && (!owner || to_hex(owner->id) == wanted.except_tpm)))
      continue;
    auto marker = entry;
    marker.forgotten_ms = std::max(now_ms, marker.seen_ms);
    merge(marker, entry);
    // The new entry comes first, so that an interrupted write cannot lose a ciphertext.
    entry.host = wanted.to;
    auto& target = rows_[entry.position()];
    entry.seen_ms = std::max(entry.seen_ms, target.entry.forgotten_ms + 1);
    merge(entry, target.entry);
    auto& history = keys_[entry.id].history;
    for (auto* const host : {&history.made_by, &history.opened_by})
      if (*host == wanted.from)
        *host = wanted.to;
    replace(target, std::move(entry), true);
    replace(next->second, std::move(marker), true);
    ++moved;
  }
  return moved;
}

void register_table::replace(row& place, register_entry&& entry, bool is_local) {
  auto& key = keys_[entry.id];
  // The new entry is counted first, because a key request may read the list in between.
  if (is_unproven_root(entry))
    roots_->count(entry.provider, entry.host, true);
  if (is_unproven_root(place.entry))
    roots_->count(place.entry.provider, place.entry.host, false);
  if (place.change != 0) {
    count(place.entry, false);
    by_change_.erase(place.change);
  } else {
    place.next_of_key = std::exchange(key.first, &place);
  }
  place.entry = std::move(entry);
  place.change = ++last_change_;
  place.changed_ms = place.entry.seen_ms;
  place.has_local_change = place.has_local_change || is_local;
  by_change_.emplace_hint(by_change_.end(), place.change, &place);
  count(place.entry, true);
  merge(key.history, history_in(place.entry));
}

void register_table::recompute_history(known_key& key) {
  key.history = {};
  for (const auto* place = key.first; place != nullptr; place = place->next_of_key)
    if (!place->entry.is_forgotten())
      merge(key.history, history_in(place->entry));
}

void register_table::count(const register_entry& entry, bool adds) {
  const auto weight = weight_of(entry);
  weight_ = adds ? weight_ + weight : weight_ - weight;
  if (entry.is_forgotten())
    return;
  auto& host_weight = host_weights_[entry.host];
  host_weight = adds ? host_weight + weight : host_weight - weight;
  if (host_weight >= limits_.entries_per_host_max)
    full_hosts_.insert(entry.host);
  else
    full_hosts_.erase(entry.host);
  if (entry.is_given_up())
    return;
  auto& counts = counts_[entry.provider];
  if (is_embedded(entry))
    counts.embedded += adds ? 1 : -1;
  auto& keys = counts.by_primary_key;
  auto& entries = keys[entry.primary_key];
  entries += adds ? 1 : -1;
  if (entries == 0)
    keys.erase(entry.primary_key);
}

register_table::changes register_table::changes_after(std::uint64_t after, bool only_local) const {
  changes out{{}, {}, after};
  std::size_t weight = 0;
  for (auto next = by_change_.upper_bound(after);
       next != by_change_.end() && weight < register_batch_weight_max; ++next) {
    out.last = next->first;
    if (only_local && !next->second->has_local_change)
      continue;
    out.entries.push_back(&next->second->entry);
    out.numbers.push_back(next->first);
    weight += weight_of(next->second->entry);
  }
  return out;
}

key_history register_table::history_of(const std::string& id) const {
  const auto found = keys_.find(id);
  return found == keys_.end() ? key_history() : found->second.history;
}

std::vector<std::string> register_table::warnings() const {
  std::vector<std::string> out;
  if (weight_ >= limits_.entries_max)
    out.push_back("the register has reached its limit of " + std::to_string(limits_.entries_max) +
                  " entries, and records no new keys");
  if (!full_hosts_.empty())
    out.push_back("new keys of " + *full_hosts_.begin() +
                  (full_hosts_.size() == 1 ? "" : " and other hosts") +
                  " are not recorded, because a host can have at most " +
                  std::to_string(limits_.entries_per_host_max) +
                  " entries: remove unused ones with `custos key forget`");
  return out;
}

} // namespace custos::keyprovider
