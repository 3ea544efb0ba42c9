#include "runtime/coordinator/member_clients.hpp"

#include "messages/protocol/host_join.hpp"

#include <future>

namespace custos::runtime {

namespace {

/// Shorter than members wait for another request (a minute): whoever looks at thousands of hosts
/// every half a minute does not pay for thousands of handshakes each time.
constexpr std::chrono::milliseconds member_idle_time{50000};
/// Longer than any call may take.
constexpr std::chrono::hours whole_call{24};

} // namespace

error no_longer_active() {
  return make_error(errc::unavailable, "this coordinator is no longer the active one. Try again");
}

result<coordinator::member_client> member_clients::connect(const coordinator::member& to) const {
  CUSTOS_TRY(const auto certificates, crypto::certificates_from_pem(as_bytes(to.certificate)));
  http::client_options o;
  for (const auto& c : certificates) {
    if (c.is_ca())
      o.trusted_pem += c.pem();
    else
      o.pinned.push_back(c.fingerprint());
  }
  o.identity = identity_;
  o.idle_timeout = member_idle_time;
  if (!known_->cluster(to.cluster, coordinator::cluster_type::trusted)) {
    CUSTOS_TRY(auto plain, http::client::create(pool_, std::move(o)));
    return era_.towards_node(std::move(plain));
  }
  // A node that is slow to connect is passed over for the next. Nobody stands in for a host, and
  // handshakes with thousands wait for each other: to give one up and begin anew makes all later.
  o.connect_timeout = whole_call;
  CUSTOS_TRY(auto plain, http::client::create(host_pool_, std::move(o)));
  return coordinator::member_client(std::bind_front(&http::client::send, std::move(plain)));
}

coordinator::member_client member_clients::call_listener(const coordinator::member& to) {
  // Each client is made by its first call. To read the certificates of thousands here would hold up
  // a socket thread, and every other fan-out, for seconds.
  const auto client = std::async(std::launch::deferred, [this, to] { return connect(to); }).share();
  auto base = to.url;
  if (base.ends_with('/'))
    base.pop_back();
  return [this, client, base](http::call call, http::client::callback done) {
    const auto& made = client.get();
    if (!made)
      return done(made.failure());
    outbound_.add_withdrawn_keys(call);
    call.url = base + call.url;
    (*made)(std::move(call), std::move(done));
  };
}

/// The client is looked up for each call, so that a removed host's connection is not kept here.
coordinator::member_client member_clients::call_outbound(const coordinator::member& to) {
  return [this, certificate = std::make_shared<const std::string>(to.certificate)](
             http::call call, http::client::callback done) {
    outbound_.send(*certificate, std::move(call), std::move(done));
  };
}

member_clients::kept member_clients::make(const coordinator::member& to) {
  const auto silent = std::make_shared<std::atomic<bool>>(false);
  const auto send = std::make_shared<const coordinator::member_client>(
      to.url == protocol::outbound_url ? call_outbound(to) : call_listener(to));
  const bool is_host = known_->cluster(to.cluster, coordinator::cluster_type::trusted).ok();
  return {to,
          [this, send, silent, is_host](http::call call, http::client::callback done) {
            if (!may_act_())
              return done(no_longer_active());
            if (auto why = is_host ? era_.ended() : std::nullopt)
              return done(*std::move(why));
            (*send)(std::move(call), [silent, done = std::move(done)](auto answer) {
              *silent = !answer;
              done(std::move(answer));
            });
          },
          silent};
}

/// Called when new members were seen: then others may have gone.
void member_clients::forget_removed() {
  std::erase_if(kept_, [this](const auto& one) {
    const auto& to = one.second.to;
    // Without a cluster: a key provider service of the other side.
    return to.cluster.empty() ? !known_->service(coordinator::service_type::kms, to.id)
                              : !known_->has(to);
  });
}

std::vector<coordinator::fan_out_call::target>
member_clients::targets_of(const std::vector<coordinator::member>& members) {
  const std::lock_guard guard(mutex_);
  std::vector<coordinator::fan_out_call::target> out;
  out.reserve(members.size());
  bool some_are_new = false;
  for (const auto& m : members) {
    auto& one = kept_[m.cluster + "/" + m.id];
    if (!one.client || one.to.url != m.url || one.to.certificate != m.certificate) {
      one = make(m);
      some_are_new = true;
    }
    out.push_back({m.id, one.client, one.silent->load()});
  }
  // In a large fleet, a search after each join would take quadratic time.
  constexpr std::size_t small_fleet_max = 1000;
  if (some_are_new &&
      (kept_.size() <= small_fleet_max || kept_.size() > searched_ + searched_ / 8)) {
    forget_removed();
    searched_ = kept_.size();
  }
  return out;
}

} // namespace custos::runtime
