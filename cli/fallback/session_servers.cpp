// Decides which server a session calls. It asks /healthz before the first call, and never moves to
// another server afterwards, so that no call is repeated that a coordinator may have received.

#include "adapters/json/json.hpp"
#include "cli/fallback/node_fallback.hpp"
#include "cli/session.hpp"
#include "cli/warn.hpp"
#include "messages/causes.hpp"
#include "messages/protocol/contract_error.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <future>
#include <thread>

namespace custos::cli {

namespace {

constexpr std::uint32_t side_call_timeout_s = 5;
constexpr std::uint32_t takeover_wait_s = 10;
constexpr std::chrono::milliseconds takeover_poll_pause{250};

/// Makes a call that the command has not asked for, and that must not hold it up for long.
http::call side_call(const std::string& url, const global_options& options) {
  http::call out("GET", url);
  out.timeout = std::chrono::seconds(std::min(options.timeout_s, side_call_timeout_s));
  return out;
}

struct health_answer {
  result<void> outcome;
  bool has_answered = false;
};

std::future<health_answer> check_health(http::client& client, const std::string& url,
                                        const global_options& options) {
  const auto outcome = std::make_shared<std::promise<health_answer>>();
  auto out = outcome->get_future();
  client.send(side_call(url + "/healthz", options), [outcome, url](result<http::response> answer) {
    if (!answer)
      outcome->set_value(
          {caused_by(answer.failure().reason,
                     field_error(answer.failure().code, url, answer.failure().message))});
    else if (answer->status >= 500) // A proxy answers so for a coordinator that is down.
      outcome->set_value(
          {field_error(errc::unavailable, url,
                       url + "/healthz has the status " + std::to_string(answer->status)),
           true});
    else
      outcome->set_value({{}, true});
  });
  return out;
}

known_servers remembered_by(const global_options& options) {
  if (options.context.empty())
    return {};
  auto stored = read_known_servers(options.context);
  if (stored)
    return *std::move(stored);
  warn(stored.failure().field +
       " is ignored until a coordinator answers: " + stored.failure().message);
  return {};
}

/// Returns the URL of a healthy coordinator. If there is none, it fails, or with `takes_unhealthy`
/// returns one that answers, because a coordinator with a full disk still serves most calls.
result<std::string> find_coordinator(http::client& client, const global_options& options,
                                     const known_servers& known, bool takes_unhealthy) {
  const auto first = check_health(client, options.coordinator, options).get();
  if (first.outcome)
    return options.coordinator;
  std::vector<std::pair<std::string, std::future<health_answer>>> others;
  for (const auto& url : known.coordinators)
    if (url != options.coordinator)
      others.emplace_back(url, check_health(client, url, options));
  auto failure = first.outcome.failure();
  auto answering = first.has_answered ? options.coordinator : "";
  for (auto& [url, pending] : others) {
    const auto health = pending.get();
    if (health.outcome) {
      warn("using the coordinator at " + url + " (" + first.outcome.failure().message + ")");
      return url;
    }
    failure.message += "; " + health.outcome.failure().message;
    if (health.outcome.failure().reason == cause::handshake_failed)
      failure.reason = cause::handshake_failed;
    if (answering.empty() && health.has_answered)
      answering = url;
  }
  if (!takes_unhealthy || answering.empty())
    return failure;
  warn("no coordinator is healthy, so this tries " + answering + " (" + failure.message + ")");
  return answering;
}

/// Works like find_coordinator(), but keeps looking for a while if a server closes the connection
/// during the handshake, as a standby does until a takeover is complete.
result<std::string> await_coordinator(http::client& client, const global_options& options,
                                      const known_servers& known) {
  const auto deadline = std::chrono::steady_clock::now() +
                        std::chrono::seconds(std::min(options.timeout_s, takeover_wait_s));
  for (;; std::this_thread::sleep_for(takeover_poll_pause)) {
    auto found = find_coordinator(client, options, known, true);
    if (found || found.failure().reason != cause::handshake_failed ||
        std::chrono::steady_clock::now() >= deadline)
      return found;
  }
}

} // namespace

result<void> session::choose_coordinator(const known_servers& known) {
  CUSTOS_TRY(const auto client, connect());
  CUSTOS_TRY(coordinator_, find_coordinator(*client, options_, known, false));
  return {};
}

result<std::string> session::coordinator() {
  if (!coordinator_.empty())
    return coordinator_;
  if (options_.coordinator.empty())
    return field_error(errc::invalid_argument, "--coordinator",
                       "expected https://host:port, here or in CUSTOS_COORDINATOR");
  const auto known = remembered_by(options_);
  const auto is_another = [this](const std::string& url) { return url != options_.coordinator; };
  if (std::ranges::any_of(known.coordinators, is_another)) {
    CUSTOS_TRY(const auto client, connect());
    CUSTOS_TRY(coordinator_, await_coordinator(*client, options_, known));
  } else {
    coordinator_ = options_.coordinator;
  }
  return coordinator_;
}

result<void> session::fall_back_to_nodes() {
  auto known = remembered_by(options_);
  if (!options_.nodes.empty()) {
    CUSTOS_TRY(auto named, parse_node_urls(options_.nodes));
    known.clusters = {std::move(named)};
  }
  if (!known.has_nodes())
    return {};
  CUSTOS_TRY(auto client, connect());
  auto chosen = options_.coordinator.empty()
                    ? result<void>(make_error(errc::unavailable, "none is configured"))
                    : choose_coordinator(known);
  if (chosen)
    return {};
  if (!options_.user.empty() || options_.certificate.empty()) {
    chosen.failure().message +=
        ". Nodes know no users, so use `custos login` or --cert and --key to call them instead";
    return chosen;
  }
  if (options_.as_task) {
    chosen.failure().message += ". Nodes run no tasks, so leave out --task to call them instead";
    return chosen;
  }
  cli::warn("no coordinator can be reached (" + chosen.failure().message +
            "), so this command calls the nodes directly. They know only their last verdict on "
            "each host.");
  CUSTOS_TRY(const auto pem, runtime::read_certificate_file(options_.certificate));
  CUSTOS_TRY(const auto chain, crypto::certificates_from_pem(as_bytes(pem)));
  CUSTOS_TRY(nodes_, node_fallback::open(std::move(client), std::move(known.clusters),
                                         std::chrono::seconds(options_.timeout_s),
                                         chain.front().common_name()));
  return {};
}

void session::remember_servers() {
  // Another identity might lack the privilege, and every refusal goes to the audit log.
  if (options_.context.empty() || !options_.user.empty() ||
      options_.certificate != std::filesystem::path(options_.context) / "admin.crt")
    return;
  const auto get = [this](const std::string& path) -> result<boost::json::value> {
    CUSTOS_TRY(const auto url, coordinator());
    CUSTOS_TRY(const auto client, connect());
    CUSTOS_TRY(const auto answer, client->send_wait(side_call(url + path, options_)));
    if (answer.status >= 300)
      return protocol::error_of_contract(answer);
    return json::parse_any(answer.body);
  };
  const auto known = fetch_known_servers(get);
  const auto stored = known ? write_known_servers(options_.context, *known) : known.failure();
  if (!stored)
    cli::warn("the login's list of coordinators and nodes was not updated: " +
              stored.failure().message);
}

} // namespace custos::cli
