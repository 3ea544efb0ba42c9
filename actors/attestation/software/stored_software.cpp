#include "actors/attestation/software/stored_software.hpp"

#include "adapters/octets/octets.hpp"

#include <set>

namespace custos::attestation {

namespace {

constexpr std::uint8_t stored_software_version = 1;

void loaded_file_parts(auto& v, auto& files) {
  v(sized<std::uint8_t>(files, foreign_files_max));
  for (auto& one : files)
    v(one.digest, sized<std::uint8_t>(one.path, foreign_path_bytes_max), one.since);
}

/// Lists all parts but the packages.
void software_state_parts(auto& v, like<software_state> auto& s) {
  v(s.entries, s.doubt, s.more_foreign, s.omits_trusted, s.revision, s.catalogue_size);
  v(sized<std::uint16_t>(s.allowed, used_allowances_max));
  for (auto& digest : s.allowed)
    v(digest);
  loaded_file_parts(v, s.foreign);
}

/// Lists all parts but the state.
void software_record_parts(auto& v, like<software_record> auto& r) {
  v(r.at, r.boot, r.is_current);
  loaded_file_parts(v, r.earlier_foreign);
  v(sized<std::uint16_t>(r.earlier_packages, used_packages_max));
  for (auto& id : r.earlier_packages)
    v(id);
}

/// Moves the record's state into its history.
void end_boot(software_record& r) {
  auto files = r.state->foreign;
  for (auto& one : r.earlier_foreign)
    if (files.size() < foreign_files_max &&
        std::ranges::count(files, one.digest, &loaded_file::digest) == 0)
      files.push_back(std::move(one));
  r.earlier_foreign = std::move(files);
  std::vector<digest_prefix> packages;
  for (const auto& [id, is_sure] : r.state->packages)
    if (is_sure)
      packages.push_back(id);
  const std::set<digest_prefix> newest(packages.begin(), packages.end());
  for (const auto id : r.earlier_packages)
    if (packages.size() < used_packages_max && !newest.contains(id))
      packages.push_back(id);
  r.earlier_packages = std::move(packages);
}

} // namespace

bytes encode_software_state(const software_state& state) {
  octet_writer out;
  out(stored_software_version);
  software_state_parts(out, state);
  for (const auto& [id, is_sure] : state.packages)
    out(id, is_sure);
  return out.take();
}

result<software_state> decode_software_state(byte_view stored) {
  octet_reader in(stored, "a host's software");
  const auto version = in.number(1);
  in.know(version == stored_software_version, version);
  software_state out;
  software_state_parts(in, out);
  while (in.left() > 0) {
    const auto id = in.number(sizeof(digest_prefix));
    in(out.packages[id]);
  }
  CUSTOS_CHECK(in.finish());
  return out;
}

bytes encode_software_record(const software_record& record) {
  octet_writer out;
  out.part(encode_software_state(*record.state), 4);
  software_record_parts(out, record);
  return out.take();
}

result<software_record> decode_software_record(byte_view stored) {
  octet_reader in(stored, "a host's software");
  CUSTOS_TRY(auto state, decode_software_state(in.part(4)));
  software_record out{std::make_shared<const software_state>(std::move(state))};
  software_record_parts(in, out);
  CUSTOS_CHECK(in.finish());
  return out;
}

std::shared_ptr<const software_record> next_record(std::shared_ptr<const software_record> before,
                                                   std::shared_ptr<const software_state> state,
                                                   std::int64_t boot, std::int64_t at) {
  if (!state && (!before || !before->is_current))
    return before;
  auto out = before ? *before : software_record();
  if (state && before && before->boot != boot) {
    end_boot(out);
  } else if (state && before && state->doubt == software_doubt::wrong_log) {
    auto kept = *before->state; // A wrong log must not erase what an earlier one has proved.
    kept.doubt = state->doubt;
    state = std::make_shared<const software_state>(std::move(kept));
  }
  out.is_current = state != nullptr;
  if (state) {
    out.state = std::move(state);
    out.boot = boot;
    out.at = at;
  }
  return std::make_shared<const software_record>(std::move(out));
}

} // namespace custos::attestation
