#include "actors/gateway/routes/host_effects.hpp"

#include "actors/gateway/routes/proposed_changes.hpp"
#include "actors/keyprovider/gate/change_reach.hpp"
#include "actors/keyprovider/gate/impact.hpp"
#include "actors/keyprovider/gate/ownership.hpp"
#include "actors/keyprovider/gate/unmatched_names.hpp"
#include "actors/keyprovider/register/lockout.hpp"
#include "actors/keyprovider/register/open_keys.hpp"
#include "actors/keyprovider/register/register_table.hpp"
#include "adapters/text/characters.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/image_coverage.hpp"
#include "messages/protocol/keyprovider/ciphertext.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <map>

namespace custos::gateway {

namespace {

constexpr std::size_t judged_per_page_max = 50000;
/// A page ends with the first host that makes its names longer than this.
constexpr std::size_t effects_page_bytes_max = 2U << 20U;
/// A simulated attestation takes milliseconds. Further hosts that need one count as refused.
constexpr std::size_t simulated_per_page_max = 200;

/// Collects hosts by their effect.
class effect_groups {
public:
  void add(const std::string& host, protocol::host_effect effect) {
    ++judged_;
    if (effect.is_none())
      return;
    const auto [group, is_new] = groups_.try_emplace(std::move(effect));
    if (is_new)
      bytes_ += boost::json::serialize(protocol::encode(group->first)).size();
    bytes_ += host.size();
    group->second.push_back(host);
  }
  [[nodiscard]] bool is_full() const {
    return judged_ >= judged_per_page_max || bytes_ >= effects_page_bytes_max;
  }
  protocol::effects_page page(std::string next) && {
    protocol::effects_page out;
    for (auto& [effect, hosts] : groups_)
      out.groups.push_back({effect, std::move(hosts)});
    out.next = std::move(next);
    return out;
  }

private:
  std::map<protocol::host_effect, std::vector<std::string>> groups_;
  std::size_t judged_ = 0, bytes_ = 0;
};

/// Judges one page of hosts. Those that need a simulation wait for a second pass.
class page_of_effects {
public:
  page_of_effects(const keyprovider::indexed_config& before, config_ptr after,
                  const std::vector<config_command>& changes, std::int64_t since)
      : before_(before.config), after_(std::move(after)), changes_(changes), since_(since),
        judge_(before, after_, changes) {}

  void judge_hosts(const attestation::host_table& hosts, const keyprovider::register_table& table,
                   const std::string& after) {
    const auto reach = keyprovider::reach_of(changes_, *before_, *after_, table);
    find_group_keys(table);
    if (after.empty())
      add_totals(hosts, table, reach);
    if (reach.is_only_by_name()) {
      for (const auto& name : reach.hosts)
        if (const auto record = hosts.find(name); record && attestation::has_verdict(*record))
          judge(*record, table, nullptr, true);
      return;
    }
    hosts.visit(after, [&](const host_record& record) {
      if (reach.concerns(record) && !judge_.is_surely_unaffected(record))
        judge(record, table, nullptr, true);
      if (groups_.is_full())
        page_.next = record.host;
      return page_.next.empty();
    });
  }

  [[nodiscard]] simulate_changes wanted_simulation() const {
    simulate_changes out{changes_};
    for (const auto& record : waiting_)
      out.hosts.push_back(record.host);
    return out;
  }

  void judge_waiting_hosts(const keyprovider::register_table& table,
                           const std::string& simulation) {
    std::map<std::string, protocol::simulated_host> simulated;
    const auto document = json::parsed_object(simulation).value_or(boost::json::object());
    for (const auto& item : json::array_of(document, "hosts")) {
      const auto one = protocol::decode<protocol::simulated_host>(json::object_in(item));
      simulated[one.host] = one;
    }
    for (const auto& record : waiting_) {
      const auto found = simulated.find(record.host);
      judge(record, table, found == simulated.end() ? nullptr : &found->second, false);
    }
  }

  protocol::effects_page finish() && {
    page_.groups = std::move(groups_).page("").groups;
    return std::move(page_);
  }

private:
  void judge(const host_record& record, const keyprovider::register_table& table,
             const protocol::simulated_host* simulated, bool may_wait) {
    entries_.clear();
    const auto& rows = table.rows();
    for (auto row = rows.lower_bound(record.host + "/");
         row != rows.end() && row->second.entry.host == record.host; ++row)
      if (!row->second.entry.is_forgotten() && !row->second.entry.is_given_up())
        entries_.push_back(&row->second.entry);
    for (const auto& [owner, entry] : group_keys_)
      entries_.push_back(&entry);
    auto outcome = judge_.effect_on(record, entries_, simulated);
    if (may_wait && outcome.wants_evidence && !record.evidence_sha256.empty() &&
        waiting_.size() < simulated_per_page_max)
      return waiting_.push_back(record);
    std::ranges::move(outcome.keys, std::back_inserter(page_.keys));
    if (page_.keys.size() >= protocol::listed_keys_max) {
      page_.keys.resize(protocol::listed_keys_max);
      judge_.stop_listing_keys();
    }
    groups_.add(record.host, std::move(outcome.effect));
  }

  /// Finds one key for each changed group and provider, because members can open it without an
  /// entry.
  void find_group_keys(const keyprovider::register_table& table) {
    std::set<std::string> owners;
    for (const auto& change : changes_)
      if (change.kind == object_kind::host_group)
        owners.insert(to_string(key_owner{owner_kind::group, keyprovider::group_id(change.name)}));
    if (owners.empty())
      return;
    for (const auto& [position, row] : table.rows())
      if (const auto& e = row.entry; owners.contains(e.owner_id) && !e.is_forgotten() &&
                                     !before_->key_revocations.contains(e.id))
        group_keys_.try_emplace(e.owner_id + e.provider, e).first->second.host.clear();
  }

  [[nodiscard]] bool has_current_verdict(const attestation::host_table& hosts,
                                         const std::string& host) const {
    const auto verdict = hosts.last_verdict_on(host);
    return verdict && verdict->at >= since_ && has_tpm(*before_, host, verdict->tpm);
  }

  void add_totals(const attestation::host_table& hosts, const keyprovider::register_table& table,
                  const keyprovider::change_reach& reach) {
    page_.unmatched = keyprovider::unmatched_in(changes_, *after_);
    if (hosts.lost_until() != 0)
      page_.lost_until = hosts.lost_until();
    auto& bound = page_.bound.emplace();
    const auto count = [&](const host_binding& binding) {
      bound += binding.quarantined ? 0 : 1;
      if (!binding.quarantined && !has_current_verdict(hosts, binding.host))
        page_.unjudged.add(binding.host);
    };
    if (reach.is_only_by_name()) {
      for (const auto& name : reach.hosts)
        if (before_->hosts.contains(name))
          count(before_->hosts.at(name));
    } else if (reach.everyone) {
      for (const auto& [name, binding] : before_->hosts)
        count(binding);
    }
    add_key_holders(table);
  }

  void add_key_holders(const keyprovider::register_table& table) {
    std::set<std::string_view> deleted;
    for (const auto& change : changes_)
      if (change.kind == object_kind::key_provider && change.action == config_action::erase)
        deleted.insert(change.name);
    if (deleted.empty())
      return;
    std::string_view last;
    for (const auto& [position, row] : table.rows())
      if (const auto& e = row.entry; deleted.contains(e.provider) && e.host != last &&
                                     exclusion_of(*before_, e.host) != host_exclusion::removed) {
        last = e.host;
        page_.key_holders.add(e.host);
      }
  }

  config_ptr before_, after_;
  const std::vector<config_command>& changes_;
  std::int64_t since_; ///< A host with an earlier verdict also counts as unjudged.
  keyprovider::change_judge judge_;
  effect_groups groups_;
  protocol::effects_page page_;
  std::vector<host_record> waiting_;
  std::map<std::string, keyprovider::register_entry> group_keys_;
  std::vector<const keyprovider::register_entry*> entries_;
};

using register_work = std::function<void(const keyprovider::register_table&)>;

/// Runs `work` on the register's thread, after that has the newest entries of the other nodes.
async<> with_register(const node_ports& ports, const register_work& work) {
  const auto begin = [&](auto done) {
    ports.key_register.inspect(
        [&work, done](const result<const keyprovider::register_table*>& table) {
          if (table)
            work(**table);
          done(table ? result<void>() : table.failure());
        });
  };
  co_return co_await called_back<result<void>>(begin);
}

/// The register is sorted by "HOST/ID", so a page continues after the position of an entry.
protocol::effects_page lockouts_after(const attestation::host_table& hosts,
                                      const keyprovider::register_table& table,
                                      const std::string& after,
                                      const keyprovider::indexed_config& current) {
  effect_groups groups;
  std::vector<const keyprovider::register_entry*> entries;
  const auto& rows = table.rows();
  for (auto row = rows.upper_bound(after); row != rows.end();) {
    const auto& host = row->second.entry.host;
    entries.clear();
    for (; row != rows.end() && row->second.entry.host == host; ++row)
      entries.push_back(&row->second.entry);
    protocol::host_effect effect;
    if (const auto record = hosts.find(host); record && attestation::has_verdict(*record)) {
      const auto tpm = current.trust->denies_by_certificate() ? hosts.finding_of(host) : nullptr;
      effect.loses = keyprovider::locked_providers(*record, tpm.get(), entries, current);
    }
    groups.add(host, std::move(effect));
    if (groups.is_full())
      return std::move(groups).page(entries.back()->position());
  }
  return std::move(groups).page("");
}

std::string effects_parameter(const http::request& request, const char* name) {
  const auto found = request.query.find(name);
  return found == request.query.end() ? std::string() : found->second;
}

/// Lists the enforced images that accept any kernel, arguments or initrd.
std::vector<protocol::unmatched_name> unchecked_images(const config_snapshot& config) {
  std::vector<protocol::unmatched_name> out;
  for (const auto& [name, image] : config.base_images)
    if (const auto covered = protocol::coverage_of_image(image);
        !image.audit_only && covered.has("no") && out.size() < protocol::unmatched_names_max)
      out.push_back({"base-images/" + name, "unchecked_image", image_name(image), "",
                     "the image " + name + " " + protocol::gap_in_words(covered)});
  return out;
}

} // namespace

async<http::response> preview_changes(const node_ports& ports, const routed_request& r,
                                      const attestation::trust_source& trust) {
  CUSTOS_CO_TRY(const auto proposed, proposed_changes_of(r.request.body));
  const auto after = effects_parameter(r.request, "after");
  const auto since = text::number_of<std::int64_t>(effects_parameter(r.request, "since"));
  if (proposed.changes.empty())
    co_return field_error(errc::invalid_argument, "/put", "expected something to put or erase");
  const auto config = ports.config->load();
  CUSTOS_CO_TRY(const auto changed, ports.preview(config, proposed.changes));
  r.records_itself(); // Nothing changes, and the console asks again while a rule is being edited.
  std::optional<page_of_effects> page;
  const register_work first = [&](const auto& table) {
    page.emplace(keyprovider::indexed_config{config, trust.of(config)}, changed, proposed.changes,
                 since.value_or(0));
    page->judge_hosts(*ports.hosts, table, after);
  };
  CUSTOS_CO_CHECK(co_await with_register(ports, first));
  if (const auto wanted = page->wanted_simulation(); !wanted.hosts.empty()) {
    CUSTOS_CO_TRY(const auto simulation, co_await ports.call<json_document>(wanted));
    const register_work second = [&](const auto& table) {
      page->judge_waiting_hosts(table, simulation.text);
    };
    CUSTOS_CO_CHECK(co_await with_register(ports, second));
  }
  co_return json_answer(protocol::encode(std::move(*page).finish()));
}

async<own_key_problems> key_problems_of(const node_ports& ports, const host_record& host,
                                        const std::string& provider,
                                        const attestation::trust_source& trust) {
  own_key_problems out;
  const register_work work = [&](const keyprovider::register_table& table) {
    const auto config = ports.config->load();
    for (auto& one : keyprovider::open_refusals(table, *config, ports.now(), host.host))
      if (one.provider == provider)
        out.refusal = std::move(one);
    std::vector<const keyprovider::register_entry*> entries;
    const auto& rows = table.rows();
    for (auto row = rows.lower_bound(host.host + "/");
         row != rows.end() && row->second.entry.host == host.host; ++row)
      if (row->second.entry.provider == provider)
        entries.push_back(&row->second.entry);
    for (const auto* const entry : entries)
      if (!out.refusal && !entry->is_given_up() && config->key_revocations.contains(entry->id))
        out.refusal = {provider, "", "the key " + entry->id + " is revoked", ports.now()};
    out.is_locked_out =
        attestation::has_verdict(host) &&
        !keyprovider::locked_providers(host, ports.hosts->finding_of(host.host).get(), entries,
                                       {config, trust.of(config)})
             .empty();
  };
  CUSTOS_CO_CHECK(co_await with_register(ports, work));
  co_return out;
}

async<http::response> list_lockouts(const node_ports& ports, const routed_request& r,
                                    const attestation::trust_source& trust) {
  const auto after = effects_parameter(r.request, "after");
  protocol::effects_page page;
  const register_work work = [&](const auto& table) {
    const auto config = ports.config->load();
    page = lockouts_after(*ports.hosts, table, after, {config, trust.of(config)});
    if (after.empty()) {
      page.refused_keys = keyprovider::open_refusals(table, *config, ports.now());
      page.unmatched = keyprovider::missing_objects(*config);
      for (auto& one : keyprovider::missing_primary_keys(table.counts(), *config))
        page.unmatched.push_back(std::move(one));
      std::ranges::move(keyprovider::unfinished_rotations(table.counts(), *config),
                        std::back_inserter(page.unmatched));
      std::ranges::move(keyprovider::keys_left_open(table, *config),
                        std::back_inserter(page.unmatched));
      std::ranges::move(unchecked_images(*config), std::back_inserter(page.unmatched));
    }
  };
  CUSTOS_CO_CHECK(co_await with_register(ports, work));
  co_return json_answer(protocol::encode(page));
}

} // namespace custos::gateway
