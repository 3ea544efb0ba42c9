#include "actors/keyprovider/register/register_listing.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/register/entry_access.hpp"
#include "messages/key_owner.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <algorithm>

namespace custos::keyprovider {

namespace {

constexpr std::size_t register_page_weight_max = 2000;
/// Hosts choose the kinds, so further ones are counted as "other".
constexpr std::size_t counted_kinds_max = 64;
/// Key servers may number their keys, so a shorter text must be the whole id: 1 is not 10.
constexpr std::size_t primary_key_prefix_bytes_min = 8;

/// Accepts a whole id, or its beginning with or without the dots that `custos key list` adds.
bool names_primary_key(std::string_view wanted, std::string_view id) {
  constexpr std::string_view dots = "...";
  if (wanted == id)
    return true;
  if (wanted.ends_with(dots))
    return id.starts_with(wanted.substr(0, wanted.size() - dots.size()));
  return wanted.size() >= primary_key_prefix_bytes_min && id.starts_with(wanted);
}

bool is_among_kinds(std::string_view kinds, std::string_view kind) {
  for (auto comma = kinds.find(','); comma != std::string_view::npos; comma = kinds.find(',')) {
    if (kinds.substr(0, comma) == kind)
      return true;
    kinds.remove_prefix(comma + 1);
  }
  return kinds == kind;
}

bool matches_query(const register_entry& e, const register_query& q) {
  const auto has_part = [&q](const std::string& value) {
    return value.find(q.search) != std::string::npos;
  };
  return !e.is_forgotten() && (q.provider.empty() || q.provider == e.provider) &&
         (q.primary_key.empty() || names_primary_key(q.primary_key, e.primary_key)) &&
         e.id.starts_with(q.id) && (q.kind.empty() || is_among_kinds(q.kind, e.shown_kind())) &&
         (has_part(e.id) || has_part(e.host) || has_part(e.name) || has_part(e.file) ||
          std::ranges::any_of(e.named_files, has_part));
}

/// Finds the names of owners. If a host's keys were moved, that is the host which has them now. It
/// goes through all hosts and groups at most once.
class owner_directory {
public:
  explicit owner_directory(const config_snapshot& config) : config_(config) {}

  std::string name_of(const register_entry& entry) {
    if (entry.owner_id.empty())
      return "none";
    if (entry.owner_id == "shared")
      return entry.owner_id;
    const auto tpm = parse_host_owner(entry.owner_id);
    const bool is_with_maker = tpm && !was_moved(*tpm);
    if (const auto own = config_.hosts.find(entry.host);
        is_with_maker && own != config_.hosts.end() &&
        tpm_id(own->second.ek_spki_sha256) == tpm->id)
      return entry.host;
    if (names_.empty())
      collect();
    if (const auto found = names_.find(is_with_maker ? to_hex(tpm->id) : entry.owner_id);
        found != names_.end())
      return found->second;
    const auto receiver = receivers_.find(entry.owner_id);
    return receiver == receivers_.end() ? entry.owner_id : receiver->second.second;
  }

private:
  /// Whether the host has only a copy of the keys, and its name. The lowest one is shown.
  using ranked_receiver = std::pair<bool, std::string>;

  [[nodiscard]] bool was_moved(const key_owner& owner) const {
    if (config_.key_holders.empty())
      return false;
    const auto holder = config_.key_holders.find(to_hex(owner.id));
    return holder != config_.key_holders.end() &&
           owner.generation < holder->second.first_generation;
  }

  void collect_received(const std::string& host, const std::string& tpm) {
    const auto holder = config_.key_holders.find(tpm);
    if (holder == config_.key_holders.end())
      return;
    for (const auto& received : holder->second.received) {
      const ranked_receiver ranked(received.find(" moved-from ") == std::string::npos, host);
      const auto place =
          receivers_.try_emplace(received.substr(0, received.find(' ')), ranked).first;
      if (ranked < place->second)
        place->second = ranked;
    }
  }

  void collect() {
    for (const auto& [name, binding] : config_.hosts) {
      const auto tpm = to_hex(tpm_id(binding.ek_spki_sha256));
      names_.emplace(tpm, name);
      collect_received(name, tpm);
    }
    for (const auto& [name, group] : config_.host_groups)
      names_.emplace(to_string(key_owner{owner_kind::group, group_id(name)}), "group:" + name);
  }

  const config_snapshot& config_;
  std::unordered_map<std::string, std::string> names_;
  std::unordered_map<std::string, ranked_receiver> receivers_;
};

listed_entry describe_entry(const register_entry& entry, const config_snapshot& config,
                            bool with_ciphertext) {
  listed_entry out;
  out.entry = entry;
  if (!with_ciphertext) {
    out.entry.ciphertext.clear();
    out.entry.context.clear();
    out.entry.ciphertext_primary_key.clear();
  }
  const auto provider = config.key_providers.find(entry.provider);
  out.current = provider != config.key_providers.end() &&
                provider->second.primary_key_id == entry.primary_key;
  if (const auto found = config.key_revocations.find(entry.id);
      found != config.key_revocations.end())
    out.revoked = listed_revocation{found->second.since, found->second.by, found->second.reason};
  return out;
}

} // namespace

register_page list_register(const register_table& table, const config_snapshot& config,
                            const register_query& query) {
  register_page out;
  out.warnings = table.warnings();
  owner_directory owners(config);
  std::map<std::string_view, std::int64_t> kinds;
  std::size_t weight = 0;
  const bool has_revocations = !config.key_revocations.empty();
  const auto prefix = query.host.empty() ? std::string() : query.host + "/";
  for (auto next = table.rows().lower_bound(prefix);
       next != table.rows().end() && next->first.starts_with(prefix); ++next) {
    const auto& entry = next->second.entry;
    if (!matches_query(entry, query))
      continue;
    const bool is_revoked = has_revocations && config.key_revocations.contains(entry.id);
    if (!query.revoked.empty() && is_revoked != (query.revoked == "true"))
      continue;
    ++out.total;
    out.revoked += is_revoked ? 1 : 0;
    const auto kind = entry.shown_kind();
    ++kinds[kinds.size() < counted_kinds_max || kinds.contains(kind) ? kind : "other"];
    if (out.more || next->first <= query.after)
      continue;
    out.more = out.entries.size() == query.limit || weight >= register_page_weight_max;
    if (out.more)
      continue;
    weight += weight_of(entry);
    auto& listed = out.entries.emplace_back(describe_entry(entry, config, query.ciphertexts));
    listed.history = table.history_of(entry.id);
    listed.owner = owners.name_of(entry);
  }
  for (const auto& [kind, entries] : kinds)
    out.kinds[kind] = entries;
  return out;
}

own_keys find_own_keys(const register_table& table, const config_snapshot& config,
                       const token_facts& token, const own_key_query& query) {
  std::vector<const register_entry*> found;
  const auto prefix = token.host + "/";
  for (auto next = table.rows().lower_bound(prefix);
       next != table.rows().end() && next->first.starts_with(prefix); ++next)
    if (const auto& entry = next->second.entry;
        entry.has_file(query.file) || (!query.context.empty() && entry.context == query.context))
      found.push_back(&entry);
  const bool is_given = found.empty();
  if (is_given && is_named_key(query.file) &&
      config.key_holders.contains(to_hex(tpm_id(token.ek_spki_sha256))))
    for (const auto& [position, place] : table.rows())
      if (place.entry.has_file(query.file) && parse_host_owner(place.entry.owner_id) &&
          may_open_entry(place.entry, token, config))
        found.push_back(&place.entry);
  std::ranges::sort(found, std::greater(), [](const register_entry* entry) {
    return std::pair(!entry->is_given_up(), entry->seen_ms);
  });
  const auto needs_initramfs = [&config](const register_entry& entry) {
    const auto provider = config.key_providers.find(entry.provider);
    return has_root_context(entry) || (provider != config.key_providers.end() &&
                                       !opens_in_phase(provider->second.access, false));
  };
  own_keys out;
  if (!query.provider.empty())
    out.has_had_source =
        !is_given && std::ranges::any_of(found, [&query](const register_entry* entry) {
          return entry->provider == query.provider &&
                 (query.owner == "host" ? parse_host_owner(entry->owner_id).has_value()
                                        : entry->owner_id == query.owner);
        });
  found.resize(std::min(found.size(), own_keys_max));
  // Only `get-key NAME` needs a ciphertext. An administrator recovers any other.
  for (const auto* const entry : found)
    out.keys.push_back({entry->id, entry->provider,
                        !is_given && is_named_key(query.file) && entry->has_file(query.file)
                            ? entry->ciphertext
                            : "",
                        may_open_entry(*entry, token, config), is_given, needs_initramfs(*entry)});
  const auto group = config.host_groups.find(query.group);
  out.in_group =
      group != config.host_groups.end() && protocol::is_member(group->second, token.host);
  return out;
}

} // namespace custos::keyprovider
