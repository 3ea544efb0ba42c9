#include "runtime/integrations/service_process.hpp"

#include "adapters/process/agent_connections.hpp"
#include "messages/config_commands.hpp"
#include "runtime/integrations/listener.hpp"
#include "runtime/program/log.hpp"
#include "runtime/program/stop_signal.hpp"

#include <boost/json.hpp>
#include <thread>

namespace custos::integrations {

namespace {

/// This is longer than the agent takes to try all nodes.
constexpr unsigned agent_response_s_max = 35;
/// It is shorter than TimeoutStopSec of the units.
constexpr std::chrono::seconds stop_time_max{25};
constexpr std::size_t agent_text_bytes_max = 8192;

result<json::object> read_agent_response(const crypto::secret_bytes& line) {
  CUSTOS_TRY(auto response, json::parse_secret_object(as_text(line.reveal_secret())));
  if (!response.has("error"))
    return response;
  CUSTOS_TRY(const auto name, response.string("error", agent_text_bytes_max));
  CUSTOS_TRY(const auto message, response.string("message", agent_text_bytes_max));
  for (const auto code : {errc::forbidden, errc::rate_limited})
    if (name == to_string(code)) {
      CUSTOS_TRY(const auto check, response.optional_string("check", agent_text_bytes_max));
      auto refusal = make_error(code, message);
      refusal.check = check.value_or("");
      return refusal;
    }
  const bool is_damaged = name == to_string(errc::crypto_failure);
  return make_error(is_damaged ? errc::invalid_argument : errc::unavailable, message);
}

} // namespace

void add_service_options(runtime::program& app, service_options& options) {
  app.file("--agent-socket", options.agent_socket, "Socket of the host's agent");
  app.option("--log-format", options.common.log_format,
             "Format of log lines on standard error; journal: entries in systemd's journal")
      ->check(CLI::IsMember({"text", "json", "journal"}));
}

CLI::Validator object_name_check() {
  return {[](const std::string& name) { return is_object_name(name) ? "" : expected_name; }, ""};
}

CLI::Validator key_source_check() {
  return {[](const std::string& text) {
            return is_key_source(text) ? "" : "expected PROVIDER, PROVIDER:GROUP or *";
          },
          ""};
}

agent_call agent_at(std::string socket) {
  return [agent = std::make_shared<runtime::agent_connections>(std::move(socket),
                                                               agent_response_s_max)](
             const boost::json::object& request) -> result<json::object> {
    CUSTOS_TRY(const auto line, agent->ask(boost::json::serialize(request)));
    return read_agent_response(line);
  };
}

std::int64_t seconds_since_boot() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec;
}

int run_service(const std::string& name, const service_options& options, const service_plan& plan) {
  if (const auto code = runtime::start_process(name, options.common))
    return *code;
  std::vector<files::descriptor> listeners;
  for (const auto& address : plan.addresses) {
    auto listener = listen_locally(address, plan.socket_mode);
    if (!listener) {
      const auto& e = listener.failure();
      runtime::log_error("service.start_failed", {{"field", "--listen"}, {"detail", e.message}});
      return runtime::exit_code_of_start(e);
    }
    listeners.push_back(*std::move(listener));
    runtime::log_info("service.listening", {{"address", address}});
  }
  runtime::begin_to_serve();
  for (const auto& work : plan.work)
    std::thread([&work] {
      for (;; std::this_thread::sleep_for(work.pause))
        work.run();
    }).detach();
  std::thread([&] { serve_connections(listeners, plan.connections_max, plan.accept); }).detach();
  runtime::await_stop();
  finish_calls(stop_time_max);
  runtime::flush_log();
  std::_Exit(runtime::exit_ok);
}

} // namespace custos::integrations
