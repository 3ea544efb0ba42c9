#include "bench/load/mix_fan_out.hpp"

#include "adapters/json/json.hpp"
#include "bench/load/host_outcomes.hpp"
#include "messages/protocol/contract_error.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>

namespace custos::load {

namespace bj = boost::json;

namespace {

/// A task is asked after as often as this part of the time that it has taken, so that the time
/// measured is too long by no more than that.
constexpr int looks_per_task = 50;
constexpr std::chrono::milliseconds look_first{1};
constexpr std::chrono::milliseconds look_max{50};

/// What all callers share.
struct world {
  target coordinator;
  fan_out_options options;
  std::unique_ptr<coordinator_client> admin; ///< before and after the run
  std::unique_ptr<managed_hosts> hosts;

  [[nodiscard]] std::string request(std::string_view method, std::string_view path,
                                    std::string_view body = {}) const {
    auto headers = admin->headers();
    if (!body.empty())
      headers.push_back({"Content-Type", "application/json"});
    return request_text(method, path, coordinator.authority, headers, body);
  }
};

/// The contract's errors say more than their status.
std::string why_not(const answer& a) {
  if (a.status == 0)
    return a.failed;
  http::response r;
  r.status = a.status;
  r.body = a.body;
  return std::to_string(a.status) + " " +
         std::string(to_string(protocol::error_of_contract(r).code));
}

class fan_out_client : public client {
public:
  fan_out_client(client_thread& t, std::shared_ptr<world> w)
      : thread_(t), world_(std::move(w)),
        connection_(t, world_->coordinator,
                    world_->options.who.certificate ? &*world_->options.who.certificate : nullptr),
        survey_(world_->request("GET", "/api/custos/v1/clusters/" + world_->options.hosts.cluster +
                                           "/drift")) {}

  task<std::string> prepare() override {
    const auto why = co_await ask_all();
    co_return why.empty() ? why : world_->coordinator.url + ": " + why;
  }

  task<void> act(steady::time_point due) override {
    if (world_->options.change)
      co_return co_await change_all(due);
    const auto why = co_await ask_all();
    count(due, steady::now(), why);
  }

protected:
  void count(steady::time_point due, steady::time_point ended, const std::string& why) {
    if (why.empty())
      thread_.counts.done(operation::fan_out, ended - due);
    else
      thread_.counts.failed(operation::fan_out, why);
  }

  /// Empty if every host has what it should.
  [[nodiscard]] std::string judge(const result<host_outcomes>& all) const {
    return all ? all->reason(world_->options.hosts.fleet.hosts) : "unexpected answer";
  }

  task<std::string> ask_all() {
    const auto a = co_await connection_.ask(survey_);
    co_return a.good() ? judge(outcomes_of_drift(a.body)) : why_not(a);
  }

  /// In turn the cluster begins to use a second service, and ends it.
  task<void> change_all(steady::time_point due) {
    const auto& hosts = *world_->hosts;
    const auto path = hosts.services_path();
    const auto change =
        uses_other_
            ? world_->request("DELETE", path + "/" + hosts.other_service() + "?vmw-task=true")
            : world_->request("POST", path + "?vmw-task=true",
                              bj::serialize(bj::object{{"type", "SERVICE"},
                                                       {"service", hosts.other_service()}}));
    const auto begun = co_await connection_.ask(change);
    if (!begun.good())
      co_return count(due, steady::now(), why_not(begun));
    uses_other_ = !uses_other_;
    const auto id = json::parse_any(begun.body);
    if (!id || !id->is_string())
      co_return count(due, steady::now(), "unexpected answer");
    const std::string name(id->get_string());
    if (auto why = co_await wait_end(name); !why.empty())
      co_return count(due, steady::now(), why);
    const auto ended = steady::now();
    const auto told = co_await connection_.ask(world_->request("GET", "/api/cis/tasks/" + name));
    count(due, ended, told.good() ? judge(outcomes_of_task(told.body)) : why_not(told));
  }

  /// Empty when the task has ended, however it did. The list has no outcomes of hosts in it, so to
  /// look is cheap.
  task<std::string> wait_end(const std::string& name) {
    const auto look = world_->request("GET", "/api/cis/tasks?tasks=" + name);
    const auto began = steady::now();
    loop_timer timer(thread_.loop);
    for (;;) {
      const auto a = co_await connection_.ask(look);
      if (!a.good())
        co_return why_not(a);
      const auto listed = json::parse_any(a.body);
      const auto* const all = listed ? listed->if_object() : nullptr;
      const auto* const one = all == nullptr ? nullptr : all->if_contains(name);
      if (one == nullptr || !one->is_object() || !one->get_object().contains("cancelable"))
        co_return "unexpected answer";
      if (one->get_object().contains("end_time"))
        co_return "";
      timer.expires_after(std::clamp<steady::duration>((steady::now() - began) / looks_per_task,
                                                       look_first, look_max));
      co_await timer.async_wait(asio::use_awaitable_t<loop_executor>{});
    }
  }

private:
  client_thread& thread_;
  std::shared_ptr<world> world_;
  connection connection_;
  std::string survey_;
  bool uses_other_ = false;
};

} // namespace

result<mix> fan_out_mix(const run_options& run, fan_out_options options, std::ostream* progress) {
  const auto all = std::make_shared<world>();
  all->coordinator = run.targets.front();
  all->options = std::move(options);
  const auto& o = all->options;
  CUSTOS_TRY(all->admin, coordinator_client::connect(all->coordinator, run.trusted_pem, o.who));
  CUSTOS_TRY(all->hosts, managed_hosts::start(o.hosts));
  CUSTOS_CHECK(all->hosts->add(*all->admin, progress));
  mix out;
  out.name = "fanout";
  out.what = operation::fan_out;
  out.clients = o.callers;
  out.options["call"] = o.change ? "another configuration" : "health of the configuration";
  out.options["hosts reached by a call"] = std::to_string(o.hosts.fleet.hosts);
  if (o.hosts.delay_ms != 0)
    out.options["delay of a host"] = std::to_string(o.hosts.delay_ms) + " ms";
  out.make = [all](client_thread& thread, std::size_t) {
    return std::make_unique<fan_out_client>(thread, all);
  };
  out.finish = [all, progress]() -> result<void> {
    // What was measured is worth having whatever becomes of the hosts.
    if (const auto removed = all->hosts->remove(*all->admin, progress); !removed)
      std::cerr << "custos-load: hosts are left in the cluster " << all->options.hosts.cluster
                << ": " << removed.failure().field << ": " << removed.failure().message << "\n";
    return {};
  };
  return out;
}

} // namespace custos::load
