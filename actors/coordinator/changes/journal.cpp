#include "actors/coordinator/changes/journal.hpp"

#include "actors/coordinator/actor_store.hpp"
#include "actors/coordinator/changes/step_text.hpp"
#include "adapters/json/json.hpp"

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::int64_t undo_s = undo_days * 86400;
constexpr std::int64_t change_stays_open_s = 3600;
constexpr std::size_t summarized_steps_max = 4;
constexpr std::size_t tasks_of_change_max = 32;
constexpr unsigned expired_at_once_max = 16;
constexpr const char* journal_range_key = "change-numbers";
constexpr const char* journal_prefix = "change/";

std::string sortable(std::uint64_t number) {
  const auto digits = std::to_string(number);
  return std::string(20 - digits.size(), '0') + digits;
}

std::string steps_prefix(std::uint64_t number) {
  return "change-step/" + sortable(number) + "/";
}

std::string former_key_marker(const std::string& cluster, const std::string& provider,
                              const std::string& id) {
  return "former-primary-key/" + cluster + "/" + provider + "/" + protocol::digest_of_document(id);
}

bj::object journal_document(byte_view value) {
  return json::parsed_object(as_text(value), value.size()).value_or(bj::object());
}

void add_step_text(numbered_change& change, const change_step& step) {
  if (change.steps > summarized_steps_max)
    return;
  const auto* const separator = change.steps == 0 ? "" : ", ";
  const bool is_named = change.steps < summarized_steps_max;
  // An earlier release may have begun the change.
  if (change.description.empty())
    change.description = change.summary;
  change.summary.append(separator).append(is_named ? summary_of_step(step) : "and more");
  change.description.append(separator).append(is_named ? description_of_step(step) : "and more");
}

/// Returns whether the step writes a quarantine that the flag of another step describes already.
bool follows_flag(const change_step& step, const std::vector<change_step>& all) {
  return step.kind == to_string(object_kind::quarantine) &&
         std::ranges::any_of(all, [&step](const change_step& other) {
           return other.kind == to_string(object_kind::host) && other.name == step.name &&
                  other.before && other.after &&
                  json::is_true(*other.before, "quarantined") !=
                      json::is_true(*other.after, "quarantined");
         });
}

void put_change(rocksdb::write_batch& batch, const numbered_change& change) {
  batch.put(journal_prefix + sortable(change.number), bj::serialize(protocol::encode(change)));
}

} // namespace

std::optional<change_journal> change_journal::of(const coordinator_ports& ports) {
  auto store = history_store(ports);
  return store ? std::optional(change_journal(std::move(store))) : std::nullopt;
}

result<numbered_change> change_journal::find(std::uint64_t number) const {
  CUSTOS_TRY(const auto found, store_->get(journal_prefix + sortable(number)));
  return protocol::decode<numbered_change>(journal_document(found.value_or(bytes())));
}

result<std::uint64_t> change_journal::take_number(std::int64_t now,
                                                  rocksdb::write_batch& batch) const {
  CUSTOS_TRY(const auto stored, store_->get(journal_range_key));
  const auto range = journal_document(stored.value_or(bytes()));
  auto expired = static_cast<std::uint64_t>(json::number_of(range, "expired"));
  const auto next = static_cast<std::uint64_t>(json::number_of(range, "last")) + 1;
  for (unsigned i = 0; i < expired_at_once_max && expired + 1 < next; ++i) {
    CUSTOS_TRY(const auto oldest, find(expired + 1));
    if (now - oldest.at < undo_s && next - expired <= journal_changes_max)
      break;
    batch.erase(journal_prefix + sortable(++expired));
    for (std::uint64_t step = 0; step < oldest.steps; ++step)
      batch.erase(steps_prefix(expired) + sortable(step));
  }
  batch.put(journal_range_key, bj::serialize(bj::object{{"expired", expired}, {"last", next}}));
  return next;
}

result<std::uint64_t> change_journal::add(const numbered_change& change,
                                          const std::vector<change_step>& steps) {
  rocksdb::write_batch batch;
  CUSTOS_TRY(auto whole, find(change.number));
  if (whole.number == 0 || whole.user != change.user || whole.undone_by != 0 ||
      change.at - whole.at > change_stays_open_s) {
    whole = change;
    CUSTOS_TRY(whole.number, take_number(change.at, batch));
  } else if (whole.tasks.size() < tasks_of_change_max) {
    whole.tasks.insert(whole.tasks.end(), change.tasks.begin(), change.tasks.end());
  }
  if (whole.final.empty())
    whole.final = change.final;
  if (whole.data_keys.empty())
    whole.data_keys = change.data_keys;
  for (const auto& step : steps) {
    if (std::ranges::count(whole.kinds, step.kind) == 0)
      whole.kinds.push_back(step.kind);
    if (!follows_flag(step, steps))
      add_step_text(whole, step);
    batch.put(steps_prefix(whole.number) + sortable(whole.steps++),
              bj::serialize(protocol::encode(step)));
    if (step.before && step.after && step.before->contains("primary_key_id"))
      batch.put(
          former_key_marker(step.cluster, step.name, json::text_of(*step.before, "primary_key_id")),
          std::to_string(whole.number));
  }
  put_change(batch, whole);
  // The end of the task flushes it.
  CUSTOS_CHECK(store_->write(batch, rocksdb::durability::buffered));
  return whole.number;
}

result<std::vector<numbered_change>> change_journal::list(std::int64_t now) const {
  CUSTOS_TRY(const auto entries, store_->scan(journal_prefix));
  std::vector<numbered_change> out;
  for (const auto& entry : entries)
    if (auto one = protocol::decode<numbered_change>(journal_document(entry.value));
        now - one.at < undo_s)
      out.push_back(std::move(one));
  return out;
}

result<std::vector<change_step>> change_journal::steps_of(std::uint64_t number) const {
  CUSTOS_TRY(const auto entries, store_->scan(steps_prefix(number)));
  std::vector<change_step> out;
  for (const auto& entry : entries)
    out.push_back(protocol::decode<change_step>(journal_document(entry.value)));
  return out;
}

result<void> change_journal::mark_undone(std::uint64_t number, std::uint64_t by) {
  CUSTOS_TRY(auto undone, find(number));
  CUSTOS_TRY(auto undoing, find(by));
  if (undone.number == 0 || undoing.number == 0)
    return {};
  undone.undone_by = by;
  undoing.undoes = number;
  rocksdb::write_batch batch;
  put_change(batch, undone);
  put_change(batch, undoing);
  return store_->write(batch);
}

result<void> change_journal::caution_quarantines(const std::string& cluster,
                                                 const std::string& host,
                                                 const std::string& caution, std::int64_t now) {
  const auto holds_quarantine = [](const std::string& kind) {
    return kind == to_string(object_kind::quarantine) || kind == to_string(object_kind::host);
  };
  const auto shuts_host_out = [&](const change_step& step) {
    return step.cluster == cluster && step.name == host && step.after &&
           (step.kind == to_string(object_kind::quarantine) ||
            json::is_true(*step.after, "quarantined"));
  };
  CUSTOS_TRY(auto all, list(now));
  for (auto& change : all) {
    if (change.undone_by != 0 || std::ranges::none_of(change.kinds, holds_quarantine))
      continue;
    CUSTOS_TRY(const auto steps, steps_of(change.number));
    if (std::ranges::none_of(steps, shuts_host_out))
      continue;
    change.caution = caution;
    rocksdb::write_batch batch;
    put_change(batch, change);
    CUSTOS_CHECK(store_->write(batch));
  }
  return {};
}

result<bool> change_journal::was_primary_key(const std::string& cluster,
                                             const std::string& provider,
                                             const std::string& id) const {
  CUSTOS_TRY(const auto found, store_->get(former_key_marker(cluster, provider, id)));
  return found.has_value();
}

} // namespace custos::coordinator
