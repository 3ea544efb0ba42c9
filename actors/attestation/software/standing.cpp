#include "actors/attestation/software/standing.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/natural_order.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>
#include <set>

namespace custos::attestation {

namespace {

bool has_file(const software_package& package, const code_digest& digest) {
  return digest != code_digest{} && std::ranges::binary_search(package.files, digest);
}

/// Returns the whole digests of the package's files that have this prefix.
std::span<const code_digest> files_with(digest_prefix prefix, const software_package& package) {
  const auto prefix_of = [](const code_digest& digest) { return shortened_digest(digest); };
  return {std::ranges::lower_bound(package.files, prefix, {}, prefix_of),
          std::ranges::upper_bound(package.files, prefix, {}, prefix_of)};
}

/// Adds a digest to a sorted list. Returns false if that is full.
bool note_prefix(const code_digest& digest, std::vector<digest_prefix>& to, std::size_t size_max) {
  const auto prefix = shortened_digest(digest);
  const auto at = std::ranges::lower_bound(to, prefix);
  if (at != to.end() && *at == prefix)
    return true;
  if (to.size() == size_max)
    return false;
  to.insert(at, prefix);
  return true;
}

std::string reason_for(software_doubt doubt) {
  if (doubt == software_doubt::no_policy)
    return "no-policy";
  return doubt == software_doubt::wrong_log ? "wrong-log" : "unchecked-boot";
}

} // namespace

software_judge::software_judge(const config_snapshot& config, config_origin origin)
    : config_(config), origin_(origin),
      rules_(shortened_digest(
          crypto::sha256(as_bytes(config.fingerprint + std::to_string(config.revision))))) {}

software_judge::holders software_judge::holders_of(const code_digest& digest) {
  auto out = holders::none;
  for (const auto& one : config_.software.by_file.find(shortened_digest(digest))) {
    if (!has_file(*one.package, digest))
      continue;
    const auto [known, is_new] = packages_.try_emplace(one.package);
    if (is_new)
      known->second = protocol::is_banned(*one.package, config_)            ? holders::banned
                      : protocol::has_trusted_origin(*one.package, config_) ? holders::trusted
                                                                            : holders::untrusted;
    out = std::max(out, known->second);
    if (out == holders::trusted)
      break;
  }
  return out;
}

bool software_judge::trusts_all(digest_prefix prefix) {
  const auto [known, is_new] = prefixes_.try_emplace(prefix);
  if (!is_new)
    return known->second;
  const code_digest* checked = nullptr;
  for (const auto& one : config_.software.by_file.find(prefix))
    for (const auto& digest : files_with(prefix, *one.package)) {
      if ((checked == nullptr || *checked != digest) && holders_of(digest) != holders::trusted)
        return false;
      checked = &digest;
    }
  return known->second = checked != nullptr;
}

bool software_judge::is_acceptable(const code_digest& digest, const std::string& host) {
  const auto held = holders_of(digest);
  return held == holders::trusted ||
         (held != holders::banned && protocol::is_allowed(digest, host, config_));
}

void software_judge::add(const loaded_file& file, const std::string& host, software_state& to) {
  const auto held = holders_of(file.digest);
  if (held == holders::trusted) {
    to.omits_files |= !note_prefix(file.digest, to.packaged, packaged_files_max);
    return;
  }
  if (held != holders::none)
    to.omits_files |= !note_prefix(file.digest, to.distrusted, distrusted_files_max);
  if (is_acceptable(file.digest, host)) {
    if (std::ranges::count(to.allowed, file.digest) != 0)
      return;
    if (to.allowed.size() < used_allowances_max)
      to.allowed.push_back(file.digest);
    else
      to.omits_files = true;
    return;
  }
  const auto is_same = [&file](const loaded_file& other) {
    return other.digest == file.digest && other.path == file.path;
  };
  if (std::ranges::any_of(to.foreign, is_same))
    return;
  if (to.foreign.size() < foreign_files_max)
    to.foreign.push_back(file);
  else
    ++to.more_foreign;
}

bool software_judge::has_same_rules(const software_state& state) const {
  return state.rules == rules_ && state.catalogue_size == config_.software_packages.size();
}

std::vector<loaded_file> software_judge::doubtful_files(const software_state& state,
                                                        const std::string& host) {
  std::vector<loaded_file> out;
  for (const auto& digest : state.allowed)
    if (!is_acceptable(digest, host))
      out.push_back({digest, ""});
  // An upload makes no revision, and takes the trust from no packaged file.
  if (origin_ == config_origin::stored && state.rules == rules_ &&
      state.catalogue_size <= config_.software_packages.size())
    return out;
  for (const auto prefix : state.packaged) {
    if (trusts_all(prefix))
      continue;
    std::set<code_digest> digests;
    for (const auto& one : config_.software.by_file.find(prefix))
      for (const auto& digest : files_with(prefix, *one.package))
        digests.insert(digest);
    out.push_back({digests.size() == 1 ? *digests.begin() : code_digest{}, ""});
  }
  return out;
}

bool software_judge::can_continue(const software_state& state, const std::string& host) {
  return (has_same_rules(state) || (!state.omits_files && state.more_foreign == 0)) &&
         doubtful_files(state, host).empty();
}

void software_judge::update(software_state& state, const std::string& host) {
  for (const auto& file : std::exchange(state.foreign, {}))
    add(file, host, state);
  state.rules = rules_;
  state.catalogue_size = config_.software_packages.size();
}

foreign_file software_judge::described(const loaded_file& file) const {
  if (file.digest == code_digest{})
    return {.path = file.path, .sha256 = "", .why = "violation", .since = file.since};
  foreign_file out{file.path, crypto::hex(file.digest), "unpackaged", "", "", file.since};
  const auto blame = [&out](const char* why, const software_package& package) {
    out.why = why;
    out.package = package.package;
    out.version = package.version;
  };
  for (const auto& one : config_.software.by_file.find(shortened_digest(file.digest)))
    if (has_file(*one.package, file.digest) && out.why != "banned")
      blame(protocol::is_banned(*one.package, config_) ? "banned" : "untrusted", *one.package);
  if (out.package.empty() && !file.path.empty())
    for (const auto& one : config_.software.by_path.find(protocol::digest_of_path(file.path)))
      if (out.package.empty() || text::natural_less(out.version, one.package->version))
        blame("differs", *one.package);
  return out;
}

std::vector<foreign_file> software_judge::still_foreign(std::span<const loaded_file> files,
                                                        const std::string& host) {
  std::vector<foreign_file> out;
  for (const auto& file : files)
    if (!is_acceptable(file.digest, host))
      out.push_back(described(file));
  return out;
}

software_standing software_judge::standing_of(const software_state& state,
                                              const std::string& host) {
  software_standing out{std::string(software_states::foreign)};
  out.files = still_foreign(state.foreign, host);
  auto doubtful = doubtful_files(state, host);
  bool is_judged = has_same_rules(state) || (!state.omits_files && state.more_foreign == 0);
  is_judged &=
      std::erase_if(doubtful, [](const auto& one) { return one.digest == code_digest{}; }) == 0;
  std::erase_if(doubtful, [&](const auto& one) { return is_acceptable(one.digest, host); });
  const auto named = std::span(doubtful).first(std::min(doubtful.size(), foreign_files_max));
  std::ranges::move(still_foreign(named, host), std::back_inserter(out.files));
  out.more_files =
      doubtful.size() - named.size() + (has_same_rules(state) ? state.more_foreign : 0);
  if (!out.files.empty() || out.more_files != 0)
    return out;
  if (state.doubt != software_doubt::none)
    return {std::string(software_states::unproven), reason_for(state.doubt)};
  if (!is_judged)
    return {std::string(software_states::unknown), "rules-changed"};
  return {std::string(software_states::packaged)};
}

} // namespace custos::attestation
