#include "actors/attestation/hosts/host_records_actor.hpp"

#include "actors/attestation/hosts/host_records.hpp"
#include "actors/attestation/hosts/lost_verdicts.hpp"
#include "actors/attestation/hosts/reappraisal.hpp"
#include "actors/attestation/hosts/stored_boots.hpp"
#include "actors/attestation/software/stored_software.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/characters.hpp"
#include "messages/caf_error.hpp"
#include "messages/host_identity.hpp"
#include "messages/protocol/attestation/ak_certificate.hpp"
#include "messages/protocol/boot_order.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>
#include <unordered_map>
#include <utility>

namespace custos::attestation {

namespace {

namespace bj = boost::json;

constexpr std::string_view record_prefix = "record/";
constexpr std::string_view evidence_prefix = "evidence/";
constexpr std::string_view boots_prefix = "boots/";
constexpr std::string_view history_prefix = "history/";
constexpr std::string_view software_prefix = "software/";
/// The value is the time of the image's last use, which outlasts the records of its hosts.
constexpr std::string_view image_use_prefix = "image-use/";
constexpr const char* lost_verdicts_key = "lost-verdicts";
/// How long a changed record waits for others to share a write with.
constexpr std::chrono::milliseconds write_interval{1000};
constexpr std::size_t batch_bytes_max = 8U << 20U;
/// Hosts that one simulation tells of one by one; the counts are of all.
constexpr std::size_t simulated_hosts_max = 10000;

using records_self = host_records_api::extend<caf::reacts_to<tick>>;

class host_records_actor : public records_self::base {
public:
  host_records_actor(caf::actor_config& cfg, host_records_dependencies given,
                     std::set<std::pair<std::int64_t, host_id>> kept, lost_verdicts lost)
      : records_self::base(cfg), deps_(std::move(given)), config_(deps_.config),
        kept_(std::move(kept)), lost_(std::move(lost)) {
    for (const auto& [at, host] : kept_)
      kept_at_[host] = at;
    set_default_handler(caf::drop);
    set_exit_handler([this](caf::exit_msg& message) {
      lost_.is_running = false;
      is_lost_unsaved_ = true;
      flush();
      quit(std::move(message.reason));
    });
  }
  const char* name() const override { return "host_records"; }

  records_self::behavior_type make_behavior() override {
    return {
        [this](const host_record_changed& change) { on_change(change); },
        [this](const members_changed& now) { set_lost(with_members(lost_, now.ids, deps_.now())); },
        [this](const node_rolled_back&) { set_lost(after_rollback(lost_, deps_.now())); },
        [this](const forget_host& f) -> caf::result<json_document> {
          forget(f.host);
          return json_document{"{}"};
        },
        [this](const explain_host& call) { return to_caf(explain_one(call.host)); },
        [this](const list_past_boots& call) { return to_caf(past_boots_of(call.host)); },
        [this](const get_refused_boot& call) { return to_caf(boot_refused_of(call.host)); },
        [this](const simulate_changes& call) { return to_caf(simulate_all(call)); },
        [this](const drain&) {
          flush();
          return drained{};
        },
        [this](const tick&) {
          tick_sent_ = false;
          flush();
        },
    };
  }

private:
  static std::string key_of(std::string_view prefix, std::string_view host) {
    return std::string(prefix).append(host);
  }

  void set_lost(lost_verdicts lost) {
    lost_ = std::move(lost);
    deps_.hosts->set_lost_until(lost_.until);
    is_lost_unsaved_ = true;
    flush();
  }

  void on_change(const host_record_changed& change) {
    dirty_.insert(change.host);
    if (change.evidence) {
      deps_.inbox->waiting.fetch_sub(1, std::memory_order_relaxed);
      keep(*change.evidence);
    }
    if (batch_bytes_ >= batch_bytes_max)
      return flush();
    if (!std::exchange(tick_sent_, true))
      delayed_send(this, write_interval, tick{});
  }

  /// The newest evidence of each host, of as many hosts as the settings say, the oldest leave.
  void keep(const kept_evidence& e) {
    const auto hosts_max = config_.get()->settings.evidence_hosts_max;
    auto document = encode_kept_evidence(e);
    if (hosts_max == 0 || document.size() > rocksdb::value_bytes_max)
      return deps_.hosts->drop_evidence(e.host);
    drop_older(e.host);
    kept_.emplace(e.at, e.host);
    kept_at_[e.host] = e.at;
    batch_bytes_ += document.size();
    unwritten_.push_back(e.host);
    batch_.put(key_of(evidence_prefix, e.host), document);
    while (kept_.size() > hosts_max) {
      const auto oldest = kept_.begin()->second;
      batch_.erase(key_of(evidence_prefix, oldest));
      drop_older(oldest);
      deps_.hosts->drop_evidence(oldest);
      dirty_.insert(oldest);
    }
  }

  void drop_older(const host_id& host) {
    const auto found = kept_at_.find(host);
    if (found == kept_at_.end())
      return;
    kept_.erase({found->second, host});
    kept_at_.erase(found);
  }

  /// A rename forgets the former name, but what the host has run must stay known.
  void pass_on_software(const host_id& former) {
    const auto record = deps_.hosts->find(former);
    const auto* const accepted = record && record->software ? last_acceptance(*record) : nullptr;
    if (accepted == nullptr)
      return;
    const auto config = config_.get();
    if (const auto* const now = host_with_key(*config, accepted->tpm);
        now != nullptr && now->host != former) {
      deps_.hosts->inherit_software(now->host, *record);
      dirty_.insert(now->host);
    }
  }

  void forget(const host_id& host) {
    flush();
    pass_on_software(host);
    saved_software_.erase(host);
    deps_.hosts->forget(host);
    drop_older(host);
    unsaved_boots_.erase(host);
    for (const auto prefix : {record_prefix, evidence_prefix, boots_prefix, software_prefix})
      batch_.erase(key_of(prefix, host));
    for (std::int64_t number = 0; number < std::int64_t{past_boots_max}; ++number)
      batch_.erase(history_key(host, number));
    flush();
  }

  void flush() {
    dirty_.merge(deps_.inbox->take());
    auto changed = std::exchange(dirty_, {});
    for (const auto& host : changed)
      keep_record(host);
    if (is_lost_unsaved_)
      batch_.put(lost_verdicts_key, bj::serialize(protocol::encode(lost_)));
    if (!batch_.empty())
      keep_image_uses();
    const auto batch = std::exchange(batch_, {});
    batch_bytes_ = 0;
    if (batch.empty())
      return;
    const auto with_evidence = std::exchange(unwritten_, {});
    const auto written = deps_.store->write(batch);
    if (written) {
      is_lost_unsaved_ = false;
      return unsaved_boots_.clear();
    }
    dirty_.merge(changed);
    saved_software_.clear();
    for (const auto& host : with_evidence)
      deps_.hosts->drop_evidence(host); // Its next attestation then brings it again.
    if (deps_.complain)
      deps_.complain(written.failure());
  }

  /// A renewal changes only the record, so the much larger facts are written when they change.
  void keep_record(const host_id& host) {
    if (auto left = deps_.hosts->take_left_boots(host)) {
      auto& unsaved = unsaved_boots_[host];
      unsaved.merge(*left);
      while (unsaved.size() > past_boots_max)
        unsaved.erase(unsaved.begin());
    }
    const auto record = deps_.hosts->find(host);
    if (!record)
      return;
    batch_.put(key_of(record_prefix, host), encode_record(*record));
    if (record->software &&
        std::exchange(saved_software_[host], record->software) != record->software)
      batch_.put(key_of(software_prefix, host), as_text(encode_software_record(*record->software)));
    const auto unsaved = unsaved_boots_.find(host);
    if (unsaved == unsaved_boots_.end())
      return;
    batch_.put(key_of(boots_prefix, host), encode_boots(*record));
    for (const auto& [number, boot] : unsaved->second)
      batch_.put(history_key(host, number), encode_past_boot(boot, number));
  }

  /// A new boot replaces the oldest one, so the history is never read in order to write it.
  static std::string history_key(const host_id& host, std::int64_t number) {
    return key_of(history_prefix, host) + "/" +
           std::to_string(number % std::int64_t{past_boots_max});
  }

  result<json_document> past_boots_of(const host_id& host) {
    flush();
    const auto record = deps_.hosts->find(host);
    if (!record)
      return make_error(errc::not_found, "this node has not seen that host");
    protocol::boot_history out{host, {}};
    if (auto last = last_accepted_boot(*record, *config_.get()))
      out.boots.push_back(*std::move(last));
    const auto oldest =
        std::max<std::int64_t>(record->boots_left - std::int64_t{past_boots_max}, 0);
    for (auto number = record->boots_left; number-- > oldest;) {
      CUSTOS_TRY(const auto found, deps_.store->get(history_key(host, number)));
      if (auto boot = decode_past_boot(found ? as_text(*found) : "", number);
          boot && has_tpm(*config_.get(), host, boot->tpm))
        out.boots.push_back(*std::move(boot));
    }
    return json_document{bj::serialize(protocol::encode(out))};
  }

  void keep_image_uses() {
    for (const auto& [image, at] : deps_.hosts->images_last_attested())
      if (std::exchange(kept_uses_[image], at) != at)
        batch_.put(key_of(image_use_prefix, image), std::to_string(at));
  }

  result<kept_evidence> load(const host_id& host) const {
    CUSTOS_TRY(const auto found, deps_.store->get(key_of(evidence_prefix, host)));
    const auto record = deps_.hosts->find(host);
    // If the newest evidence was dropped, the store has that of an earlier boot.
    if (!found || (record && record->evidence_sha256.empty()))
      return make_error(errc::not_found, "no evidence of host " + host + " is kept on this node");
    CUSTOS_TRY(auto kept, decode_kept_evidence(host, as_text(*found)));
    // Equal evidence is stored once, but another node may have seen a different boot in between.
    if (record && record->last.authentic)
      kept.at = std::max(kept.at, record->last.at);
    return kept;
  }

  bj::object with_boot_order(const host_id& host, bj::object document) const {
    const auto record = deps_.hosts->find(host);
    return record ? protocol::with_boot_order(std::move(document), *record) : std::move(document);
  }

  result<json_document> explain_one(const host_id& host) {
    flush();
    CUSTOS_TRY(const auto kept, load(host));
    return json_document{bj::serialize(with_boot_order(
        host,
        explain(kept, make_context(config_.get(), deps_.ak_ca, deps_.now(), deps_.former_ak_cas),
                last_accepted_in(deps_.hosts->find(host), *config_.get()))))};
  }

  result<refused_boot> boot_refused_of(const host_id& host) {
    flush();
    CUSTOS_TRY(const auto kept, load(host));
    return boot_to_accept(
        kept, make_context(config_.get(), deps_.ak_ca, deps_.now(), deps_.former_ak_cas),
        last_accepted_in(deps_.hosts->find(host), *config_.get()));
  }

  result<json_document> simulate_all(const simulate_changes& call) {
    flush();
    CUSTOS_TRY(auto changed, deps_.preview(config_.get(), call.changes));
    const auto before = make_context(config_.get(), deps_.ak_ca, deps_.now(), deps_.former_ak_cas);
    const auto after =
        make_context(std::move(changed), deps_.ak_ca, deps_.now(), deps_.former_ak_cas);
    protocol::simulation out;
    std::size_t judged = 0;
    for (const auto& [at, host] : kept_) {
      if (!call.hosts.empty() && !std::ranges::binary_search(call.hosts, host))
        continue;
      auto kept = load(host);
      if (!kept) // one document that does not read must not hide the others
        continue;
      const auto s = simulate(*kept, before, after);
      ++judged;
      out.would_fail += s.before.ok() && !s.after.ok() ? 1 : 0;
      if (out.hosts.size() < simulated_hosts_max)
        out.hosts.emplace_back(with_boot_order(host, s.document()));
    }
    const auto known = deps_.hosts->size();
    out.without_evidence = static_cast<std::int64_t>(known > judged ? known - judged : 0);
    return json_document{bj::serialize(protocol::encode(out))};
  }

  host_records_dependencies deps_;
  config_reader config_;
  /// Whose evidence is kept, by when it came.
  std::set<std::pair<std::int64_t, host_id>> kept_;
  lost_verdicts lost_;
  bool is_lost_unsaved_ = false;
  std::unordered_map<host_id, std::int64_t> kept_at_;
  std::map<std::string, std::int64_t> kept_uses_;
  std::set<host_id> dirty_;
  /// The hosts whose facts have to be written, each with the boots that it has left since.
  std::map<host_id, numbered_boots> unsaved_boots_;
  std::unordered_map<host_id, std::shared_ptr<const software_record>> saved_software_;
  rocksdb::write_batch batch_;
  std::vector<host_id> unwritten_; ///< The hosts whose evidence is in the batch.
  std::size_t batch_bytes_ = 0;
  bool tick_sent_ = false;
};

/// Stores that the node runs, and returns what it may have lost. Fails if the store cannot be read.
result<lost_verdicts> note_start(const host_records_dependencies& given) {
  CUSTOS_TRY(const auto found, given.store->get(lost_verdicts_key));
  std::optional<lost_verdicts> stored;
  if (const auto document = json::parsed_object(found ? as_text(*found) : ""))
    stored = protocol::decode<lost_verdicts>(*document);
  auto out = after_start(stored, given.has_run_before && given.hosts->size() == 0, given.now());
  given.hosts->set_lost_until(out.until);
  rocksdb::write_batch batch;
  batch.put(lost_verdicts_key, bj::serialize(protocol::encode(out)));
  // A full disk must not keep the node from releasing keys.
  if (const auto written = given.store->write(batch); !written && given.complain)
    given.complain(written.failure());
  return out;
}

} // namespace

result<host_records_api> spawn_host_records(caf::actor_system& system,
                                            host_records_dependencies given, bool detached) {
  std::set<std::pair<std::int64_t, host_id>> kept;
  boots_reader boots;
  CUSTOS_TRY(const auto entries, given.store->scan(record_prefix));
  for (const auto& entry : entries) {
    const auto host = std::string_view(entry.key).substr(record_prefix.size());
    CUSTOS_TRY(auto record, decode_record(host, as_text(entry.value)));
    CUSTOS_TRY(const auto facts, given.store->get(std::string(boots_prefix).append(host)));
    boots.complete(record, facts ? as_text(*facts) : std::string_view());
    if (record.software_at != 0) {
      CUSTOS_TRY(const auto stored, given.store->get(std::string(software_prefix).append(host)));
      CUSTOS_TRY(auto software, decode_software_record(stored ? byte_view(*stored) : byte_view()));
      record.software = std::make_shared<const software_record>(std::move(software));
    }
    if (!record.evidence_sha256.empty())
      kept.emplace(record.last.at, record.host);
    given.hosts->restore(std::move(record));
  }
  CUSTOS_TRY(const auto uses, given.store->scan(image_use_prefix));
  for (const auto& entry : uses)
    if (const auto at = text::number_of<std::int64_t>(as_text(entry.value)))
      given.hosts->saw_image(entry.key.substr(image_use_prefix.size()), *at);
  CUSTOS_TRY(const auto lost, note_start(given));
  if (detached)
    return host_records_api(
        system.spawn<host_records_actor, caf::detached>(std::move(given), std::move(kept), lost));
  return host_records_api(
      system.spawn<host_records_actor>(std::move(given), std::move(kept), lost));
}

bool record_inbox::note(const host_id& host) {
  const std::lock_guard guard(mutex_);
  const bool first = changed_.empty();
  changed_.insert(host);
  return first;
}

std::set<host_id> record_inbox::take() {
  const std::lock_guard guard(mutex_);
  return std::exchange(changed_, {});
}

std::function<void(const host_id&, std::shared_ptr<const kept_evidence>)>
record_changes(const host_records_api& records, std::shared_ptr<host_table> hosts,
               std::shared_ptr<record_inbox> inbox) {
  return [records, hosts = std::move(hosts), inbox = std::move(inbox)](
             const host_id& host, std::shared_ptr<const kept_evidence> evidence) {
    if (!evidence) {
      if (inbox->note(host))
        caf::anon_send(records, host_record_changed{host, nullptr});
      return;
    }
    if (inbox->waiting.fetch_add(1, std::memory_order_relaxed) >= pending_changes_max) {
      inbox->waiting.fetch_sub(1, std::memory_order_relaxed);
      inbox->dropped.fetch_add(1, std::memory_order_relaxed);
      hosts->drop_evidence(host); // it is to be offered again
      return;
    }
    caf::anon_send(records, host_record_changed{host, std::move(evidence)});
  };
}

} // namespace custos::attestation
