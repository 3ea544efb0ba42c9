#include "runtime/node/register_keeper.hpp"

#include "actors/keyprovider/register/register_listing.hpp"
#include "cluster/store/register_place.hpp"
#include "messages/protocol/keyprovider/register/entry_batch.hpp"
#include "runtime/program/log.hpp"

#include <future>

namespace custos::runtime {

namespace {

using keyprovider::register_entry;

/// The store has each entry as JSON, under this prefix and its position.
using cluster::register_store_prefix;

/// Earlier releases ignore this entry of the store.
constexpr const char* refused_keys_store_key = "refused-keys";

constexpr std::chrono::milliseconds register_interval{500};
/// A removal reaches the replicated log within this time, or not at all.
constexpr std::chrono::seconds leaving_time_max{15};
constexpr std::chrono::seconds membership_check_interval{1};
/// A node that was away for longer than this can bring a forgotten entry back.
constexpr std::int64_t forgotten_marker_life_ms = 90LL * 24 * 3600 * 1000;

std::int64_t register_time_ms() {
  const auto since = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<std::chrono::milliseconds>(since).count();
}

bool is_expired_marker(const register_entry& entry) {
  return entry.is_forgotten() && entry.forgotten_ms < register_time_ms() - forgotten_marker_life_ms;
}

} // namespace

register_keeper::register_keeper(std::shared_ptr<rocksdb::kv_store> store,
                                 std::shared_ptr<const config_cell> config, register_member self,
                                 register_peers peers)
    : store_(std::move(store)), config_(std::move(config)),
      inbox_(std::make_shared<keyprovider::register_inbox>(register_time_ms)),
      self_(std::move(self)),
      instance_(crypto::hex(crypto::random_bytes(keyprovider::key_id_digits / 2))),
      table_({}, inbox_->roots()), sender_(std::make_unique<register_sender>(
                                       thread_, table_, documents_, std::move(peers), instance_)) {
  inbox_->roots()->set_loading(true);
  thread_.post([this] {
    if (const auto loaded = load(); !loaded)
      log_error("key_register.read_failed", {{"detail", loaded.failure().message}});
    inbox_->roots()->set_loading(false);
    if (const auto loaded = load_refusals(); !loaded)
      log_error("key_register.read_failed", {{"detail", loaded.failure().message}});
    saved_ = table_.last_change();
    saved_refusals_ = table_.refusals().last_change();
    timer_ = thread_.after(register_interval, [this] { work_periodically(); });
  });
}

void register_keeper::stop() {
  if (!sender_)
    return;
  const auto sent = std::make_shared<std::promise<void>>();
  thread_.post([this, sent] {
    take_notes();
    sender_->flush([sent] { sent->set_value(); });
  });
  sent->get_future().wait();
  thread_.stop();
  take_notes();
  save_or_complain();
  timer_.reset();
  leaving_timer_.reset();
  sender_.reset();
  thread_.clear();
}

result<void> register_keeper::load() {
  rocksdb::write_batch expired;
  std::size_t damaged = 0;
  CUSTOS_CHECK(store_->visit(register_store_prefix, [&](std::string_view key, byte_view value) {
    const auto document = json::parsed_object(as_text(value));
    if (!document)
      ++damaged;
    else if (const auto entry = protocol::decode<register_entry>(*document);
             is_expired_marker(entry))
      expired.erase(std::string(key));
    else
      table_.receive(entry);
    return result<void>();
  }));
  if (damaged != 0)
    return make_error(errc::corrupted, std::to_string(damaged) + " entries cannot be read");
  return expired.empty() ? result<void>() : store_->write(expired);
}

result<void> register_keeper::load_refusals() {
  CUSTOS_TRY(const auto stored, store_->get(refused_keys_store_key));
  if (!stored)
    return {};
  const auto document = json::parsed_object(as_text(*stored));
  if (!document)
    return make_error(errc::corrupted, "the list of refused keys cannot be read");
  for (auto& one : protocol::decode<keyprovider::refused_key_list>(*document).refusals)
    table_.restore(std::move(one));
  return {};
}

void register_keeper::work_periodically() {
  take_notes();
  sender_->send_changes();
  save_or_complain();
  documents_.clear();
  timer_ = thread_.after(register_interval, [this] { work_periodically(); });
}

void register_keeper::take_notes() {
  for (const auto& note : inbox_->take())
    table_.add(note);
}

void register_keeper::set_leaving(std::string node, bool is_leaving, std::function<void()> done) {
  thread_.post([this, node = std::move(node), is_leaving] {
    if (node == self_.name)
      note_own_removal(is_leaving);
    else
      sender_->announce_leaving(node, is_leaving);
  });
  when_current([this, done = std::move(done)] { sender_->flush(done); });
}

void register_keeper::note_own_removal(bool is_leaving) {
  if (!is_leaving) {
    if (removals_open_ == 0)
      return;
    if (--removals_open_ == 0)
      inbox_->set_leaving(false);
    return;
  }
  ++removals_begun_;
  ++removals_open_;
  inbox_->set_leaving(true);
  resume_if_member_after(leaving_time_max);
  boost::json::array uses;
  const auto config = config_->load();
  for (const auto& [provider, settings] : config->key_providers)
    for (const auto& one : self_.uses->of(provider))
      uses.emplace_back(keyprovider::encode_uses(one));
  sender_->hand_over(std::move(uses));
}

/// A removal that has timed out can take effect as soon as the cluster has a majority again, so
/// time alone does not prove that this node stays.
void register_keeper::resume_if_member_after(std::chrono::seconds delay) {
  const auto decide = [this, begun = removals_begun_](bool is_member) {
    if (begun != removals_begun_ || removals_open_ == 0)
      return;
    if (!is_member)
      return resume_if_member_after(membership_check_interval);
    removals_open_ = 0;
    inbox_->set_leaving(false);
  };
  leaving_timer_ = thread_.after(delay, [this, decide] {
    self_.confirm_membership(
        [this, decide](bool is_member) { thread_.post(std::bind_front(decide, is_member)); });
  });
}

result<void> register_keeper::save() {
  while (saved_ != table_.last_change()) {
    const auto changes = table_.changes_after(saved_, false);
    // The store takes keys faster in their order.
    std::vector<std::pair<std::string, std::size_t>> keys;
    keys.reserve(changes.entries.size());
    for (const auto* const entry : changes.entries)
      keys.emplace_back(std::string(register_store_prefix).append(entry->position()), keys.size());
    std::ranges::sort(keys);
    rocksdb::write_batch batch;
    for (auto& [key, i] : keys)
      batch.put(std::move(key), documents_.of(changes.numbers[i], *changes.entries[i]));
    // A sync would compete with the audit log's, for which keys wait. Other nodes have the entries.
    CUSTOS_CHECK(store_->write(batch, rocksdb::durability::buffered));
    saved_ = changes.last;
  }
  if (const auto& refusals = table_.refusals(); saved_refusals_ != refusals.last_change()) {
    keyprovider::refused_key_list list;
    for (const auto& [position, one] : refusals.all())
      list.refusals.push_back(one);
    rocksdb::write_batch batch;
    batch.put(refused_keys_store_key, boost::json::serialize(protocol::encode(list)));
    CUSTOS_CHECK(store_->write(batch, rocksdb::durability::buffered));
    saved_refusals_ = refusals.last_change();
  }
  return {};
}

void register_keeper::save_or_complain() {
  const auto saved = save();
  if (!saved && !has_complained_)
    log_error("key_register.write_failed", {{"detail", saved.failure().message}});
  has_complained_ = !saved;
}

void register_keeper::when_current(std::function<void()> work) {
  thread_.dispatch([this, work = std::move(work)] {
    sender_->gather([this, work] {
      take_notes();
      work();
    });
  });
}

template <class T, class Work>
void register_keeper::serve(gateway::callback<T> done, Work work) {
  thread_.serve(waiting_, std::move(done),
                [this, work = std::move(work)](const gateway::callback<T>& reply) {
                  when_current([work, reply] { work(reply); });
                });
}

result<std::string> register_keeper::list(const keyprovider::register_query& query) {
  auto page = keyprovider::list_register(table_, *config_->load(), query);
  if (const auto dropped = inbox_->dropped(); dropped != 0)
    page.warnings.push_back(std::to_string(dropped) +
                            " key requests were not recorded, because a node was overloaded");
  if (has_complained_)
    page.warnings.emplace_back("a node cannot write the register to its disk");
  return boost::json::serialize(protocol::encode(page));
}

void register_keeper::publish(const char* verb, std::size_t entries,
                              const gateway::callback<std::string>& done) {
  if (const auto saved = save(); !saved)
    return done(saved.failure());
  sender_->flush([done, verb, entries] {
    done(boost::json::serialize(boost::json::object{{verb, entries}}));
  });
}

void register_keeper::receive(std::string_view body, const gateway::callback<std::string>& done) {
  auto batch = keyprovider::read_entry_batch(body);
  if (!batch)
    return done(make_error(errc::malformed, "expected a JSON object with entries of the register"));
  const auto* const document = &batch->others;
  const auto& leaving = json::object_of(*document, "leaving");
  if (leaving.contains(self_.name))
    note_own_removal(json::is_true(leaving, self_.name));
  for (const auto& encoded : json::texts_of(*document, "uses")) {
    const auto uses = keyprovider::decode_uses(encoded);
    if (!uses)
      return done(uses.failure());
    self_.uses->inherit(*uses);
  }
  take_notes();
  const auto before = table_.last_change();
  for (auto& [entry, text] : batch->entries)
    if (!is_expired_marker(entry) && table_.receive(std::move(entry)))
      documents_.add(table_.last_change(), text);
  const auto number = [&](const char* name) {
    return static_cast<std::uint64_t>(json::number_of(*document, name));
  };
  sender_->note_batch({json::text_of(*document, "instance").substr(0, keyprovider::key_id_digits),
                       number("through"), number("settled")},
                      before);
  const auto acknowledge = [this, done] {
    done(boost::json::serialize(boost::json::object{{"instance", instance_}}));
  };
  if (!json::is_true(*document, "flush"))
    return acknowledge();
  sender_->note_caller(json::text_of(*document, "instance"));
  if (json::is_true(leaving, self_.name)) // The gathering carries the uses.
    sender_->flush([this, acknowledge] { when_current(acknowledge); });
  else
    sender_->flush(acknowledge);
}

gateway::key_register_ports register_keeper::ports() {
  using answer = gateway::callback<std::string>;
  gateway::key_register_ports out;
  out.list = [this](const keyprovider::register_query& query, answer done) {
    serve(std::move(done), [this, query](const answer& reply) { reply(list(query)); });
  };
  out.count = [this](std::string provider, gateway::callback<keyprovider::registered_keys> done) {
    serve(std::move(done), [this, provider = std::move(provider)](const auto& reply) {
      const auto found = table_.counts().find(provider);
      auto counted =
          found == table_.counts().end() ? keyprovider::registered_keys() : found->second;
      counted.is_full = !table_.warnings().empty();
      reply(std::move(counted));
    });
  };
  out.forget = [this](std::string id, std::string host, answer done) {
    serve(std::move(done), [this, id = std::move(id), host = std::move(host)](const answer& reply) {
      publish("forgotten", table_.forget(id, host, register_time_ms()), reply);
    });
  };
  out.move = [this](keyprovider::register_move wanted, answer done) {
    serve(std::move(done), [this, wanted = std::move(wanted)](const answer& reply) {
      publish("moved", table_.move(wanted, register_time_ms()), reply);
    });
  };
  out.inspect = [this](gateway::callback<const keyprovider::register_table*> done) {
    when_current([this, done = std::move(done)] { done(&table_); });
  };
  out.receive = [this](crypto::wiped_text entries, answer done) {
    thread_.serve(
        receiving_, std::move(done),
        [this, entries = std::move(entries)](const answer& reply) { receive(entries, reply); });
  };
  return out;
}

} // namespace custos::runtime
