#include "messages/protocol/attestation/secure_boot_change.hpp"

#include "messages/protocol/attestation/change_facts.hpp"

#include <algorithm>
#include <array>
#include <map>
#include <set>

namespace custos::attestation {

namespace {

constexpr std::size_t named_certificates_max = 3;
constexpr std::array<std::string_view, 4> databases{"PK", "KEK", "db", "dbx"};

changed_part secure_boot_change(std::string_view how, std::string_view name, bool is_unusual) {
  auto out = routine_change(boot_part::secure_boot);
  out.how = how;
  out.name = name;
  out.unusual = is_unusual;
  return out;
}

struct counted_entries {
  std::vector<std::string> names; ///< The first few certificates.
  std::uint32_t more = 0;         ///< The number of further certificates.
  std::uint32_t hashes = 0;
};

/// Returns the entries of `all` that `other` lacks.
counted_entries entries_only_in(const std::vector<database_entry>& all,
                                const std::vector<database_entry>& other) {
  std::set<std::string_view> known;
  for (const auto& entry : other)
    known.insert(entry.digest);
  counted_entries out;
  for (const auto& entry : all) {
    if (known.contains(entry.digest))
      continue;
    if (entry.hashes != 0)
      out.hashes += entry.hashes;
    else if (out.names.size() < named_certificates_max)
      out.names.push_back(entry.name);
    else
      ++out.more;
  }
  return out;
}

/// A database stands out if it lets more programs start: with a new signer, or fewer revocations.
changed_part listed_change(const fact_item& before, const fact_item& after) {
  auto added = entries_only_in(after.entries, before.entries);
  auto removed = entries_only_in(before.entries, after.entries);
  const auto& widening = after.name == "dbx" ? removed : added;
  auto out = secure_boot_change(changed_how::entries, after.name,
                                !widening.names.empty() || widening.hashes != 0);
  out.added = std::move(added.names);
  out.more = added.more;
  out.added_hashes = added.hashes;
  out.removed = std::move(removed.names);
  out.more_removed = removed.more;
  out.removed_hashes = removed.hashes;
  return out;
}

/// An image has only the number of entries. The change then names the certificates that the
/// database has now, unless they would hide more important changes.
changed_part counted_change(const fact_item& before, const fact_item& after, bool names_signers) {
  auto out = secure_boot_change(changed_how::entry_count, after.name,
                                after.name != "dbx" || after.count <= before.count);
  if (before.count != 0 && after.count != 0 && before.count != after.count) {
    out.before = std::to_string(before.count);
    out.after = std::to_string(after.count);
  }
  if (names_signers) { // The newest certificates are usually the last.
    auto current = entries_only_in({after.entries.rbegin(), after.entries.rend()}, {});
    out.kept = std::move(current.names);
    out.more = current.more;
  }
  return out;
}

std::map<std::string_view, const fact_item*> by_variable(const item_list& items) {
  std::map<std::string_view, const fact_item*> out;
  for (const auto* const item : items)
    if (!item->name.empty())
      out.emplace(item->name, item);
  return out;
}

/// Firmware and shim log whatever vouched for a program, and shim logs its settings the same way.
changed_part authority_change(const fact_item& item) {
  constexpr std::array<std::string_view, 5> signer_lists{"db", "Shim", "vendor_db", "MokList",
                                                         "MokListRT"};
  if (item.is_listed || std::ranges::count(signer_lists, item.name) != 0)
    return secure_boot_change(changed_how::signer, item.is_listed ? item.label : "", true);
  auto out = item.name.starts_with("MokList") ? unusual_change(boot_part::mok_list)
                                              : routine_change(boot_part::others);
  out.how = changed_how::setting;
  out.name = item.name;
  return out;
}

} // namespace

std::vector<changed_part> variable_changes(const item_list& gone, const item_list& come) {
  const auto before = by_variable(gone);
  const auto after = by_variable(come);
  std::vector<changed_part> out;
  if (const auto state = after.find("SecureBoot"); state != after.end())
    out.emplace_back(secure_boot_change(changed_how::state, "", true)).after = state->second->label;
  for (const auto name : databases) {
    const auto old = before.find(name);
    const auto now = after.find(name);
    if (old == before.end() && now == after.end())
      continue;
    if (old == before.end() || now == after.end())
      out.push_back(secure_boot_change(
          now == after.end() ? changed_how::missing : changed_how::added, name, true));
    else if (old->second->is_listed && now->second->is_listed)
      out.push_back(listed_change(*old->second, *now->second));
    else
      out.push_back(
          counted_change(*old->second, *now->second, name != "dbx" && !after.contains("PK")));
  }
  for (const auto& [name, item] : after)
    if (name != "SecureBoot" && std::ranges::count(databases, name) == 0)
      out.push_back(secure_boot_change(changed_how::variable, name, true));
  return out;
}

std::vector<changed_part> authority_changes(const item_list& come) {
  std::vector<changed_part> out;
  for (const auto* const item : come)
    if (!item->name.empty())
      out.push_back(authority_change(*item));
  std::ranges::sort(out);
  out.erase(std::unique(out.begin(), out.end()), out.end());
  return out;
}

} // namespace custos::attestation
