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

void digest_parts(auto& v, auto& digests, std::size_t size_max) {
  v(sized<std::uint16_t>(digests, size_max));
  for (auto& one : digests)
    v(one);
}

void software_state_parts(auto& v, like<software_state> auto& s) {
  v(s.entries, s.doubt, s.more_foreign, s.omits_files, s.rules, s.catalogue_size);
  digest_parts(v, s.packaged, packaged_files_max);
  digest_parts(v, s.distrusted, distrusted_files_max);
  digest_parts(v, s.allowed, used_allowances_max);
  loaded_file_parts(v, s.foreign);
}

/// Lists all parts but the state.
void software_record_parts(auto& v, like<software_record> auto& r) {
  v(r.boot);
  loaded_file_parts(v, r.earlier_foreign);
  digest_parts(v, r.earlier_files, earlier_files_max);
}

/// Moves the record's state into its history.
void end_boot(software_record& r) {
  auto foreign = r.state->foreign;
  for (auto& one : r.earlier_foreign)
    if (foreign.size() < foreign_files_max &&
        std::ranges::count(foreign, one.digest, &loaded_file::digest) == 0)
      foreign.push_back(std::move(one));
  r.earlier_foreign = std::move(foreign);
  auto all = files_of(*r.state);
  all.insert(all.end(), r.earlier_files.begin(), r.earlier_files.end());
  std::set<digest_prefix> seen;
  r.earlier_files.clear();
  for (const auto one : all)
    if (seen.size() < earlier_files_max && seen.insert(one).second)
      r.earlier_files.push_back(one);
  r.earlier_files.shrink_to_fit();
}

} // namespace

std::vector<digest_prefix> files_of(const software_state& state) {
  auto out = state.distrusted;
  for (const auto& file : state.foreign)
    out.push_back(shortened_digest(file.digest));
  for (const auto& digest : state.allowed)
    out.push_back(shortened_digest(digest));
  out.insert(out.end(), state.packaged.begin(), state.packaged.end());
  return out;
}

bytes encode_software_state(const software_state& state) {
  octet_writer out;
  out(stored_software_version);
  software_state_parts(out, state);
  return out.take();
}

result<software_state> decode_software_state(byte_view stored) {
  octet_reader in(stored, "a host's software");
  const auto version = in.number(1);
  in.know(version == stored_software_version, version);
  software_state out;
  software_state_parts(in, out);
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
                                                   std::int64_t boot) {
  if (before && before->state == state && before->boot == boot)
    return before;
  auto out = before ? *before : software_record();
  if (before && before->boot != boot) {
    end_boot(out);
  } else if (before && state->doubt == software_doubt::wrong_log) {
    auto kept = *before->state; // A wrong log must not erase what an earlier one has proved.
    kept.doubt = state->doubt;
    state = std::make_shared<const software_state>(std::move(kept));
  }
  out.state = std::move(state);
  out.boot = boot;
  return std::make_shared<const software_record>(std::move(out));
}

} // namespace custos::attestation
