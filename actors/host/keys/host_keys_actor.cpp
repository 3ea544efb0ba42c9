#include "actors/host/keys/host_keys_actor.hpp"

#include "actors/host/agent/attempt_policy.hpp"
#include "actors/host/awaiting_actor.hpp"
#include "actors/host/keys/file_reports.hpp"
#include "actors/host/keys/kept_key.hpp"
#include "actors/host/keys/rewrap_round.hpp"
#include "actors/host/keys/rewrap_store.hpp"
#include "messages/config_commands.hpp"
#include "messages/keys.hpp"
#include "messages/protocol/gateway/key_wire.hpp"
#include "messages/protocol/host/key_service_wire.hpp"
#include "messages/protocol/host/services.hpp"

#include <set>

namespace custos::host {

namespace {

/// More than a node takes for a batch, and than the agent needs to go through all nodes.
constexpr std::chrono::seconds call_budget{60};
/// The agent attests first.
constexpr std::uint32_t first_check_s = 5;
/// The id of the ticks for reports. Those for rewraps count up from 1.
constexpr std::uint64_t report_timer = 0;

class host_keys_actor : public host_keys_api::base {
public:
  host_keys_actor(caf::actor_config& config, host_keys_dependencies given)
      : host_keys_api::base(config), deps_(std::move(given)) {
    set_default_handler(caf::drop);
  }
  const char* name() const override { return "host_keys"; }

  /// A promise that is kept would keep this actor, too.
  void on_exit() override {
    for (auto& promise : waiting_)
      promise.deliver(to_caf(make_error(errc::cancelled, "the agent is stopping")));
    waiting_.clear();
  }

  host_keys_api::behavior_type make_behavior() override {
    status_.configured = !deps_.rewrap.empty();
    if (const auto kept = load_rewrap_totals(*deps_.store)) {
      status_.last_rewrap = kept->last_rewrap;
      status_.rewrapped = kept->rewrapped;
    } else {
      status_.error = kept.failure().message;
    }
    if (rewraps_by_itself())
      schedule(first_check_s);
    if (deps_.not_reported)
      delayed_send(this, std::chrono::seconds(first_check_s), tick{report_timer});
    return {
        [this](const put_key& p) { return respond(this, put(p)); },
        [this](const rewrap_now&) -> caf::result<rewrap_status> {
          if (!rewraps_by_itself())
            return to_caf(field_error(errc::not_found, "--rewrap",
                                      "no ciphertext files are configured on this host"));
          auto promise = make_response_promise<rewrap_status>();
          waiting_.push_back(promise);
          begin();
          return promise;
        },
        [this](const get_rewrap_status&) {
          status_.rekey = deps_.rekey();
          status_.has_old_files = moved_for_ < status_.rekey;
          return status_;
        },
        [this](const tick& t) {
          if (t.id == report_timer)
            begin_reports();
          else if (t.id == timer_)
            begin();
        },
    };
  }

private:
  /// Calls the key service through the agent, and returns the body of its answer.
  async<key_service_answer> call(const char* method, std::string_view path, std::string body,
                                 std::string label = {}) {
    return ask<key_service_answer>(
        this, deps_.agent, call_budget,
        call_key_service{method, std::string(path), std::move(body), std::move(label)});
  }

  // ---- keys that consumers bring

  async<key_put> put(put_key p) {
    if (!is_object_name(p.provider)) // it becomes part of a path
      co_return field_error(errc::invalid_argument, "/provider",
                            "expected the name of a trusted key provider");
    if (p.key == nullptr || p.key->size() < kek_bytes_min || p.key->size() > kek_bytes_max)
      co_return field_error(errc::invalid_argument, "/key", "expected a key of 16 to 64 bytes");
    const auto path = std::string(providers_path) + "/" + p.provider + "/encrypt";
    // The service may no longer have the encryption key that was kept. It is then fetched, once.
    for (bool kept_key = encryption_key_.has_value();; kept_key = false) {
      if (!encryption_key_) {
        CUSTOS_CO_TRY(const auto fetched, co_await call("GET", encryption_key_path, ""));
        CUSTOS_CO_TRY(encryption_key_, decode_encryption_key(fetched.body));
      }
      CUSTOS_CO_TRY(auto body, encode_encrypt(*encryption_key_, *p.key, p.context, p.owner));
      const auto answer = co_await call("POST", path, std::move(body), p.label);
      if (answer) {
        CUSTOS_CO_TRY(auto ciphertext, decode_encrypted(answer->body));
        co_return key_put{std::move(ciphertext)};
      }
      if (!kept_key || answer.failure().check != encryption_key_check)
        co_return answer.failure();
      encryption_key_.reset();
    }
  }

  // ---- reports to the register of keys

  void begin_reports() {
    start(report_files(), [this](const result<void>& outcome) {
      const auto problem = outcome ? std::string() : outcome.failure().message;
      if (std::exchange(report_problem_, problem) != problem && !outcome)
        deps_.not_reported(outcome.failure());
      report_failures_ = !outcome && is_silence(outcome.failure()) ? report_failures_ + 1 : 0;
      const auto wait_s = report_failures_ == 0
                              ? deps_.check_s
                              : back_off_s(report_failures_, crypto::random_bytes(1)[0]);
      delayed_send(this, std::chrono::seconds(wait_s), tick{report_timer});
    });
  }

  /// Returns the files that can be read, and sets `outcome` if there are others.
  std::vector<ciphertext_file> known_files(result<void>& outcome) const {
    std::set<std::filesystem::path> paths;
    for (const auto* const places : {&deps_.rewrap, &deps_.usual_places})
      for (const auto& place : *places) {
        if (const auto found = find_ciphertexts({place}))
          paths.insert(found->begin(), found->end());
        else
          outcome = found.failure();
      }
    std::vector<ciphertext_file> out;
    for (const auto& path : paths) {
      if (auto file = read_ciphertext_file(path); !file)
        outcome = file.failure();
      else if (is_object_name(file->provider)) // It becomes part of a path.
        out.push_back(*std::move(file));
    }
    return out;
  }

  /// Reports the files that are due. Fails if a file cannot be read or a call fails.
  async<> report_files() {
    result<void> outcome;
    const auto due = reports_.due(known_files(outcome), deps_.credentials, deps_.now());
    for (const auto& report : due) {
      const auto path = std::string(providers_path) + "/" + report.provider + "/report";
      const auto answer = co_await call("POST", path, gateway::encode_report(report.items));
      if (!answer && answer.failure().code != errc::forbidden)
        co_return answer.failure();
      const auto judged = answer ? gateway::decode_rewrapped(answer->body) : answer.failure();
      if (!judged)
        outcome = judged.failure();
      for (std::size_t i = 0; i < report.items.size(); ++i) {
        const auto failure =
            judged && i < judged->keys.size() ? judged->keys[i].failure : std::nullopt;
        if (failure)
          outcome = *failure;
        // A refusal is audited, so it is not provoked again before the next day.
        if (!failure || !(failure->retryable || is_silence(*failure)))
          reports_.settle(report.items[i], deps_.now());
      }
    }
    co_return outcome;
  }

  // ---- rewrap

  [[nodiscard]] bool rewraps_by_itself() const {
    return status_.configured || !deps_.usual_places.empty();
  }

  [[nodiscard]] std::vector<std::string> places_to_rewrap() const {
    auto out = deps_.rewrap;
    out.insert(out.end(), deps_.usual_places.begin(), deps_.usual_places.end());
    return out;
  }

  void schedule(std::uint32_t after_s) {
    status_.next_check = deps_.now() + after_s;
    ++timer_;
    delayed_send(this, std::chrono::seconds(after_s), tick{timer_});
  }

  void begin() {
    if (round_)
      return; // whoever asked waits for its end
    ++timer_;
    round_.emplace();
    start(rewrap(), [this, rekey = deps_.rekey()](const result<void>& outcome) {
      if (outcome && round_->pending() == 0)
        moved_for_ = rekey;
      finish(outcome);
      if (rekey != deps_.rekey())
        schedule(0);
    });
  }

  /// Rewraps the files that need it. Fails if they cannot be listed, or if any call failed.
  async<> rewrap() {
    result<void> outcome;
    CUSTOS_CO_TRY(const auto paths, find_ciphertexts(places_to_rewrap()));
    round_->read(paths);
    if (round_->files() == round_->problems().size())
      co_return outcome; // nobody has to be asked
    CUSTOS_CO_TRY(const auto providers, co_await call("GET", providers_path, ""));
    CUSTOS_CO_TRY(const auto keys, decode_rewrap_targets(providers.body));
    round_->plan(keys);
    while (const auto* const batch = round_->next()) {
      const auto path = std::string(providers_path) + "/" + batch->provider + "/rewrap";
      const auto answer = co_await call("POST", path, round_->request_of(*batch));
      if (answer) {
        round_->answered(answer->body);
        std::ranges::for_each(round_->take_replaced(), deps_.replaced);
      } else { // another provider may do better; this one is tried again in the next round
        outcome = answer.failure();
        round_->refused();
      }
    }
    // The old primary key is needed until the register knows that the new ciphertexts have been
    // stored.
    if (round_->rewrapped() != 0 && deps_.not_reported)
      if (const auto reported = co_await report_files(); !reported)
        deps_.not_reported(reported.failure());
    co_return outcome;
  }

  void finish(const result<void>& outcome) {
    const auto now = deps_.now();
    const auto jitter = crypto::random_bytes(1)[0];
    const auto& round = *round_;
    status_.error = outcome ? "" : outcome.failure().message;
    if (outcome)
      status_.last_check = now;
    status_.files = round.files();
    status_.pending = round.pending();
    status_.unmoved_keys = round.unmoved_keys();
    status_.failed = round.problems().size();
    status_.problems = round.problems();
    if (status_.problems.size() > rewrap_problems_max)
      status_.problems.resize(rewrap_problems_max);
    if (round.rewrapped() != 0) {
      status_.rewrapped += round.rewrapped();
      status_.last_rewrap = now;
      if (auto saved = save_rewrap_totals(*deps_.store, {status_.last_rewrap, status_.rewrapped});
          !saved && status_.error.empty())
        status_.error = saved.failure().message;
    }
    round_.reset();
    failures_ = outcome ? 0 : failures_ + 1;
    if (rewraps_by_itself())
      schedule(outcome ? std::max(1U, deps_.check_s - deps_.check_s * jitter / 1024)
                       : std::max(back_off_s(failures_, jitter),
                                  std::min(outcome.failure().retry_after_s.value_or(0),
                                           retry_after_s_max)));
    if (deps_.report)
      deps_.report(status_);
    for (auto& promise : waiting_)
      promise.deliver(status_);
    waiting_.clear();
  }

  host_keys_dependencies deps_;
  std::optional<encryption_key> encryption_key_;
  std::optional<rewrap_round> round_;
  std::uint32_t failures_ = 0; ///< rounds in a row
  std::int64_t moved_for_ = 0; ///< The rekey after which a round has left nothing pending.
  rewrap_status status_;
  std::vector<caf::typed_response_promise<rewrap_status>> waiting_;
  std::uint64_t timer_ = 0;
  file_reports reports_;
  std::string report_problem_;
  std::uint32_t report_failures_ = 0;
};

} // namespace

host_keys_api spawn_host_keys(caf::actor_system& system, host_keys_dependencies given) {
  return system.spawn<host_keys_actor, caf::detached>(std::move(given));
}

host_keys_api spawn_host_keys_scheduled(caf::actor_system& system, host_keys_dependencies given) {
  return system.spawn<host_keys_actor>(std::move(given));
}

} // namespace custos::host
