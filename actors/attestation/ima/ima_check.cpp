#include "actors/attestation/ima/ima_check.hpp"

#include "actors/attestation/ima/ima_judge.hpp"
#include "adapters/ima/software_policy.hpp"
#include "messages/protocol/attestation/evidence_error.hpp"
#include "messages/protocol/attestation/pcrs.hpp"

#include <algorithm>
#include <map>
#include <set>

namespace custos::attestation {

namespace {

using crypto::hash_alg;

constexpr std::uint32_t aggregated_sha1 = 8;  // PCRs 0-7
constexpr std::uint32_t aggregated_more = 10; // and 8, 9 from Linux 5.8 on

error refuse(const std::string& message, bool retryable = false) {
  auto e = check_error("ima-log", ima::measured_pcr, std::nullopt, "IMA log: " + message);
  e.retryable = retryable;
  return e;
}

// ---- the boot aggregate -------------------------------------------------------------------------

constexpr std::uint32_t first_pcrs(std::uint32_t n) {
  return (1U << n) - 1;
}

/// The digest over PCRs 0 to n-1, of which those from `from_log` on have the boot log's values.
bytes aggregate_of(const quoted_bank& bank, std::uint32_t n, const eventlog::replayed_bank* log,
                   std::uint32_t from_log) {
  bytes all;
  for (std::uint32_t pcr = 0; pcr < n; ++pcr) {
    const auto value = pcr < from_log ? bank.values.at(pcr) : log->value(pcr);
    all.insert(all.end(), value.begin(), value.end());
  }
  return crypto::digest(bank.alg, {all});
}

/// The list belongs to this boot: its first entry is over the PCRs of the boot (kernel:
/// ima_calc_boot_aggregate). Where they are not quoted, nothing is compared.
result<void> check_boot_aggregate(const ima::entry& e, hash_alg alg, const ima_input& input) {
  if (std::ranges::all_of(e.digest, [](auto b) { return b == 0; }))
    return refuse_entry(e, "is zero: IMA started without a TPM");
  const auto* const bank = find_bank(input.banks, alg);
  const auto quotes = [&](std::uint32_t n) { return (~bank->mask & first_pcrs(n)) == 0; };
  if (bank == nullptr || !quotes(aggregated_sha1))
    return {};
  const auto* const log = input.boot == nullptr ? nullptr : input.boot->find(alg);
  const auto fits = [&](std::uint32_t n, std::uint32_t from_log) {
    const auto d = aggregate_of(*bank, n, log, from_log);
    return std::ranges::equal(d, e.digest);
  };
  for (const auto n : {aggregated_sha1, aggregated_more}) {
    if (n == aggregated_more && alg == hash_alg::sha1)
      break;
    if (quotes(n) && fits(n, n))
      return {};
    if (log != nullptr && (fits(n, 0) || fits(n, aggregated_sha1)))
      return {};
  }
  return refuse_entry(e, "is not over the quoted PCRs: the list is of another boot");
}

// ---- the list as a whole ------------------------------------------------------------------------

/// The list must lead to every value that is quoted of PCR 10.
result<std::vector<ima::goal>> goals_of(const ima_input& input) {
  std::vector<ima::goal> out;
  bool strong = input.allow_sha1;
  for (const auto& b : input.banks)
    if (has(b.mask, ima::measured_pcr)) {
      out.push_back({.alg = b.alg, .value = b.values.at(ima::measured_pcr)});
      strong = strong || b.alg != hash_alg::sha1;
    }
  if (strong && !out.empty())
    return out;
  auto e = refuse("PCR 10 is not quoted in a bank that is strong enough");
  e.check = "pcr-selection";
  return e;
}

/// Where the list starts. How the kernel extends a bank is known when its value is reached.
ima_state first_state(const ima_input& input, const std::vector<ima::goal>& goals,
                      const crypto::sha256_digest& policy) {
  ima_state out;
  out.ak_name = to_bytes(input.ak_name);
  out.reset_count = input.reset_count;
  out.policy = policy;
  for (const auto& g : goals) {
    out.aggregates.push_back({.alg = g.alg});
    if (g.alg != hash_alg::sha1)
      out.aggregates.push_back({.alg = g.alg, .form = ima::extend_form::padded_sha1});
  }
  return out;
}

/// Where what is sent of the list starts.
result<ima_state> start_of(const ima_input& input, const std::vector<ima::goal>& goals,
                           const crypto::sha256_digest& policy,
                           const std::optional<ima_state>& state) {
  if (input.first == 0)
    return first_state(input, goals, policy);
  const auto whole = [](const std::string& why) {
    return refuse(why + "; send the whole log", true);
  };
  if (!state)
    return whole("nothing is known of the entries that were left out");
  if (!std::ranges::equal(state->ak_name, input.ak_name) || state->reset_count != input.reset_count)
    return whole("the entries left out were of another boot or attestation key");
  if (const auto other = state->other_policies.find(policy);
      state->policy != policy && (other == state->other_policies.end() || !other->second))
    return whole("the entries left out were judged by another policy");
  if (state->entries != input.first)
    return whole("it starts with entry " + std::to_string(input.first) + ", but " +
                 std::to_string(state->entries) + " have been judged");
  for (const auto& g : goals)
    if (std::ranges::none_of(state->aggregates, [&](const auto& a) { return a.alg == g.alg; }))
      return whole("the entries left out were not judged in bank " +
                   std::string(crypto::to_string(g.alg)));
  auto out = *state;
  out.policy = policy;
  out.other_policies.clear(); // They have not judged the new entries.
  return out;
}

/// Replays to the quoted values; gives the number of entries that took.
result<std::size_t> reach_quote(const ima::parsed_log& log, const std::vector<ima::goal>& goals,
                                const ima_input& input, std::vector<ima::aggregate>& aggregates) {
  CUSTOS_TRY(const auto reached, ima::replay_until(log, goals, aggregates));
  if (!reached)
    return refuse("its " + std::to_string(log.entries.size()) + " entries from entry " +
                      std::to_string(input.first) +
                      " on do not lead to the quoted value of PCR 10; read it after the quote and "
                      "send the whole log",
                  true);
  if (input.first + *reached == 0)
    return refuse("PCR 10 has its reset value: IMA measures nothing");
  // Kernels pad banks whose hash they do not have: SHA-1 is all that such a bank proves.
  const bool proven = std::ranges::any_of(aggregates, [](const auto& a) {
    return a.alg != hash_alg::sha1 && a.form == ima::extend_form::native;
  });
  if (!proven && !input.allow_sha1)
    return refuse("the kernel extends PCR 10 with SHA-1 in every bank that is quoted, as Linux "
                  "before 5.8 does, and SHA-1 is not allowed");
  return *reached;
}

/// Every entry is accounted for.
result<ima_counts> judge_entries(const ima_index& index, const ima_input& input,
                                 std::span<const ima::entry> entries, ima_state& state) {
  ima_counts out;
  const ima_judge by(index, input.allow_sha1);
  for (const auto& e : entries) {
    const bool aggregate = e.is_boot_aggregate() && !e.violation && e.pcr == ima::measured_pcr;
    if (e.index == 0 && !aggregate)
      return refuse_entry(e, "comes first; expected boot_aggregate");
    if (e.pcr != ima::measured_pcr) {
      ++state.elsewhere;
      continue;
    }
    // A kernel started by kexec adds another one; a file of that name is no excuse for anything.
    if (aggregate) {
      CUSTOS_TRY(const auto alg, by.strong(e));
      CUSTOS_CHECK(check_boot_aggregate(e, alg, input));
      ++out.listed;
      continue;
    }
    CUSTOS_TRY(const auto how, by.account(e));
    state.has_program = state.has_program || ima::is_program(e);
    switch (how) {
    case accounted::by_list:
      ++out.listed;
      break;
    case accounted::by_signature:
      ++out.by_signature;
      break;
    case accounted::by_ignored_path:
      ++out.ignored;
      break;
    case accounted::as_violation:
      if (state.violations++ == 0)
        state.first_violation = e.index;
      break;
    }
  }
  return out;
}

// ---- policies of golden hosts -------------------------------------------------------------------

using digests_by_path = std::map<std::string, std::set<bytes>>;

digests_by_path digests_of(const std::vector<ima_file>& files) {
  digests_by_path out;
  for (const auto& f : files)
    out[f.path].insert(f.digests.begin(), f.digests.end());
  return out;
}

std::vector<ima_file> list_of(const digests_by_path& files) {
  std::vector<ima_file> out;
  out.reserve(files.size());
  for (const auto& [path, digests] : files)
    out.push_back({.path = path, .digests = {digests.begin(), digests.end()}});
  return out;
}

} // namespace

crypto::sha256_digest ima_policy_id(const ima_index& index, bool allow_sha1) {
  bytes text = to_bytes(byte_view(index.fingerprint()));
  text.push_back(allow_sha1 ? 1 : 0);
  return crypto::sha256(text);
}

result<ima::parsed_log> replay_ima(const crypto::sha256_digest& policy, const ima_input& input,
                                   const std::optional<ima_state>& state, ima_outcome& out) {
  if (input.first > UINT32_MAX)
    return refuse("it starts with an entry beyond what is counted");
  CUSTOS_TRY(const auto goals, goals_of(input));
  CUSTOS_TRY(out.state, start_of(input, goals, policy, state));
  CUSTOS_TRY(auto log,
             ima::parse(input.log, input.limits, static_cast<std::uint32_t>(input.first)));
  out.judged = log.entries.size();
  if (input.more) {
    CUSTOS_CHECK(ima::replay(log, out.state.aggregates));
  } else {
    CUSTOS_TRY(out.judged, reach_quote(log, goals, input, out.state.aggregates));
  }
  out.unjudged = log.entries.size() - out.judged;
  out.state.entries = input.first + out.judged;
  return log;
}

result<ima_outcome> check_ima(const ima_index& index, const ima_input& input,
                              const std::optional<ima_state>& state) {
  if (index.empty())
    return refuse("the image's policy is empty and accounts for nothing");
  if (input.first == 0 && input.log.empty())
    return refuse("the image demands it, and none was sent");
  ima_outcome out;
  CUSTOS_TRY(const auto log, replay_ima(ima_policy_id(index, input.allow_sha1), input, state, out));
  CUSTOS_TRY(out.counts,
             judge_entries(index, input, std::span(log.entries).first(out.judged), out.state));
  return out;
}

std::vector<std::string> notes_of(const ima_state& state) {
  std::vector<std::string> out;
  if (!state.has_program)
    out.emplace_back("the IMA log has no program, so the host does not count as measured; load an "
                     "IMA policy on it");
  if (state.violations != 0)
    out.push_back(std::to_string(state.violations) +
                  " violations (files that were changed while they were measured), the first one "
                  "entry " +
                  std::to_string(state.first_violation) +
                  " of the IMA log; their paths are not measured, any file may be behind them");
  if (state.elsewhere != 0)
    out.push_back(
        std::to_string(state.elsewhere) +
        " entries of the IMA log were measured into other PCRs than 10 and are not judged");
  return out;
}

result<ima_policy> ima_policy_from_log(byte_view log, const ima_policy& base, bool allow_sha1,
                                       const ima::limits& limits) {
  CUSTOS_TRY(const auto index, ima_index::build(base));
  CUSTOS_TRY(const auto parsed, ima::parse(log, limits));
  if (parsed.entries.empty())
    return refuse("it is empty");
  auto files = digests_of(base.files);
  auto buffers = digests_of(base.buffers);
  const ima_judge by(index, allow_sha1);
  for (const auto& e : parsed.entries) {
    CUSTOS_CHECK(ima::check_template_hash(e));
    if (e.pcr != ima::measured_pcr || (e.is_boot_aggregate() && !e.violation))
      continue;
    auto how = by.account(e);
    if (how)
      continue;
    // What is left has either no entry in a list, or cannot have one.
    if (e.violation || (e.kind == ima::template_kind::ima && !allow_sha1) || !by.strong(e))
      return std::move(how).failure();
    auto& target = e.kind == ima::template_kind::ima_buf ? buffers : files;
    target[std::string(e.path)].insert(to_bytes(e.digest));
  }
  ima_policy out = base;
  out.files = list_of(files);
  out.buffers = list_of(buffers);
  return out;
}

} // namespace custos::attestation
