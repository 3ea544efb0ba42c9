#include "runtime/replication/audit_shipper.hpp"

#include "adapters/http/encoding.hpp"
#include "adapters/process/password_input.hpp"
#include "adapters/retry/back_off.hpp"
#include "adapters/tls/stream.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/log.hpp"

#include <algorithm>

namespace custos::runtime {

namespace {

using std::chrono::milliseconds;

/// Records are collected for this long, because a batch costs far less than a call for each.
constexpr milliseconds shipping_interval{500};
constexpr milliseconds shipping_pause_max{4000};
/// A node audits each call that it refuses, so such calls are repeated less often.
constexpr milliseconds refused_pause_max{60000};
/// An idle sender asks this often whether the node still has its copy.
constexpr milliseconds copy_check_interval{15000};
constexpr milliseconds shipping_timeout{10000};
constexpr milliseconds await_copy_timeout{2000};
constexpr milliseconds final_shipping_timeout{1000};
/// The pauses between this many failures outlast the restart of a node.
constexpr std::uint32_t failures_before_warning = 6;
constexpr std::string_view syslog_scheme = "syslog+tls://";
constexpr std::uint16_t syslog_port = 6514; // RFC 5425, 4.1
constexpr std::string_view records_content_type = "application/x-ndjson";
constexpr std::size_t quoted_answer_bytes_max = 200;

result<http::url> collector_url_of(const std::string& text) {
  const bool is_syslog = text.starts_with(syslog_scheme);
  const auto authority = is_syslog ? text.substr(syslog_scheme.size()) : "";
  auto url = http::parse_url(is_syslog ? "https://" + authority : text);
  if (!url || url->scheme != "https" || (is_syslog && url->path != "/"))
    return field_error(errc::invalid_argument, "--audit-collector",
                       "expected https://host:port/path or syslog+tls://host:port");
  if (is_syslog && authority.find(':', authority.rfind(']') + 1) == std::string::npos)
    url->port = syslog_port;
  return url;
}

result<std::string> collector_ca_of(const audit_copy_options& options) {
  if (options.collector_ca.empty())
    return field_error(errc::invalid_argument, "--audit-collector-ca",
                       "expected a PEM file with the issuer of the collector's certificate");
  CUSTOS_TRY(auto pem, read_certificate_file(options.collector_ca));
  if (const auto read = crypto::certificates_from_pem(as_bytes(pem)); !read)
    return field_error(errc::invalid_argument, options.collector_ca, read.failure().message);
  return pem;
}

/// Returns null if no token is configured.
result<std::shared_ptr<crypto::secret_bytes>>
collector_token_of(const audit_copy_options& options) {
  constexpr const char* option = "--audit-collector-token-file";
  if (options.collector_token_file.empty())
    return std::shared_ptr<crypto::secret_bytes>();
  if (options.collector.starts_with(syslog_scheme))
    return field_error(errc::invalid_argument, option, "only an HTTPS collector takes a token");
  auto token = read_password(options.collector_token_file, {}, false);
  if (!token)
    return field_error(token.failure().code, option, token.failure().message);
  const auto is_visible = [](std::uint8_t c) { return c > ' ' && c <= '~'; };
  if (token->size() == 0 || !std::ranges::all_of(token->reveal_secret(), is_visible))
    return field_error(errc::invalid_argument, option,
                       "expected a token without spaces in the first line");
  return std::make_shared<crypto::secret_bytes>(*std::move(token));
}

/// This is much faster than wiped_text's own constructor, which copies byte by byte.
crypto::wiped_text body_with(std::string_view lines) {
  crypto::wiped_text::storage bytes(lines.size());
  lines.copy(bytes.data(), bytes.size());
  return crypto::wiped_text(std::move(bytes));
}

/// Turns records, each with its line feed, into a JSON array.
std::string json_array_of(std::string_view lines) {
  auto out = "[" + std::string(lines);
  std::ranges::replace(out, '\n', ',');
  out.back() = ']';
  return out;
}

result<http::client_options> trust_in_keeper(const std::string& certificate_pem) {
  CUSTOS_TRY(const auto certificates, crypto::certificates_from_pem(as_bytes(certificate_pem)));
  http::client_options out;
  for (const auto& one : certificates)
    if (one.is_ca())
      out.trusted_pem += one.pem();
    else
      out.pinned.push_back(one.fingerprint());
  return out;
}

} // namespace

// ---- start and stop -----------------------------------------------------------------------------

audit_shipper::audit_shipper(std::uint32_t copies, dependencies given)
    : copies_(copies), deps_(std::move(given)) {
  // The additional lane is used only while all others fail.
  for (std::size_t i = 0; copies != 0 && i <= copies; ++i)
    lanes_.emplace_back().keeper = i;
}

result<std::shared_ptr<audit_shipper>> audit_shipper::create(const audit_copy_options& options,
                                                             dependencies given) {
  std::shared_ptr<audit_shipper> out(new audit_shipper(options.copies, std::move(given)));
  if (!options.collector.empty())
    CUSTOS_CHECK(out->add_collector(options));
  return out;
}

audit_shipper::~audit_shipper() {
  stop();
}

void audit_shipper::start() {
  for (auto& one : lanes_)
    one.thread = std::thread([this, &one] { run(one); });
}

void audit_shipper::stop() {
  {
    std::unique_lock lock(mutex_);
    if (std::exchange(is_stopping_, true))
      return;
    wake_.notify_all();
    changed_.wait_for(lock, final_shipping_timeout, [this] {
      return std::ranges::all_of(
          lanes_, [](const lane& one) { return one.has_finished || !one.thread.joinable(); });
    });
    has_given_up_ = true;
    changed_.notify_all();
  }
  for (auto& one : lanes_)
    if (one.thread.joinable())
      one.thread.join();
  pool_.stop();
  for (auto& one : lanes_)
    one.sender.reset();
  pool_.clear();
}

// ---- calls --------------------------------------------------------------------------------------

template <class T>
result<T> audit_shipper::wait_for(const std::function<void(completion<T>)>& operation) {
  const auto outcome = std::make_shared<std::optional<result<T>>>();
  operation([this, outcome](result<T> value) {
    const std::lock_guard guard(mutex_);
    outcome->emplace(std::move(value));
    changed_.notify_all();
  });
  std::unique_lock lock(mutex_);
  changed_.wait(lock, [&] { return outcome->has_value() || has_given_up_; });
  if (has_given_up_)
    return make_error(errc::cancelled, "the process is stopping");
  return std::move(**outcome);
}

std::function<result<std::string>(http::call)> audit_shipper::caller(http::client_options options) {
  return [this, options = std::move(options), client = std::shared_ptr<http::client>()](
             http::call call) mutable -> result<std::string> {
    // A node renews its certificate while it runs.
    auto identity = deps_.identity();
    if (!client || options.identity->certificate_chain_pem != identity.certificate_chain_pem) {
      client.reset();
      options.identity = std::move(identity);
      CUSTOS_TRY(client, http::client::create(pool_, options));
    }
    call.content_type =
        call.body.view().starts_with('[') ? "application/json" : records_content_type;
    call.timeout = shipping_timeout;
    CUSTOS_TRY(auto answer, wait_for<http::response>([&](completion<http::response> done) {
                 client->send(std::move(call), std::move(done));
               }));
    if (answer.status >= 200 && answer.status < 300)
      return std::move(answer.body);
    auto refusal = http::error_of(answer);
    if (!answer.body.empty() && answer.body.find("\"detail\"") == std::string::npos)
      refusal.message += ": " + answer.body.substr(0, quoted_answer_bytes_max);
    return refusal;
  };
}

result<void> audit_shipper::add_collector(const audit_copy_options& options) {
  CUSTOS_TRY(const auto url, collector_url_of(options.collector));
  CUSTOS_TRY(const auto ca, collector_ca_of(options));
  CUSTOS_TRY(const auto token, collector_token_of(options));
  audit::collector_sender::deliver deliver;
  if (options.collector.starts_with(syslog_scheme)) {
    deliver = [this, url, ca](std::string_view lines) {
      tls::stream_options to;
      to.host = url.host;
      to.port = url.port;
      to.trusted_pem = {ca};
      to.identity = deps_.identity();
      const auto frames = audit::syslog_frames(lines, deps_.name, deps_.machine);
      return wait_for<void>([&](completion<void> done) {
        tls::send_and_close(pool_, to, as_bytes(frames), shipping_timeout, std::move(done));
      });
    };
  } else {
    http::client_options trust;
    trust.trusted_pem = ca;
    trust.allow_tls_1_2 = true;
    deliver = [this, target = options.collector, token,
               wants_array = options.collector_format == "json",
               send = caller(std::move(trust))](std::string_view lines) -> result<void> {
      http::call post("POST", target,
                      wants_array ? body_with(json_array_of(lines)) : body_with(lines));
      post.headers.push_back({"Custos-Audit-Log", http::percent_encoded(deps_.name)});
      if (!deps_.machine.empty())
        post.headers.push_back({"Custos-Audit-Machine", http::percent_encoded(deps_.machine)});
      if (token)
        post.headers.push_back(
            {"Authorization", "Bearer " + std::string(as_text(token->reveal_secret()))});
      CUSTOS_CHECK(send(std::move(post)));
      return {};
    };
  }
  auto& added = lanes_.emplace_back();
  added.url = url.host + ":" + std::to_string(url.port); // The path may hold a secret.
  added.sender = std::make_unique<audit::collector_sender>(deps_.data_dir / "audit",
                                                           deps_.data_dir / "audit-collector.json",
                                                           options.collector, std::move(deliver));
  return {};
}

// ---- lanes --------------------------------------------------------------------------------------

void audit_shipper::choose_keeper(lane& self) {
  const auto keepers = deps_.keepers();
  const auto index = *self.keeper;
  const std::lock_guard guard(mutex_);
  const bool is_needed = index < copies_ || std::ranges::all_of(lanes_, [&](const lane& other) {
                           return !other.keeper || &other == &self || other.failures > 1;
                         });
  const auto to = is_needed && index < keepers.size() ? keepers[index] : audit_keeper_address();
  if (to.url == self.url)
    return;
  self.url = to.url;
  self.acknowledged = 0;
  self.failures = 0;
  self.has_warned = false;
  self.sender.reset();
  if (to.url.empty())
    return;
  auto post = [this, to, send = std::function<result<std::string>(http::call)>()](
                  const std::string& query, std::string_view body) mutable -> result<std::string> {
    if (!send) {
      CUSTOS_TRY(auto trust, trust_in_keeper(to.certificate_pem));
      send = caller(std::move(trust));
    }
    const auto base = to.url.substr(0, to.url.find_last_not_of('/') + 1);
    auto answer = send({"POST", base + "/audit/v1/copies" + query, body_with(body)});
    if (!answer && answer.failure().code == errc::not_found)
      return make_error(errc::unsupported, "that node keeps no copies yet; upgrade it");
    return answer;
  };
  self.sender = std::make_unique<audit::copy_sender>(deps_.data_dir / "audit", std::move(post),
                                                     deps_.on_lost_records);
}

result<void> audit_shipper::catch_up(lane& self) {
  const auto began = clock::now();
  const auto through = deps_.gauges->sequence.load(std::memory_order_acquire);
  bool is_check_due = self.failures != 0 || began - self.contacted_at >= copy_check_interval;
  while (self.sender && (std::exchange(is_check_due, false) || self.acknowledged < through)) {
    CUSTOS_TRY(const auto acknowledged, self.sender->send(through));
    const std::lock_guard guard(mutex_);
    self.acknowledged = acknowledged;
    self.contacted_at = began;
    changed_.notify_all();
  }
  const std::lock_guard guard(mutex_);
  if (self.sender)
    self.complete_at = began;
  return {};
}

/// Returns how long the lane pauses. The caller holds `mutex_`.
audit_shipper::clock::duration audit_shipper::note_outcome(lane& self,
                                                           const result<void>& outcome) {
  if (outcome) {
    self.failures = 0;
    if (std::exchange(self.has_warned, false))
      log_info("audit.copy_resumed", {{"to", self.url}});
    return shipping_interval;
  }
  const auto& why = outcome.failure();
  changed_.notify_all();
  if (++self.failures >= failures_before_warning && !std::exchange(self.has_warned, true))
    log_warning("audit.copy_failed", {{"to", self.url}, {"detail", why.message}});
  const bool is_refused = self.keeper && why.code == errc::forbidden;
  return retry::back_off(self.failures, shipping_interval,
                         is_refused ? refused_pause_max : shipping_pause_max);
}

void audit_shipper::run(lane& self) {
  std::unique_lock lock(mutex_);
  while (!self.has_finished) {
    const bool is_last_round = is_stopping_;
    lock.unlock();
    if (self.keeper)
      choose_keeper(self);
    const auto outcome = catch_up(self);
    lock.lock();
    const auto pause = note_outcome(self, outcome);
    self.has_finished = is_last_round || has_given_up_;
    wake_.wait_for(lock, pause, [&] {
      return is_stopping_ || (self.sender && self.failures == 0 && self.acknowledged < wanted_);
    });
  }
  changed_.notify_all();
}

bool audit_shipper::await_copy(std::uint64_t sequence) {
  const auto has_it = [sequence](const lane& one) { return one.acknowledged >= sequence; };
  // One failure may only mean that an idle connection was closed.
  const auto is_failing = [](const lane& one) { return one.url.empty() || one.failures > 1; };
  std::unique_lock lock(mutex_);
  wanted_ = std::max(wanted_, sequence);
  wake_.notify_all();
  changed_.wait_for(lock, await_copy_timeout, [&] {
    return std::ranges::any_of(lanes_, has_it) || std::ranges::all_of(lanes_, is_failing);
  });
  const bool is_copied = std::ranges::any_of(lanes_, has_it);
  if (!std::exchange(has_refused_, !is_copied) && !is_copied)
    log_error(
        "audit.keys_withheld",
        {{"detail", "audit-wait-for-copy is set, and neither another node nor a collector "
                    "has acknowledged the audit record; no keys are released until one does"}});
  return is_copied;
}

void audit_shipper::add_metrics(std::vector<metric_sample>& out) const {
  const auto now = clock::now();
  std::map<std::string, clock::duration> delays;
  const std::lock_guard guard(mutex_);
  for (const auto& one : lanes_) {
    if (!one.url.empty()) {
      auto& least = delays.try_emplace(one.keeper ? "node" : "collector", clock::duration::max())
                        .first->second;
      least = std::min(least, now - one.complete_at);
    }
  }
  for (const auto& [to, delay] : delays)
    add_sample(out, "custos_audit_copy_delay_seconds",
               "Time since a node, or the collector, was last known to have every audit record",
               false, std::chrono::duration<double>(delay).count(), {{"to", to}});
}

} // namespace custos::runtime
