#include "cli/vcenter/server.hpp"

#include "actors/coordinator/people/callers.hpp"
#include "adapters/http/http.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/retry/back_off.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "cli/session.hpp"
#include "cli/trust/trust_files.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <thread>

namespace custos::vcenter {

namespace bj = boost::json;
using namespace std::chrono_literals;

namespace {

/// The names of 262,144 endorsement keys, the longest list there is, take 64 MiB at most.
constexpr std::size_t answer_bytes_max = std::size_t{96} << 20;
constexpr std::size_t tasks_at_once = 16;
constexpr std::chrono::milliseconds first_pause = 20ms;
constexpr std::chrono::milliseconds pause_max = 1s;
constexpr std::uint32_t busy_attempts_max = 10;
constexpr std::chrono::milliseconds busy_first_pause = 250ms;
constexpr std::chrono::milliseconds busy_pause_max = 8s;

/// Returns whether vCenter, or the proxy in front of it, cannot serve the request right now.
bool is_busy(unsigned status) {
  return status == 429 || status == 502 || status == 503 || status == 504;
}

/// Returns the pause before the next attempt, which is at least what Retry-After asks for.
std::chrono::milliseconds pause_after_busy(const http::response& answer, std::uint32_t attempts) {
  auto out = retry::back_off(attempts, busy_first_pause, busy_pause_max);
  for (const auto& [name, value] : answer.headers)
    if (text::lower_case(name) == "retry-after")
      out = std::max<std::chrono::milliseconds>(
          out, std::chrono::seconds(text::number_of<std::uint32_t>(value).value_or(0)));
  return out;
}

/// What a vCenter refuses with: {"error_type", "messages": [{"default_message"}]}. Its status says
/// less than the type, and a failed task has none.
error refusal_in(const bj::value& answer, unsigned status) {
  constexpr std::pair<std::string_view, errc> types[] = {
      {"UNAUTHENTICATED", errc::unauthenticated},
      {"UNAUTHORIZED", errc::forbidden},
      {"NOT_FOUND", errc::not_found},
      {"OPERATION_NOT_FOUND", errc::not_found},
      {"INVALID_ARGUMENT", errc::invalid_argument},
  };
  constexpr std::pair<unsigned, errc> statuses[] = {
      {401, errc::unauthenticated}, {403, errc::forbidden}, {404, errc::not_found}};
  auto out = make_error(errc::unavailable, "");
  for (const auto& [known, code] : statuses)
    if (known == status)
      out.code = code;
  const auto* const body = answer.if_object();
  const auto type = body == nullptr ? std::string() : json::text_of(*body, "error_type");
  for (const auto& [known, code] : types)
    if (known == type)
      out.code = code;
  auto copy = body == nullptr ? bj::object() : *body;
  for (const auto& message : json::take_objects(copy, "messages"))
    out.message += (out.message.empty() ? "" : "; ") + json::text_of(message, "default_message");
  if (out.message.empty())
    out.message = type.empty() ? "HTTP status " + std::to_string(status) : type;
  return out;
}

/// Why there is no connection: which option is to change, or what to look at.
error without_answer(error e, const access& to) {
  if (e.code == errc::forbidden) // the server's certificate
    return field_error(e.code, to.fingerprint.empty() ? "--from-ca" : "--from-fingerprint",
                       e.message + "; vCenter offers its CA at " + to.url +
                           "/certs/download.zip, which proves nothing by itself: compare it with "
                           "what the administrator of vCenter has");
  if (e.code == errc::unavailable || e.code == errc::timeout)
    e.message += "; is this the address of vCenter, and may this machine connect to it?";
  e.field = "--from";
  return e;
}

class server final : public source {
public:
  server(const access& to, std::chrono::seconds patience)
      : to_(to), patience_(patience), pool_(1) {}

  ~server() override {
    // If it does not get there, the session ends by itself.
    if (!session_.empty())
      static_cast<void>(send("DELETE", "/session"));
    client_.reset();
    pool_.stop();
  }

  result<void> begin() {
    CUSTOS_TRY(auto options, trust());
    // Released vCenters offer nothing newer.
    options.allow_tls_1_2 = true;
    options.body_bytes_max = answer_bytes_max;
    CUSTOS_TRY(client_, http::client::create(pool_, std::move(options)));
    auto password = runtime::read_password(to_.password_file, to_.user, false);
    if (!password) {
      auto e = std::move(password).failure();
      if (e.field == "--password-file")
        e.field = "--from-password-file";
      return e;
    }
    crypto::wiped_text both(to_.user);
    both.append(":").append(as_text(password->reveal_secret()));
    auto made =
        send("POST", "/session", {{"Authorization", "Basic " + crypto::base64(as_bytes(both))}});
    if (!made && made.failure().code == errc::unauthenticated)
      return field_error(errc::unauthenticated, "--from-user",
                         "vCenter refuses " + to_.user +
                             " or the password; a user's name has its domain, as in "
                             "administrator@vsphere.local");
    if (!made && made.failure().code == errc::not_found)
      return field_error(errc::invalid_argument, "--from",
                         "expected a vCenter: there is no /api/session");
    CUSTOS_CHECK(made);
    if (!made->body.is_string())
      return field_error(errc::malformed, "--from", "expected a vCenter: it gives no session id");
    session_ = std::string(made->body.get_string());
    return {};
  }

  result<bj::value> ask(const std::string& method, const std::string& path) override {
    CUSTOS_TRY(auto answer, send(method, path));
    return std::move(answer.body);
  }

  result<std::vector<bj::value>> read(const std::vector<std::string>& paths) override {
    std::vector<bj::value> out;
    out.reserve(paths.size());
    while (out.size() < paths.size()) {
      const auto end = std::min(paths.size(), out.size() + tasks_at_once);
      std::vector<answered> begun;
      for (auto i = out.size(); i < end; ++i) {
        CUSTOS_TRY(auto one, send("GET", paths[i] + "?vmw-task=true"));
        begun.push_back(std::move(one));
      }
      for (auto& one : begun) {
        CUSTOS_TRY(auto value, result_of(std::move(one), paths[out.size()]));
        out.push_back(std::move(value));
      }
    }
    return out;
  }

private:
  struct answered {
    unsigned status = 0;
    bj::value body;
  };

  result<http::client_options> trust() const {
    http::client_options out;
    const auto url = http::parse_url(to_.url);
    if (!url || url->scheme != "https" || url->path != "/" || to_.url.ends_with('/'))
      return field_error(errc::invalid_argument, "--from",
                         "expected https://vcenter.example.org, without a path");
    if (!to_.fingerprint.empty()) {
      const auto digits = cli::fingerprint_in(to_.fingerprint);
      if (!digits)
        return field_error(errc::invalid_argument, "--from-fingerprint",
                           "expected a SHA-256: 64 hex digits, with or without colons");
      CUSTOS_TRY(const auto octets, crypto::from_hex(*digits));
      std::copy(octets.begin(), octets.end(), out.pinned.emplace_back().begin());
      return out;
    }
    if (to_.ca.empty())
      return field_error(errc::invalid_argument, "--from-ca",
                         "expected a PEM file with the CA of vCenter's certificate, or "
                         "--from-fingerprint with the certificate's SHA-256");
    CUSTOS_TRY(out.trusted_pem, runtime::read_certificate_file(to_.ca));
    if (const auto anchors = crypto::certificates_from_pem(as_bytes(out.trusted_pem)); !anchors)
      return field_error(errc::invalid_argument, to_.ca, anchors.failure().message);
    return out;
  }

  /// Repeats a request while the server is busy, within the timeout. The import only reads, so any
  /// of its requests may be repeated.
  result<http::response> send_until_served(const http::call& call, std::uint32_t attempts_max) {
    const auto deadline = std::chrono::steady_clock::now() + patience_;
    for (std::uint32_t attempts = 1;; ++attempts) {
      auto answer = client_->send_wait(call);
      if (!answer || !is_busy(answer->status) || attempts == attempts_max)
        return answer;
      const auto pause = pause_after_busy(*answer, attempts);
      if (std::chrono::steady_clock::now() + pause > deadline)
        return answer;
      std::this_thread::sleep_for(pause);
    }
  }

  /// A good answer, or what was wrong with which path.
  result<answered> send(const std::string& method, const std::string& path,
                        std::vector<http::header> headers = {}) {
    http::call call(method, to_.url + "/api" + path);
    call.headers = std::move(headers);
    if (!session_.empty())
      call.headers.push_back({std::string(coordinator::session_header), session_});
    call.timeout = patience_;
    // Logging out is not worth a wait.
    auto answer = send_until_served(call, method == "DELETE" ? 1 : busy_attempts_max);
    if (!answer)
      return without_answer(std::move(answer).failure(), to_);
    auto body = answer->body.empty() ? result<bj::value>(bj::value())
                                     : json::parse_any(answer->body, answer_bytes_max);
    if (answer->status >= 300) {
      auto e = explained(refusal_in(body ? *body : bj::value(), answer->status), path);
      if (is_busy(answer->status))
        e.message += "; vCenter stayed busy, so try again later or raise --timeout-seconds";
      return e;
    }
    if (!body)
      return field_error(errc::malformed, "--from", path + ": the answer is no JSON");
    return answered{answer->status, *std::move(body)};
  }

  [[nodiscard]] error explained(error e, const std::string& path) const {
    e.field = "--from";
    e.message = path + ": " + e.message;
    if (e.code == errc::forbidden) {
      e.field = "--from-user";
      e.message += "; " + to_.user +
                   " needs the privileges TrustedAdmin.ReadTrustedHosts, ReadKMSTrust, "
                   "RetrieveTPMHostCertificates and RetrieveHostMetadata, and on the hosts the "
                   "group TrustedAdmins";
    }
    return e;
  }

  /// Of a read that was begun: 202 has the id of its task.
  result<bj::value> result_of(answered begun, const std::string& path) {
    if (begun.status != 202 || !begun.body.is_string())
      return std::move(begun.body);
    const auto task = "/cis/tasks/" + cli::segment(std::string(begun.body.get_string()));
    const auto end = std::chrono::steady_clock::now() + patience_;
    for (std::uint32_t polls = 1;; ++polls) {
      CUSTOS_TRY(auto now, send("GET", task));
      auto* const o = now.body.if_object();
      const auto status = o == nullptr ? std::string() : json::text_of(*o, "status");
      if (status == "SUCCEEDED")
        return std::move((*o)["result"]);
      if (status == "FAILED")
        return explained(refusal_in((*o)["error"], 0), path);
      if (status.empty())
        return field_error(errc::malformed, "--from", task + ": expected a task with its status");
      if (std::chrono::steady_clock::now() > end)
        return field_error(errc::timeout, "--timeout-seconds",
                           path + ": vCenter has not read it within " +
                               std::to_string(patience_.count()) +
                               " s; do all hosts of the Trust Authority cluster answer?");
      std::this_thread::sleep_for(retry::back_off(polls, first_pause, pause_max));
    }
  }

  const access to_;
  const std::chrono::seconds patience_;
  std::string session_;
  http::io_pool pool_;
  std::shared_ptr<http::client> client_;
};

} // namespace

result<std::unique_ptr<source>> log_in(const access& to, std::chrono::seconds patience) {
  auto out = std::make_unique<server>(to, patience);
  CUSTOS_CHECK(out->begin());
  return std::unique_ptr<source>(std::move(out));
}

} // namespace custos::vcenter
