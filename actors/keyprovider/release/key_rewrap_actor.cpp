// Many ciphertexts of one host, brought under the present primary key in one call. Each is judged
// by itself; what is done here is done in slices, so that other calls have their turn, and what the
// key servers do is bounded.

#include "actors/keyprovider/gate/kept_days.hpp"
#include "actors/keyprovider/key_provider_state_actor.hpp"
#include "messages/clock.hpp"

#include "messages/protocol/keyprovider/register/key_label.hpp"
#include <algorithm>
#include <chrono>
#include <ranges>
#include <utility>

namespace custos::keyprovider {

namespace {

/// Already as a new key would be: under the current primary key, and with the owner that it gets.
bool is_present(const ciphertext_identity& identity, const std::string& primary_key_id,
                const std::optional<key_owner>& owner) {
  return identity.primary_key_id == primary_key_id && owner_of(identity) == owner;
}

/// A key keeps its owner, if it has one.
result<std::optional<key_owner>>
owner_after_rewrap(const key_user& user, const ciphertext_identity& identity, byte_view context) {
  if (const auto owner = owner_of(identity))
    return owner;
  return owner_for_old_key(user, context);
}

/// Returns a record for each key that got its owner in this call.
std::vector<audit_record> claims_in(const rewrap_batch& b) {
  std::vector<audit_record> out;
  for (std::size_t i = 0; i < b.items.size(); ++i) {
    if (!b.outcomes[i].changed)
      continue;
    const auto before = parse_ciphertext(b.items[i].ciphertext);
    const auto after = parse_ciphertext(b.outcomes[i].ciphertext);
    if (!before || !after || owner_of(before->identity) == owner_of(after->identity))
      continue;
    auto& record = out.emplace_back(b.job->record);
    record.action = "key.claim";
    record.outcome = "ok";
    record.detail = key_detail(before->identity, b.items[i].ciphertext) +
                    owner_detail(*b.job->provider, owner_of(after->identity));
  }
  return out;
}

/// The agent labels the keys that it keeps for the running system, which may have got a root key
/// from an earlier release. The copy in a volume's header is for the initramfs, and has no label.
bool renews_root_key_for_system(const rewrap_batch& b) {
  return decode_key_label(b.job->label).kept &&
         std::ranges::any_of(b.items,
                             [](const rewrap_item& item) { return is_root_volume(item.context); });
}

error put_off(std::string why, std::uint32_t retry_after_s) {
  auto late = make_error(errc::timeout, std::move(why));
  late.retryable = true;
  late.retry_after_s = retry_after_s;
  return late;
}

std::string summary_of(const rewrap_batch& b) {
  std::size_t changed = 0;
  std::size_t refused = 0;
  for (const auto& one : b.outcomes) {
    changed += one.changed ? 1U : 0U;
    refused += one.failure ? 1U : 0U;
  }
  auto out = "keys=" + std::to_string(b.outcomes.size()) + " changed=" + std::to_string(changed) +
             " unchanged=" + std::to_string(b.outcomes.size() - changed - refused) +
             " refused=" + std::to_string(refused) + " primary-key=" + b.primary_key_id;
  if (refused > 0)
    out += " first refusal: " + b.first_refusal;
  return out;
}

/// "ok", or what the first that failed failed with.
std::string outcome_of(const rewrap_batch& b) {
  for (const auto& one : b.outcomes)
    if (one.failure)
      return std::string(to_string(one.failure->code));
  return "ok";
}

/// A record for each event that the host reports.
std::vector<audit_record> reports_of(const rewrap_batch& b) {
  std::vector<audit_record> out;
  for (const auto& [item, key_id] : std::views::zip(b.items, b.key_ids))
    for (const auto& event : item.events) {
      const auto parsed = parse_ciphertext(item.ciphertext);
      auto& record = out.emplace_back(b.job->record);
      record.action = "key." + event.what;
      record.outcome = "ok";
      // The id comes first, because the host has written the rest if the ciphertext was not opened.
      record.detail = "reported by the host: at=" + timestamp(event.at) +
                      (key_id.empty() ? "" : " key-id=" + key_id) +
                      (parsed ? " " + key_detail(parsed->identity, item.ciphertext) : "");
    }
  return out;
}

} // namespace

caf::result<keys_rewrapped> key_provider_actor::on_rewrap(const rewrap_keys& call) {
  auto j = std::make_shared<key_job>();
  auto promise = make_response_promise<keys_rewrapped>();
  auto b = std::make_shared<rewrap_batch>();
  b->answer = deliver_to(promise);
  // Errors of the whole call; keys go through the batch.
  j->answer = [answer = b->answer](result<key_released> r) mutable {
    answer(r ? make_error(errc::internal, "a rewrap gives no key") : std::move(r).failure());
  };
  if (!pass(j, call, call.only_reports ? "key.report" : "key.rewrap"))
    return promise;
  auto session = session_of(call.provider);
  b->primary_key_id = j->provider->primary_key_id;
  if (!session) {
    refuse(j, std::move(session).failure());
  } else if (b->primary_key_id.empty()) {
    refuse(j, make_error(errc::unavailable, "the provider has no primary key yet"));
  } else {
    b->job = j;
    b->session = *session;
    b->items = call.items;
    b->only_reports = call.only_reports;
    b->outcomes.resize(call.items.size());
    b->key_ids.resize(call.items.size());
    b->settled.resize(call.items.size());
    b->started = deps_.now();
    // Whatever the key servers do: what is done by then is answered, before the caller gives up.
    delayed_send(this, std::chrono::seconds(deps_.limits.rewrap_answer_s_max),
                 later([this, weak = std::weak_ptr<rewrap_batch>(b)] {
                   if (const auto late = weak.lock())
                     end_rewrap(late);
                 }));
    step_rewrap(b);
  }
  return promise;
}

/// Begins items until as many run as may, this slice is full, or the time is over.
void key_provider_actor::step_rewrap(const batch_ptr& b) {
  const auto& limits = deps_.limits;
  b->stepping = true;
  std::size_t begun = 0;
  while (b->next < b->items.size() && b->running < limits.rewraps_at_once_max &&
         begun < limits.rewrap_slice_max) {
    const auto i = b->next++;
    ++b->running;
    ++begun;
    const auto spent = deps_.now() - b->started;
    if (spent >= 0 && spent <= std::int64_t{limits.rewrap_time_s_max}) {
      rewrap_one(b, i);
      continue;
    }
    auto late = put_off("not begun in time; ask again for this one", limits.retry_after_s);
    settle(b, i, {{}, false, late}, late.message);
  }
  b->stepping = false;
  if (b->running == 0)
    go_on_rewrapping(b); // else whoever settles goes on
}

/// In a later turn, behind the messages that wait already: one answer of a key server may settle
/// many items, and were each of them to begin the next ones, they would all be done in one turn.
void key_provider_actor::go_on_rewrapping(const batch_ptr& b) {
  if (b->finished)
    return;
  if (b->next == b->items.size()) {
    if (b->running == 0)
      finish_rewrap(b);
    return;
  }
  if (std::exchange(b->posted, true))
    return;
  send(this, later([this, b] {
         b->posted = false;
         step_rewrap(b);
       }));
}

/// The time for the answer has come: what was not settled is put off.
void key_provider_actor::end_rewrap(const batch_ptr& b) {
  if (b->finished)
    return;
  b->stepping = true; // nothing more begins
  const auto late =
      put_off("not finished in time; ask again for this one", deps_.limits.retry_after_s);
  b->running += b->items.size() - b->next;
  b->next = b->items.size();
  for (std::size_t i = 0; i < b->items.size(); ++i)
    if (!b->settled[i])
      settle(b, i, {{}, false, late}, late.message);
  finish_rewrap(b);
}

void key_provider_actor::rewrap_one(const batch_ptr& b, std::size_t i) {
  const auto& item = b->items[i];
  const auto& provider = *b->job->provider;
  auto parsed = read_for(b->job->user(), item.ciphertext, item.context);
  if (!parsed)
    return settle(b, i, {{}, false, parsed.failure()}, refusal_detail(parsed.failure()));
  if (b->only_reports)
    return leave_unchanged(b, i, {*std::move(parsed), item.context});
  const auto owner = owner_after_rewrap(b->job->user(), parsed->identity, item.context);
  if (!owner)
    return settle(b, i, {{}, false, owner.failure()}, refusal_detail(owner.failure()));
  if (is_present(parsed->identity, b->primary_key_id, *owner))
    return leave_unchanged(b, i, {*std::move(parsed), item.context});
  const auto what =
      std::make_shared<const key_to_open>(key_to_open{*std::move(parsed), item.context});
  auto seal = [this, b, i, what, mode = provider.mode,
               owner = *owner](result<crypto::secret_bytes> key, std::string why) {
    if (!key) {
      deps_.fast_path->register_refusal(*b->job, b->items[i], key.failure());
      return settle(b, i, {{}, false, std::move(key).failure()}, std::move(why));
    }
    const auto id = deps_.fast_path->unrevoked_id(*b->job, what->parsed.identity, *key);
    if (!id)
      return settle(b, i, {{}, false, id.failure()}, refusal_detail(id.failure()));
    b->key_ids[i] = *id;
    deps_.fast_path->count_use(*what, counted_use::rewrap, deps_.now());
    if (const auto noted = deps_.fast_path->register_key(*b->job, key_sighting::verified, *id,
                                                         what->parsed.identity, b->items[i]);
        !noted)
      return settle(b, i, {{}, false, noted.failure()}, refusal_detail(noted.failure()));
    auto shared = std::make_shared<const crypto::secret_bytes>(*std::move(key));
    seal_under(
        b->session,
        {b->job->provider->name, b->primary_key_id, mode, what->context, std::move(shared), owner},
        [this, b, i, id = *id](result<sealed_key> sealed) {
          if (b->settled[i])
            return; // The host never gets this ciphertext.
          const auto noted = sealed ? deps_.fast_path->register_key(
                                          *b->job, key_sighting::rewrapped, id, sealed->identity,
                                          {sealed->ciphertext, b->items[i].context})
                                    : sealed.failure();
          if (!noted)
            return settle(b, i, {{}, false, noted.failure()}, refusal_detail(noted.failure()));
          settle(b, i, {std::move(sealed->ciphertext), true, std::nullopt}, {});
        });
  };
  open_under(b->session, what, std::move(seal));
}

/// The item needs no new ciphertext. If it must be opened all the same, a failure is reported
/// together with the ciphertext.
void key_provider_actor::leave_unchanged(const batch_ptr& b, std::size_t i, key_to_open what) {
  if (!b->only_reports && !must_open_unchanged(*b->job->provider, b->items))
    return settle(b, i, {b->items[i].ciphertext, false, std::nullopt}, {});
  const auto opened = std::make_shared<const key_to_open>(std::move(what));
  open_under(
      b->session, opened, [this, b, i, opened](result<crypto::secret_bytes> key, std::string why) {
        rewrapped_key outcome{b->items[i].ciphertext, false, std::nullopt};
        const auto& identity = opened->parsed.identity;
        const auto note = [&]() -> result<void> {
          // A host may also give up a key that is revoked.
          const bool gives_up = b->only_reports && decode_key_label(b->items[i].label).is_given_up;
          CUSTOS_TRY(auto id, gives_up ? deps_.fast_path->id_of(identity, *key)
                                       : deps_.fast_path->unrevoked_id(*b->job, identity, *key));
          b->key_ids[i] = id;
          return deps_.fast_path->register_key(*b->job, key_sighting::verified, std::move(id),
                                               identity, b->items[i]);
        };
        if (!key) {
          outcome.failure = std::move(key).failure();
        } else if (const auto noted = note(); !noted) {
          why = refusal_detail(noted.failure());
          outcome.failure = noted.failure();
        }
        // A report also has stray files, which nothing may use any more.
        if (outcome.failure && !b->only_reports)
          deps_.fast_path->register_refusal(*b->job, b->items[i], *outcome.failure);
        settle(b, i, std::move(outcome), std::move(why));
      });
}

void key_provider_actor::settle(const batch_ptr& b, std::size_t i, rewrapped_key outcome,
                                std::string why) {
  if (b->settled[i])
    return; // put off meanwhile
  b->settled[i] = true;
  if (outcome.failure && b->first_refusal.empty())
    b->first_refusal = "key " + std::to_string(i) + ": " + std::move(why);
  b->outcomes[i] = std::move(outcome);
  --b->running;
  if (!b->stepping) // the loop that began it goes on by itself
    go_on_rewrapping(b);
}

void key_provider_actor::finish_rewrap(const batch_ptr& b) {
  b->finished = true;
  // The log keeps the order: they are on the disk when the call's own record is.
  for (auto& reported : reports_of(*b))
    send(deps_.audit, std::move(reported));
  for (auto& claim : claims_in(*b))
    send(deps_.audit, std::move(claim));
  auto record = b->job->record;
  record.outcome = outcome_of(*b);
  record.detail = summary_of(*b);
  write_audit(std::move(record), [this, b](bool on_record) {
    const auto days =
        renews_root_key_for_system(*b)
            ? 0U
            : days_to_keep(*b->job->provider, b->items, b->outcomes, b->job->who.in_initramfs);
    if (on_record)
      b->answer(keys_rewrapped{std::move(b->outcomes), days});
    else
      b->answer(not_on_record(deps_.limits.retry_after_s));
    in_flight_.erase(b->job);
  });
}

} // namespace custos::keyprovider
