#include "actors/keyprovider/key_provider_actor.hpp"

#include "actors/keyprovider/key_provider_state_actor.hpp"
#include "actors/keyprovider/rotation/rotation_schedule.hpp"
#include "messages/caf_error.hpp"
#include "messages/causes.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace custos::keyprovider {

namespace {

/// How often keys past their grace time are wiped and groups of removed providers stopped, also
/// when nobody calls.
constexpr std::chrono::seconds sweep_interval{30};

error no_provider(const std::string& name) {
  return no_such_object("", "there is no key provider " + name);
}

/// A provider of the snapshot that is on key servers.
result<const key_provider*> on_servers(const config_snapshot& config, const std::string& name) {
  const auto found = config.key_providers.find(name);
  if (found == config.key_providers.end())
    return no_provider(name);
  if (found->second.type == provider_type::native)
    return make_error(errc::unsupported, "native provider " + name + " has no key servers");
  return &found->second;
}

} // namespace

key_provider_actor::key_provider_actor(caf::actor_config& cfg, key_provider_dependencies given)
    : key_provider_self::base(cfg), deps_(std::move(given)), config_(deps_.config) {
  set_default_handler(caf::drop);
  set_down_handler([this](const caf::down_msg& down) { forget_group(down.source); });
}

key_provider_self::behavior_type key_provider_actor::make_behavior() {
  delayed_send(this, sweep_interval, tick{});
  return {
      [this](const generate_key& call) { return on_generate(call); },
      [this](const decrypt_key& call) { return on_decrypt(call); },
      [this](const encrypt_key& call) { return on_encrypt(call); },
      [this](const rewrap_keys& call) { return on_rewrap(call); },
      [this](const list_providers& call) { return on_list(call); },
      [this](const make_client_certificate& call) { return on_make_certificate(call); },
      [this](const create_primary_key& call) { return on_create_key(call); },
      [this](const get_peer_certificates& call) { return on_peer_certificates(call); },
      [this](const get_provider_status& call) { return on_status(call); },
      [this](const tick&) {
        current_config();
        for (auto& [provider, session] : sessions_)
          session->run_periodic_checks();
        deps_.fast_path->sweep(deps_.now());
        delayed_send(this, sweep_interval, tick{});
      },
      [](const posted_work& work) { (*work.run)(); },
  };
}

void key_provider_actor::on_exit() {
  for (auto& [provider, session] : sessions_)
    session->stop();
  sessions_.clear();
  for (const auto& old : retired_)
    if (const auto session = old.lock())
      session->stop();
  // A promise that is only dropped leaves its caller waiting for a timeout.
  for (const auto& j : in_flight_)
    j->answer(make_error(errc::cancelled, "the service is stopping"));
  in_flight_.clear();
}

// ---- configuration and sessions -----------------------------------------------------------------

config_ptr key_provider_actor::current_config() {
  auto config = config_.get();
  if (config == applied_)
    return config;
  applied_ = config;
  std::erase_if(retired_, [](const auto& old) { return old.expired(); });
  for (auto it = sessions_.begin(); it != sessions_.end();) {
    const auto found = config->key_providers.find(it->first);
    if (found == config->key_providers.end()) {
      it->second->stop();
    } else if (it->second->follow(found->second, limits_of(found->second))) {
      ++it;
      continue;
    } else {
      // What is in hand ends on the old connections; what comes now is asked over new ones.
      retired_.push_back(it->second);
    }
    deps_.fast_path->withdraw(it->first);
    it = sessions_.erase(it);
  }
  deps_.fast_path->agree_with(config);
  return config;
}

key_provider_limits key_provider_actor::limits_of(const key_provider& provider) const {
  auto out = deps_.limits;
  out.primary_key_age_s_max = provider.cache.primary_key_age_s.value_or(out.primary_key_age_s_max);
  out.primary_key_grace_s_max = provider.cache.grace_s.value_or(out.primary_key_grace_s_max);
  return out;
}

/// The session of a provider of the snapshot applied last, begun when it is first needed.
result<session_ptr> key_provider_actor::session_of(const std::string& name) {
  if (const auto known = sessions_.find(name); known != sessions_.end())
    return known->second;
  const auto found = applied_->key_providers.find(name);
  if (found == applied_->key_providers.end())
    return no_provider(name);
  const auto& provider = found->second;
  session_ptr session;
  if (provider.type == provider_type::native) {
    session = std::make_shared<provider_session>(this, provider, deps_.unseal, limits_of(provider),
                                                 deps_.now);
  } else {
    const auto spawn = [this](const key_provider& p) -> result<kmip_api> {
      CUSTOS_TRY(auto group, deps_.spawn_group(p));
      monitor(group);
      return group;
    };
    CUSTOS_TRY(auto group, spawn(provider));
    session = std::make_shared<provider_session>(this, provider, std::move(group), spawn,
                                                 limits_of(provider), deps_.now);
  }
  sessions_.emplace(name, session);
  deps_.fast_path->offer(name, session->ready());
  session->run_periodic_checks();
  return session;
}

void key_provider_actor::forget_group(const caf::actor_addr& gone) {
  for (auto it = sessions_.begin(); it != sessions_.end(); ++it)
    if (it->second->lost(gone)) {
      it->second->stop();
      deps_.fast_path->withdraw(it->first);
      sessions_.erase(it);
      return;
    }
}

// ---- administration ----------------------------------------------------------------------

/// `detail`: of what was done.
template <class T>
void key_provider_actor::record_administration(std::string by, std::string action,
                                               const std::string& provider, const result<T>& made,
                                               std::string detail) {
  auto record = audit_record{std::move(by), "", std::move(action), provider, "", ""}.ended(made);
  if (made)
    record.detail = std::move(detail);
  send(deps_.audit, std::move(record));
}

caf::result<client_certificate_made>
key_provider_actor::on_make_certificate(const make_client_certificate& call) {
  const auto config = current_config();
  if (const auto known = on_servers(*config, call.provider); !known)
    return to_caf(known.failure());
  auto made = make_client_key(call, deps_.seal);
  record_administration(call.by, "provider.client-key", call.provider, made,
                        "a new client key was made");
  return to_caf(std::move(made));
}

caf::result<kmip::key_created> key_provider_actor::on_create_key(const create_primary_key& call) {
  const auto config = current_config();
  if (const auto known = on_servers(*config, call.provider); !known)
    return to_caf(known.failure());
  auto session = session_of(call.provider);
  if (!session)
    return to_caf(std::move(session).failure());
  auto promise = make_response_promise<kmip::key_created>();
  (*session)->ask<kmip::key_created>(kmip::create_key{call.key_name, call.may_be_there},
                                     [this, promise, call](result<kmip::key_created> made) {
                                       record_administration(
                                           call.by, "provider.create-key", call.provider, made,
                                           made ? "primary-key=" + made->unique_identifier : "");
                                       deliver_to(promise)(std::move(made));
                                     });
  return promise;
}

caf::result<std::vector<peer_certificate>>
key_provider_actor::on_peer_certificates(const get_peer_certificates& call) {
  const auto config = current_config();
  const auto known = on_servers(*config, call.provider);
  if (!known)
    return to_caf(known.failure());
  const auto& servers = (*known)->servers;
  if (servers.empty())
    return std::vector<peer_certificate>();
  struct survey {
    std::vector<peer_certificate> found; ///< in the order of the servers
    std::size_t missing = 0;             ///< 0: it was answered
  };
  const auto s = std::make_shared<survey>();
  s->missing = servers.size();
  auto promise = make_response_promise<std::vector<peer_certificate>>();
  const std::function<void()> answer = [promise, s]() mutable {
    promise.deliver(std::move(s->found));
  };
  for (const auto& server : servers)
    s->found.push_back({server.name, {}, "the server did not answer in time"});
  for (std::size_t i = 0; i < servers.size(); ++i)
    deps_.read_peer_certificates(servers[i], [self = caf::actor_cast<key_provider_self>(this), s,
                                              answer, i](const result<std::string>& chain) {
      caf::anon_send(self, later([s, answer, i, chain] {
                       if (s->missing == 0)
                         return;
                       auto& one = s->found[i];
                       one.pem = chain ? *chain : "";
                       one.error = !chain            ? chain.failure().message
                                   : one.pem.empty() ? "the server presented no certificate"
                                                     : "";
                       if (--s->missing == 0)
                         answer();
                     }));
    });
  delayed_send(this, std::chrono::seconds(deps_.limits.peer_certificates_timeout_s),
               later([s, answer] {
                 if (std::exchange(s->missing, 0) > 0)
                   answer();
               }));
  return promise;
}

caf::result<provider_status_report> key_provider_actor::on_status(const get_provider_status& call) {
  const auto config = current_config();
  auto session = session_of(call.provider);
  if (!session)
    return to_caf(std::move(session).failure());
  auto promise = make_response_promise<provider_status_report>();
  const auto& provider = config->key_providers.find(call.provider)->second; // there is a session
  auto report = std::make_shared<provider_status_report>();
  report->provider = call.provider;
  report->rotation = waits_for(provider);
  report->rotation_awaits_backup = !report->rotation.empty();
  if (deps_.rotation_problem && report->rotation.empty())
    report->rotation = deps_.rotation_problem(call.provider);
  const bool native = provider.type == provider_type::native;
  auto deliver = [promise, report, native, s = *session]() mutable {
    report->client_certificate = s->certificate_in_use();
    report->health =
        native ? s->status().health : health_of(report->servers, report->primary_key_state);
    auto now = s->encrypts();
    report->mode = std::move(now.mode);
    report->mode_reason = native ? s->status().detail : std::move(now.reason);
    promise.deliver(std::move(*report));
  };
  // Before the first new key nobody has asked what the servers can. One that is away is not waited
  // for again.
  auto answer = [report, deliver, s = *session]() mutable {
    if (std::ranges::none_of(report->servers, [](const auto& one) { return one.health == "ok"; }))
      return deliver();
    s->choose_remote(s->provider().mode, [deliver](const result<bool>&) mutable { deliver(); });
  };
  // First the next certificate: which one the rest is asked with follows from what is said to it.
  (*session)->try_next([promise, report, answer, s = *session, id = provider.primary_key_id](
                           result<std::vector<key_server_status>> next) mutable {
    if (next)
      report->next_servers = *std::move(next);
    s->server_status(
        [promise, report, answer, s, id](result<std::vector<key_server_status>> servers) mutable {
          if (!servers) {
            promise.deliver(to_caf(std::move(servers).failure()));
            return;
          }
          report->servers = *std::move(servers);
          if (id.empty())
            return answer();
          s->key_state(id, [report, answer](result<std::string> state) mutable {
            if (state)
              report->primary_key_state = *std::move(state);
            answer();
          });
        });
  });
  return promise;
}

key_provider_api spawn_key_provider(caf::actor_system& system, key_provider_dependencies given) {
  return system.spawn<key_provider_actor>(std::move(given));
}

} // namespace custos::keyprovider
