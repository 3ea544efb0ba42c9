#include "cli/disaster/repeated_quarantines.hpp"

#include "adapters/text/printable.hpp"
#include "cli/since.hpp"
#include "messages/host_identity.hpp"

namespace custos::cli {

namespace {

constexpr std::size_t logged_digits = 32; ///< Earlier releases shortened the digest of a TPM.

std::string new_text_in(const audit::logged_change& change, std::string_view member) {
  const auto* const text = change.member(member).to.if_string();
  return text == nullptr ? "" : std::string(*text);
}

/// Gives a host's quarantine the decision of the record that began it. The backup's own decision
/// stays unless the record has a later one.
result<void> repeat_decision(cluster::config_state& state, const std::string& host,
                             const audit::logged_change& begun) {
  const auto config = state.snapshot();
  if (state.version() < cluster_version_boot_facts || !config->quarantines.contains(host))
    return {};
  auto quarantine = config->quarantines.at(host);
  const auto* const since = begun.member("since").to.if_int64();
  if (quarantine.since != 0 && (since == nullptr || *since == quarantine.since))
    return {};
  // The records are not verified, and a strange one must not stop the restore.
  constexpr std::size_t text_bytes_max = 256;
  const auto logged_at = std::max<std::int64_t>(unix_time_of(begun.time).value_or(1), 1);
  const auto by = new_text_in(begun, "by");
  quarantine.by = text::printable(by.empty() ? begun.who : by, text_bytes_max);
  quarantine.since = since != nullptr ? std::clamp<std::int64_t>(*since, 1, logged_at) : logged_at;
  quarantine.reason = text::printable(new_text_in(begun, "reason"), text_bytes_max);
  return put_offline(state, host, quarantine);
}

/// Returns, by subject, the record with the decision of each quarantine that has not ended.
std::map<std::string, std::size_t>
deciding_records(const std::vector<audit::logged_change>& changes,
                 const std::vector<std::string>& subjects) {
  std::map<std::string, std::size_t> out;
  for (std::size_t i = 0; i < changes.size(); ++i) {
    if (!subjects[i].starts_with("hosts/") || !is_about_quarantine(changes[i]))
      continue;
    if (!begins_quarantine(changes[i]))
      out.erase(subjects[i]);
    else if (changes[i].member("since").to.is_int64() || !out.contains(subjects[i]))
      out[subjects[i]] = i;
  }
  return out;
}

/// Adds the TPMs that only the records know to a host's quarantine. A key that the backup has for
/// another host is left out.
result<void> cover_logged_tpms(cluster::config_state& state, const std::string& host,
                               const logged_tpms& logged, repeated_changes& out) {
  const auto config = state.snapshot();
  if (!config->quarantines.contains(host))
    return {};
  auto quarantine = config->quarantines.at(host);
  const auto known = quarantine.keys.size();
  for (const auto& key : logged.keys())
    if (host_with_key(*config, key) == nullptr && quarantine_of(*config, "", key) == nullptr &&
        quarantine.keys.size() < quarantined_keys_max)
      quarantine.keys.push_back(key);
  if (quarantine.keys.empty() || !logged.are_all_in(quarantine.keys))
    out.without_tpm.push_back(host);
  return quarantine.keys.size() == known ? result<void>() : put_offline(state, host, quarantine);
}

/// Adds a record with the TPMs and the reason of a repeated quarantine, for another restore.
void add_quarantine_record(const config_snapshot& config, const std::string& host,
                           std::vector<audit::logged_change>& originals) {
  const auto begun = std::ranges::find_if(
      originals, [&host](const auto& one) { return one.name() == host && begins_quarantine(one); });
  if (begun == originals.end() || !config.quarantines.contains(host))
    return;
  auto record = *begun;
  record.object = "quarantines/" + host;
  record.details.created = true;
  record.details.members =
      audit::difference("", cluster::write_object(config.quarantines.at(host)));
  originals.insert(begun, std::move(record));
}

} // namespace

bool is_quarantine_object(const audit::logged_change& change) {
  return change.object.starts_with("quarantines/");
}

bool begins_quarantine(const audit::logged_change& change) {
  if (is_quarantine_object(change))
    return change.action == "config.put";
  return change.member("quarantined").to == true;
}

bool is_about_quarantine(const audit::logged_change& change) {
  const auto& flag = change.member("quarantined");
  // The erasure of an object is left out, because it may only have moved to another name.
  return begins_quarantine(change) || (flag.from == true && flag.to == false);
}

std::vector<std::string> subjects_of(const std::vector<audit::logged_change>& changes,
                                     const config_snapshot& config) {
  std::map<std::string, std::string> by_tpm;
  for (const auto& [name, binding] : config.hosts)
    by_tpm[crypto::hex(binding.ek_spki_sha256).substr(0, logged_digits)] = "hosts/" + name;
  std::map<std::string, std::string> renamed;
  std::vector<std::string> out;
  for (const auto& change : changes) {
    const auto* const tpm = change.member("ek_spki_sha256").to.if_string();
    if (tpm != nullptr && change.object.starts_with("hosts/")) {
      const auto known = by_tpm.find(std::string(*tpm).substr(0, logged_digits));
      renamed[change.object] = known == by_tpm.end() ? change.object : known->second;
    }
    const auto object = is_quarantine_object(change) ? "hosts/" + change.name() : change.object;
    out.push_back(renamed.try_emplace(object, object).first->second);
  }
  return out;
}

void mark_reused_names(std::vector<audit::logged_change>& changes, const config_snapshot& config) {
  struct name_history {
    std::string tpm, shut_out_tpm, shut_out_at, forgotten_at;
    bool is_removed = false;
  };
  std::map<std::string, name_history> names;
  for (auto& change : changes) {
    if (!change.object.starts_with("hosts/"))
      continue;
    auto& past = names[change.object];
    const auto tpm = new_text_in(change, "ek_spki_sha256").substr(0, logged_digits);
    if (!tpm.empty())
      past.tpm = tpm;
    if (change.action == "config.erase")
      past.forgotten_at = change.time;
    if (begins_quarantine(change)) {
      past.shut_out_at = change.time;
      past.shut_out_tpm = past.tpm;
      past.is_removed = change.member("removed").to == true;
    }
    // If the records lack the quarantined TPM, it may be the one that has joined now.
    const bool is_spared =
        past.is_removed || (!past.shut_out_tpm.empty() && tpm != past.shut_out_tpm);
    const auto bound = config.hosts.find(change.name());
    if (tpm.empty() || past.shut_out_at.empty() || past.forgotten_at < past.shut_out_at ||
        !is_spared || bound == config.hosts.end() ||
        !crypto::hex(bound->second.ek_spki_sha256).starts_with(tpm))
      continue;
    for (auto& one : change.details.members)
      if (one.member == "quarantined" && one.to == false)
        one.from = true;
  }
}

std::map<std::string, open_quarantine>
open_quarantines(const std::vector<audit::logged_change>& changes, const config_snapshot& config,
                 std::vector<std::string>& subjects, std::map<std::string, std::size_t>& last) {
  std::map<std::string, open_quarantine> found;
  for (const auto& [subject, at] : deciding_records(changes, subjects))
    found[subject].decision = at;
  for (std::size_t i = 0; i < changes.size(); ++i)
    if (const auto one = found.find(subjects[i]); one != found.end())
      one->second.tpms.follow(changes[i]);
  auto out = found;
  for (const auto& [subject, one] : found) {
    const auto& record = changes[one.decision];
    const auto* const host = one.tpms.host_in(config);
    if (host == nullptr || !is_quarantine_object(record) || subject == "hosts/" + host->host ||
        config.hosts.contains(record.name()))
      continue;
    out.erase(subject);
    subjects[one.decision] = "hosts/" + host->host;
    last[subjects[one.decision]] = one.decision;
    out[subjects[one.decision]] = one;
  }
  return out;
}

result<void> complete_quarantine(cluster::config_state& state, const std::string& host,
                                 const audit::logged_change& decision, const logged_tpms& tpms,
                                 repeated_changes& out) {
  CUSTOS_CHECK(repeat_decision(state, host, decision));
  CUSTOS_CHECK(cover_logged_tpms(state, host, tpms, out));
  add_quarantine_record(*state.snapshot(), host, out.originals);
  return {};
}

} // namespace custos::cli
