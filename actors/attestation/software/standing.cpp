#include "actors/attestation/software/standing.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/text/natural_order.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>

namespace custos::attestation {

namespace {

bool has_file(const software_package& package, const code_digest& digest) {
  return digest != code_digest{} && std::ranges::binary_search(package.files, digest);
}

std::string reason_for(software_doubt doubt) {
  if (doubt == software_doubt::no_policy)
    return "no-policy";
  return doubt == software_doubt::wrong_log ? "wrong-log" : "unchecked-boot";
}

} // namespace

bool software_judge::trusts(digest_prefix id) {
  const auto [known, is_new] = trusted_.try_emplace(id);
  if (is_new) {
    const auto packages = config_.software.by_id.find(id);
    known->second = !packages.empty() && std::ranges::all_of(packages, [this](const auto& one) {
      return protocol::is_trusted(*one.package, config_);
    });
  }
  return known->second;
}

bool software_judge::note_package(const code_digest& digest, software_state& in) {
  std::optional<digest_prefix> chosen;
  std::size_t holders = 0;
  for (const auto& one : config_.software.by_file.find(shortened_digest(digest))) {
    if (!has_file(*one.package, digest))
      continue;
    ++holders;
    const auto id = id_of_package(*one.package);
    if ((!chosen || in.packages.contains(id)) && trusts(id))
      chosen = id;
  }
  if (!chosen)
    return false;
  if (in.packages.size() < used_packages_max || in.packages.contains(*chosen))
    in.packages[*chosen] |= holders == 1;
  else
    in.omits_trusted = true;
  return true;
}

void software_judge::add(const loaded_file& file, const std::string& host, software_state& to) {
  if (note_package(file.digest, to) || std::ranges::count(to.allowed, file.digest) != 0)
    return;
  if (protocol::is_allowed(file.digest, host, config_)) {
    if (to.allowed.size() < used_allowances_max)
      to.allowed.push_back(file.digest);
    else
      to.omits_trusted = true;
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

bool software_judge::can_judge(const software_state& state, const std::string& host) {
  if (state.revision != config_.revision && (state.omits_trusted || state.more_foreign != 0))
    return false;
  if (state.catalogue_size != config_.software_packages.size() && state.more_foreign != 0)
    return false;
  return std::ranges::all_of(state.packages,
                             [this](const auto& one) { return trusts(one.first); }) &&
         std::ranges::all_of(state.allowed, [&](const code_digest& digest) {
           return protocol::is_allowed(digest, host, config_);
         });
}

void software_judge::update(software_state& state, const std::string& host) {
  for (const auto& file : std::exchange(state.foreign, {}))
    add(file, host, state);
  state.revision = config_.revision;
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
  if (out.package.empty())
    for (const auto& one : config_.software.by_path.find(protocol::digest_of_path(file.path)))
      if (out.package.empty() || text::natural_less(out.version, one.package->version))
        blame("differs", *one.package);
  return out;
}

std::vector<foreign_file> software_judge::still_foreign(std::span<const loaded_file> files,
                                                        const std::string& host) {
  std::vector<foreign_file> out;
  software_state unused;
  for (const auto& file : files)
    if (!note_package(file.digest, unused) && !protocol::is_allowed(file.digest, host, config_))
      out.push_back(described(file));
  return out;
}

software_standing software_judge::standing_of(const software_state& state,
                                              const std::string& host) {
  software_standing out{std::string(software_states::foreign)};
  out.files = still_foreign(state.foreign, host);
  const bool is_judged = can_judge(state, host);
  if (is_judged)
    out.more_files = state.more_foreign;
  else
    for (const auto& [id, is_sure] : state.packages)
      for (const auto& one : config_.software.by_id.find(id))
        if (is_sure && out.files.size() < 2 * foreign_files_max &&
            protocol::is_banned(*one.package, config_))
          out.files.push_back({"", "", "banned", one.package->package, one.package->version});
  if (!out.files.empty() || out.more_files != 0)
    return out;
  if (state.doubt != software_doubt::none)
    return {std::string(software_states::unproven), reason_for(state.doubt)};
  if (!is_judged)
    return {std::string(software_states::unknown), "rules-changed"};
  return {std::string(software_states::packaged)};
}

} // namespace custos::attestation
