#include "actors/coordinator/people/key_lists.hpp"

#include "adapters/json/json.hpp"
#include "messages/config_commands.hpp"

#include <algorithm>

namespace custos::coordinator {

namespace {

constexpr std::size_t noted_uses_max = 16384;

} // namespace

bool key_lists::copy::covers(const crypto::certificate& peer) const {
  if (protocol::listed_key(peer, view) != nullptr)
    return true;
  crypto::verify_options options;
  options.use = crypto::purpose::tls_client;
  // The caller judges the dates. A time at which both were valid leaves only the signature.
  options.now = peer.not_before();
  for (const auto& one : ca)
    options.now = std::max(options.now, one.not_before());
  return !ca.empty() && crypto::verify_chain(peer, {}, ca, options).ok();
}

std::shared_ptr<const key_lists::copy>
key_lists::copy_of(protocol::key_list list, std::uint64_t request, std::int64_t changed) {
  auto out = std::make_shared<copy>();
  out->view.key_policies[list.policy.name] = list.policy;
  for (const auto& key : list.keys)
    out->view.accepted_keys[key.name] = key;
  if (auto ca = crypto::certificates_from_pem(as_bytes(list.ca)))
    out->ca = *std::move(ca);
  out->list = std::move(list);
  out->request = request;
  out->changed = changed;
  return out;
}

result<std::shared_ptr<key_lists>> key_lists::open(std::shared_ptr<rocksdb::kv_store> store) {
  CUSTOS_TRY(const auto entries, store->scan(key_list_prefix));
  state loaded;
  for (const auto& entry : entries) {
    const auto document = json::parsed_object(as_text(entry.value), rocksdb::value_bytes_max);
    if (!document)
      return make_error(errc::corrupted, entry.key + ": expected a JSON object");
    loaded.copies[entry.key.substr(std::string_view(key_list_prefix).size())] = copy_of(
        protocol::decode<protocol::key_list>(*document), 0, json::number_of(*document, "changed"));
  }
  auto out = std::make_shared<key_lists>();
  out->store_ = std::move(store);
  out->state_.change([&loaded](state& s) { s = std::move(loaded); });
  return out;
}

result<void> key_lists::move_restored(rocksdb::kv_store& from, rocksdb::kv_store& to) {
  CUSTOS_TRY(const auto restored, from.scan(key_list_prefix));
  rocksdb::write_batch added;
  rocksdb::write_batch erased;
  for (const auto& entry : restored) {
    added.put(entry.key, entry.value);
    erased.erase(entry.key);
  }
  if (restored.empty())
    return {};
  CUSTOS_CHECK(to.write(added));
  return from.write(erased);
}

result<std::vector<rocksdb::kv_entry>> key_lists::entries() const {
  return store_->scan(key_list_prefix);
}

bool key_lists::vouch_for(const crypto::certificate& peer) {
  const auto issued = protocol::offline_time_of(peer);
  const auto current = state_.load();
  if (issued == 0 || std::ranges::any_of(current->copies, [issued](const auto& one) {
        return issued < one.second->changed;
      }))
    return false;
  const std::lock_guard guard(mutex_);
  vouched_.insert(protocol::entry_for(peer).name);
  return true;
}

result<void> key_lists::check(const crypto::certificate& peer, std::int64_t now) const {
  const auto current = state_.load();
  for (const auto& [cluster, one] : current->copies) {
    auto accepted = protocol::check_accepted(peer, one->view, now);
    if (accepted || !one->covers(peer))
      continue;
    // While the nodes are away, only the coordinator knows that a key is in use.
    const auto* const key = protocol::listed_key(peer, one->view);
    const std::lock_guard guard(mutex_);
    if (vouched_.contains(protocol::entry_for(peer).name))
      continue;
    const auto found = key == nullptr ? uses_.end() : uses_.find(key->name);
    if (found == uses_.end() || protocol::has_lapsed(found->second.use, one->list.policy, now))
      return accepted;
  }
  return {};
}

accepted_key& key_lists::noted(const crypto::certificate& peer) {
  auto entry = protocol::entry_for(peer);
  if (uses_.size() >= noted_uses_max && !uses_.contains(entry.name))
    uses_.clear();
  const auto name = entry.name;
  auto& found = uses_.try_emplace(name, noted_use{peer, entry}).first->second;
  found.use.generation = std::max(found.use.generation, entry.generation);
  return found.use;
}

result<void> key_lists::admit(const crypto::certificate& peer, std::int64_t now) {
  CUSTOS_CHECK(check(peer, now));
  if (is_object_name(peer.common_name())) {
    const std::lock_guard guard(mutex_);
    noted(peer).used = now;
  }
  return {};
}

result<void> key_lists::adopt(const std::string& cluster, std::uint64_t request,
                              protocol::key_list list, std::int64_t now) {
  const auto current = state_.load();
  const auto found = current->copies.find(cluster);
  if (found != current->copies.end() && found->second->request > request)
    return {};
  auto document = protocol::encode(list);
  const bool is_stored =
      found != current->copies.end() && protocol::encode(found->second->list) == document;
  const auto changed = is_stored ? found->second->changed : now;
  document["changed"] = changed;
  // The new list counts even if it cannot be stored.
  state_.change([&](state& s) { s.copies[cluster] = copy_of(std::move(list), request, changed); });
  {
    const std::lock_guard guard(mutex_);
    vouched_.clear();
  }
  if (is_stored || !store_)
    return {};
  rocksdb::write_batch batch;
  batch.put(key_list_prefix + cluster, boost::json::serialize(document));
  return store_->write(batch);
}

result<void> key_lists::keep_only(const std::vector<std::string>& clusters) {
  const auto is_gone = [&clusters](const auto& one) {
    return std::ranges::count(clusters, one.first) == 0;
  };
  rocksdb::write_batch batch;
  const auto current = state_.load();
  for (const auto& one : current->copies)
    if (is_gone(one))
      batch.erase(key_list_prefix + one.first);
  if (!batch.empty() && store_)
    CUSTOS_CHECK(store_->write(batch));
  state_.change([&](state& s) { std::erase_if(s.copies, is_gone); });
  return {};
}

std::vector<accepted_key> key_lists::uses_missing_in(const copy& known) const {
  std::vector<noted_use> candidates;
  if (known.list.is_kept) {
    const std::lock_guard guard(mutex_);
    for (const auto& [name, one] : uses_)
      if (protocol::after_use(one.use, known.view))
        candidates.push_back(one);
  }
  std::vector<accepted_key> out;
  for (auto& one : candidates)
    if (known.covers(one.peer))
      out.push_back(std::move(one.use));
  return out;
}

std::optional<protocol::key_list> key_lists::list_of(const std::string& cluster) const {
  const auto current = state_.load();
  const auto found = current->copies.find(cluster);
  if (found == current->copies.end())
    return std::nullopt;
  auto view = found->second->view;
  for (const auto& use : uses_missing_in(*found->second))
    if (const auto after = protocol::after_use(use, view))
      view.accepted_keys[after->name] = *after;
  auto out = found->second->list;
  out.keys.clear();
  for (const auto& [name, key] : view.accepted_keys)
    out.keys.push_back(key);
  return out;
}

std::vector<accepted_key> key_lists::unreported_uses(const std::string& cluster) const {
  const auto current = state_.load();
  const auto found = current->copies.find(cluster);
  return found == current->copies.end() ? std::vector<accepted_key>()
                                        : uses_missing_in(*found->second);
}

bool key_lists::requires_code() const {
  const auto current = state_.load();
  return std::ranges::any_of(current->copies,
                             [](const auto& one) { return one.second->list.policy.requires_code; });
}

void key_lists::unlock(const crypto::certificate& peer, std::int64_t until) {
  const std::lock_guard guard(mutex_);
  noted(peer).unlocked_until = until;
}

bool key_lists::is_unlocked(const crypto::certificate& peer, std::int64_t now) const {
  const auto current = state_.load();
  for (const auto& [cluster, one] : current->copies)
    if (const auto* const key = protocol::listed_key(peer, one->view);
        key != nullptr && protocol::is_unlocked_until(key->unlocked_until, now))
      return true;
  const auto name = protocol::entry_for(peer).name;
  const std::lock_guard guard(mutex_);
  const auto found = uses_.find(name);
  return found != uses_.end() && protocol::is_unlocked_until(found->second.use.unlocked_until, now);
}

} // namespace custos::coordinator
