#include "actors/host/keys/kept_keys_actor.hpp"

#include "actors/host/awaiting_actor.hpp"
#include "actors/host/keys/kept_key.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/crypto/providers.hpp"
#include "messages/config.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <boost/json.hpp>
#include <map>
#include <set>

namespace custos::host {

namespace {

constexpr std::string_view kept_prefix = "kept/";
/// Less than a consumer waits, so that there is time for the TPM after it.
constexpr std::chrono::seconds node_patience{20};
constexpr std::chrono::seconds agent_budget{600};
constexpr std::chrono::seconds sealing_budget{600};
constexpr std::chrono::hours renewal_interval{1};
constexpr std::chrono::seconds review_interval_min{10};
constexpr std::chrono::seconds saving_interval{1};
constexpr std::uint64_t saving_tick = 1;
/// The store has the last `shut_out` that has ended the keys.
constexpr const char* shut_out_store_key = "shut-out";

/// What is known of a ciphertext. It outlives its key while uses of that are not reported.
struct kept_entry {
  std::string provider;
  rewrap_item item;
  std::optional<kept_key> key;
  /// There once the key is known to be sealed to this boot. Keys of other boots run out.
  crypto::secret_ptr lease_key = {};
};

std::string entry_name(const request_key& r) {
  // FIPS mode refuses short keys. HMAC pads its key with zeros, so this changes no name.
  auto key = r.ciphertext;
  key.resize(std::max(key.size(), crypto::hmac_key_bytes_min));
  return std::string(kept_prefix) +
         crypto::hex(crypto::hmac_sha256(key, {as_bytes(r.provider + "/"), r.context}));
}

std::string entry_document(const kept_entry& e) {
  auto out = gateway::json_of(e.item);
  out["provider"] = e.provider;
  if (e.key)
    out["key"] = json_of(*e.key);
  return json::canonical(out);
}

result<kept_entry> read_kept_entry(std::string_view document) {
  CUSTOS_TRY(auto o, json::parse_object(document));
  kept_entry out;
  CUSTOS_TRY(out.provider, o.string("provider", object_name_bytes_max));
  CUSTOS_TRY(out.item, gateway::read_rewrap_item(o));
  CUSTOS_TRY(auto key, o.optional_child("key"));
  if (key) {
    CUSTOS_TRY(out.key, read_kept_key(*std::move(key)));
  }
  return out;
}

/// None for a key that no longer opens, as after its primary key was retired.
std::uint32_t days_granted(const keys_rewrapped& answer) {
  const bool is_dead = std::ranges::any_of(
      answer.keys, [](const auto& key) { return key.failure && is_dead_key(*key.failure); });
  return is_dead ? 0 : answer.days_without_node;
}

class kept_keys_actor : public kept_keys_api::base {
public:
  kept_keys_actor(caf::actor_config& config, kept_keys_dependencies given)
      : kept_keys_api::base(config), deps_(std::move(given)) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "kept_keys"; }
  void on_exit() override { save_pending(); }

  kept_keys_api::behavior_type make_behavior() override {
    load();
    follow_initramfs();
    delayed_send(this, renewal_interval, tick{});
    return {
        [this](const request_key& r) { return give(r); },
        [this](const ciphertext_replaced& c) { rename(c); },
        [this](const host_status& s) { follow(s); },
        [this](const tick& t) {
          if (t.id == saving_tick)
            return save_again();
          delayed_send(this, renewal_interval, tick{});
          begin_renewal();
        },
    };
  }

private:
  // ---- the store

  void load() {
    const auto seen =
        deps_.store->visit(kept_prefix, [this](std::string_view key, byte_view value) {
          if (auto entry = read_kept_entry(as_text(value)))
            entries_.emplace(key, *std::move(entry));
          else
            deps_.say("host.kept_key_damaged", entry.failure().message);
          return result<void>();
        });
    if (!seen)
      deps_.say("host.kept_key_damaged", seen.failure().message);
  }

  void follow_initramfs() {
    const auto known = deps_.store->get(shut_out_store_key);
    if (deps_.shut_out.empty() || (known && *known && as_text(**known) == deps_.shut_out))
      return;
    drop_all("a node has shut this host out during the boot");
    rocksdb::write_batch batch;
    batch.put(shut_out_store_key, deps_.shut_out);
    if (const auto written = unsaved_.empty() ? deps_.store->write(batch) : result<void>();
        !written)
      deps_.say("host.kept_key_not_saved", written.failure().message);
  }

  /// Makes the store agree with the entry of this name, which need not exist.
  result<void> write_entry(const std::string& name) {
    rocksdb::write_batch batch;
    if (const auto found = entries_.find(name); found != entries_.end())
      batch.put(name, entry_document(found->second));
    else
      batch.erase(name);
    return deps_.store->write(batch);
  }

  /// An entry with neither key nor events goes. A write that fails is repeated until it succeeds,
  /// because a restart would bring a dropped key back.
  result<void> save(const std::string& name) {
    if (const auto& entry = entries_.at(name); !entry.key && entry.item.events.empty())
      entries_.erase(name);
    auto written = write_entry(name);
    if (written)
      return written;
    deps_.say("host.kept_key_not_saved", written.failure().message);
    if (unsaved_.empty())
      delayed_send(this, saving_interval, tick{saving_tick});
    unsaved_.insert(name);
    return written;
  }

  void save_pending() {
    while (!unsaved_.empty() && write_entry(*unsaved_.begin()))
      unsaved_.erase(unsaved_.begin());
  }

  void save_again() {
    save_pending();
    if (!unsaved_.empty())
      delayed_send(this, saving_interval, tick{saving_tick});
  }

  /// save() has logged what went wrong, and tries again.
  void note(const std::string& name) { static_cast<void>(save(name)); }

  void drop_all(const std::string& why) {
    std::vector<std::string> names;
    for (const auto& [name, entry] : entries_)
      names.push_back(name);
    for (const auto& name : names)
      drop(name, why);
  }

  void drop(const std::string& name, const std::string& why) {
    const auto found = entries_.find(name);
    if (found == entries_.end() || !found->second.key)
      return;
    deps_.say("host.kept_key_dropped", "provider " + found->second.provider + ": " + why);
    found->second.key.reset();
    found->second.lease_key.reset();
    note(name);
  }

  void rename(const ciphertext_replaced& c) {
    const auto from = entry_name({c.provider, 0, c.before, c.context});
    const auto to = entry_name({c.provider, 0, c.after, c.context});
    const auto found = entries_.find(from);
    if (found == entries_.end() || entries_.contains(to))
      return;
    (entries_[to] = found->second).item.ciphertext = c.after;
    if (!save(to))
      return;
    found->second = {};
    note(from);
  }

  // ---- requests

  caf::result<key_ready> give(const request_key& r) {
    auto promise = make_response_promise<key_ready>();
    start(serve(r, deliver_to(promise)), [this](const result<void>& kept) {
      if (!kept)
        deps_.say("host.key_not_kept", kept.failure().message);
    });
    return promise;
  }

  /// Answers first, and then seals the key if its provider allows that. Fails if sealing fails.
  async<> serve(request_key r, std::function<void(result<key_ready>)> answer) {
    const auto name = entry_name(r);
    const auto budget = entries_.contains(name) ? node_patience : agent_budget;
    const auto k = co_await ask<key_ready>(this, deps_.agent, budget, r);
    if (!k) {
      answer(co_await do_without(name, k.failure()));
      co_return result<void>();
    }
    answer(k);
    // Nodes give days only with a key that they open, not with a new one.
    if (k->days_without_node == 0) {
      if (!k->is_unsure)
        drop(name, "it no longer lets hosts keep keys");
      co_return result<void>();
    }
    const auto known = entries_.find(name);
    if (known != entries_.end() && known->second.lease_key)
      co_return result<void>(); // sealed to this boot already, and renewed every hour
    // A node that may be behind must not bring back a key that another one has ended.
    if (k->is_unsure && (known == entries_.end() || !known->second.key))
      co_return result<void>();
    if (known == entries_.end() && entries_.size() >= kept_keys_max)
      co_return make_error(errc::forbidden,
                           "at most " + std::to_string(kept_keys_max) + " keys are kept");
    CUSTOS_CO_TRY(auto lease_key, lease_key_of(*k->key));
    const seal_to_boot seal{k->key};
    CUSTOS_CO_TRY(auto sealed, co_await ask<sealed_to_boot>(this, deps_.tpm, sealing_budget, seal));
    if (ends_kept_keys(status_))
      co_return result<void>();
    auto& entry = entries_[name];
    entry.provider = r.provider;
    entry.item.ciphertext = r.ciphertext;
    entry.item.context = r.context;
    (entry.key ? *entry.key : entry.key.emplace()).sealed = std::move(sealed);
    entry.lease_key = std::make_shared<const crypto::secret_bytes>(std::move(lease_key));
    renew(*entry.key, *entry.lease_key, deps_.clock->read(), k->days_without_node);
    if (save(name))
      deps_.say("host.key_kept",
                "provider " + r.provider + ", until " + timestamp(entry.key->until));
    co_return result<void>();
  }

  async<boot_secret> unseal(const kept_key& key) {
    return ask<boot_secret>(this, deps_.tpm, sealing_budget, key.sealed);
  }

  /// Returns the key from the TPM if the agent gave none because no node answers. Otherwise it
  /// fails with `why`.
  async<key_ready> do_without(std::string name, error why) {
    if (ends_kept_keys(why)) {
      drop(name, why.message);
      // The same key may be kept under another ciphertext, and a rule may exclude further keys.
      if (const auto now = clock().now(); now >= next_review_) {
        next_review_ = now + review_interval_min;
        begin_renewal();
      }
    }
    const auto found = entries_.find(name);
    // A node that can be reached gets its word before the TPM is asked.
    const bool has_tried = status_.state == "attested" || !status_.error.empty();
    if (found == entries_.end() || !found->second.key || !is_silence(why) || !has_tried)
      co_return why;
    const auto s = co_await unseal(*found->second.key);
    auto k = s ? use(name, s->secret) : result<key_ready>(s.failure());
    if (k)
      co_return k;
    why.message += "; " + k.failure().message;
    co_return why;
  }

  /// Accepts a key that the TPM gave back, and returns the time. Fails if its lease has ended.
  result<std::int64_t> recognise(const std::string& name, const crypto::secret_bytes& key) {
    const auto found = entries_.find(name);
    if (found == entries_.end() || !found->second.key)
      return make_error(errc::forbidden, "the key in the TPM was dropped");
    auto& entry = found->second;
    CUSTOS_TRY(const auto now, check_lease(*entry.key, key, deps_.clock->read()));
    CUSTOS_TRY(auto lease_key, lease_key_of(key));
    entry.lease_key = std::make_shared<const crypto::secret_bytes>(std::move(lease_key));
    return now;
  }

  /// No key leaves before its use is on the disk.
  result<key_ready> use(const std::string& name, const crypto::secret_ptr& key) {
    CUSTOS_TRY(const auto now, recognise(name, *key));
    auto& entry = entries_.at(name);
    add_event(entry.item.events, opened_without_node, now);
    CUSTOS_CHECK(save(name));
    deps_.say("host.kept_key_used", "provider " + entry.provider + ": no node answers");
    return key_ready{key, {}};
  }

  // ---- what nodes say

  void follow(const host_status& s) {
    status_ = s;
    if (s.state == "attested" && s.error.empty())
      return begin_renewal();
    if (ends_kept_keys(s))
      drop_all(s.error.empty() ? "the host has left its cluster" : s.error);
  }

  void begin_renewal() {
    if (std::exchange(renewing_, true))
      return;
    start(renew_all(), [this](const result<void>& outcome) {
      if (!outcome)
        deps_.say("host.kept_key_not_renewed", outcome.failure().message);
      renewing_ = false;
    });
  }

  /// Renews one key at a time, so that a host with many keys stays within its rate. Stops at the
  /// first failure that is not a refusal. Entries may come and go during every wait.
  async<> renew_all() {
    const auto kept_label = keyprovider::encode_key_label({"", "", "", true});
    std::string name;
    for (auto next = entries_.begin(); next != entries_.end(); next = entries_.upper_bound(name)) {
      name = next->first;
      if (next->second.key && !next->second.lease_key) {
        const auto s = co_await unseal(*next->second.key); // fails for a key of another boot
        // A lease that seems over may show only a wrong clock, so the node's answer decides.
        if (const auto known = entries_.find(name);
            s && known != entries_.end() && known->second.key) {
          CUSTOS_CO_TRY(auto lease_key, lease_key_of(*s->secret));
          known->second.lease_key =
              std::make_shared<const crypto::secret_bytes>(std::move(lease_key));
        }
      }
      const auto found = entries_.find(name);
      if (found == entries_.end())
        continue;
      const auto item = found->second.item;
      const call_key_service call{"POST",
                                  "/keys/v1/providers/" + found->second.provider + "/rewrap",
                                  gateway::encode_rewrap({item}), kept_label};
      const auto a = co_await ask<key_service_answer>(this, deps_.agent, node_patience, call);
      if (!a && !ends_kept_keys(a.failure()))
        co_return a.failure();
      if (!a)
        drop(name, a.failure().message);
      else if (const auto answer = gateway::decode_rewrapped(a->body))
        heard(name, item.events, *answer, a->is_unsure);
      else
        deps_.say("host.kept_key_not_renewed", answer.failure().message);
    }
    co_return result<void>();
  }

  void heard(const std::string& name, const std::vector<key_event>& told,
             const keys_rewrapped& answer, bool is_unsure) {
    const auto found = entries_.find(name);
    if (found == entries_.end())
      return;
    auto& entry = found->second;
    auto& events = entry.item.events;
    events.erase(events.begin(), std::ranges::mismatch(events, told).in1);
    // Or the old primary key would look needed for ever.
    if (answer.keys.size() == 1 && answer.keys.front().changed)
      entry.item.ciphertext = answer.keys.front().ciphertext;
    const auto days = days_granted(answer);
    if (entry.key && days == 0)
      return is_unsure ? note(name)
                       : drop(name, "it would not open this key, or no longer lets hosts keep it");
    const bool opened = answer.keys.size() == 1 && !answer.keys.front().failure;
    if (entry.key && entry.lease_key && !opened)
      deps_.say("host.kept_key_not_renewed",
                "provider " + entry.provider + ": the node could not open the key");
    else if (entry.key && entry.lease_key)
      renew(*entry.key, *entry.lease_key, deps_.clock->read(), days);
    else if (entry.key && entry.key->until <= deps_.clock->now())
      return drop(name, "it is sealed to another boot, and its time is over");
    note(name);
  }

  kept_keys_dependencies deps_;
  std::map<std::string, kept_entry> entries_; ///< by their key in the store
  std::set<std::string> unsaved_;             ///< The entries that the store has not taken yet.
  host_status status_;
  bool renewing_ = false;
  caf::actor_clock::time_point next_review_; ///< Until then, a refusal starts no renewal.
};

} // namespace

kept_keys_api spawn_kept_keys(caf::actor_system& system, kept_keys_dependencies given) {
  return system.spawn<kept_keys_actor, caf::detached>(std::move(given));
}

kept_keys_api spawn_kept_keys_scheduled(caf::actor_system& system, kept_keys_dependencies given) {
  return system.spawn<kept_keys_actor>(std::move(given));
}

} // namespace custos::host
