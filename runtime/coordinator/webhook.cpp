#include "runtime/coordinator/webhook.hpp"

#include "adapters/process/password_input.hpp"
#include "adapters/retry/back_off.hpp"
#include "runtime/program/certificate_file.hpp"
#include "runtime/program/log.hpp"

#include <algorithm>
#include <boost/json.hpp>

namespace custos::runtime {

namespace {

namespace bj = boost::json;

constexpr std::chrono::seconds news_interval{1};
constexpr std::chrono::seconds pause_max{300};
constexpr std::size_t secret_bytes_min = 32;
constexpr unsigned content_too_large = 413;

/// What follows a name in a line of an event; empty: it is another line.
std::string_view line_value(std::string_view line, std::string_view name) {
  return line.starts_with(name) ? line.substr(name.size()) : std::string_view();
}

} // namespace

webhook_events webhook_events_of(std::string_view text, std::size_t bytes_max) {
  constexpr std::string_view body_end = "]}";
  webhook_events out;
  bj::object one;
  while (!text.empty()) {
    const auto end = std::min(text.find('\n'), text.size() - 1);
    const auto line = text.substr(0, end);
    text.remove_prefix(end + 1);
    if (const auto id = line_value(line, "id: "); !id.empty()) {
      one["id"] = id;
    } else if (const auto type = line_value(line, "event: "); !type.empty()) {
      one["event"] = type;
    } else if (const auto data = line_value(line, "data: "); !data.empty()) {
      boost::system::error_code failed;
      one["data"] = bj::parse(data, failed);
      const auto event = bj::serialize(one);
      if (out.count > 0 && out.body.size() + 1 + event.size() + body_end.size() > bytes_max)
        break;
      out.body.append(out.body.empty() ? R"({"events":[)" : ",").append(event);
      if (const auto* const own_id = one.if_contains("id"); own_id != nullptr) {
        out.last_id = own_id->get_string();
        ++out.count;
      }
      one = {};
    }
  }
  if (!out.body.empty())
    out.body += body_end;
  return out;
}

std::string webhook_signature(const crypto::secret_bytes& secret, std::int64_t now,
                              std::string_view body) {
  const auto time = std::to_string(now);
  const auto mac =
      crypto::hmac_sha256(secret.reveal_secret(), {as_bytes(time), as_bytes("."), as_bytes(body)});
  return "t=" + time + ",v1=" + crypto::hex(mac);
}

result<std::unique_ptr<webhook>> webhook::start(http::io_pool& pool, const webhook_options& options,
                                                coordinator::event_hub& events, clock_source now) {
  if (options.url.empty())
    return std::unique_ptr<webhook>();
  const auto where = http::parse_url(options.url);
  if (!where)
    return field_error(errc::invalid_argument, "--webhook-url", where.failure().message);
  std::unique_ptr<webhook> out(new webhook(pool, events, std::move(now)));
  out->url_ = options.url;
  if (!options.secret_file.empty()) {
    CUSTOS_TRY(out->secret_, read_password(options.secret_file, {}, false));
  }
  if (out->secret_.size() < secret_bytes_min)
    return field_error(errc::invalid_argument, "--webhook-secret-file",
                       "expected a file with a secret of at least " +
                           std::to_string(secret_bytes_min) +
                           " characters in the first line, as \"openssl rand -hex 32\" makes it");
  http::client_options o;
  o.allow_tls_1_2 = true;
  if (where->scheme == "https") {
    if (options.ca.empty())
      return field_error(errc::invalid_argument, "--webhook-ca",
                         "expected a PEM file with the issuer of the receiver's certificate");
    CUSTOS_TRY(o.trusted_pem, read_certificate_file(options.ca));
  }
  CUSTOS_TRY(out->client_, http::client::create(pool, std::move(o)));
  out->look_in(news_interval);
  return out;
}

void webhook::look_in(std::chrono::seconds pause) {
  timer_ = pool_.after(pause, [this] { look(); });
}

void webhook::look() {
  const auto text = events_.read(last_id_, false);
  auto news = text ? webhook_events_of(text->body, body_bytes_max_) : webhook_events();
  if (news.count == 0)
    return look_in(news_interval);
  post(std::move(news));
}

void webhook::post(webhook_events news) {
  http::call request("POST", url_, news.body);
  request.headers.push_back({"Custos-Signature", webhook_signature(secret_, now_(), news.body)});
  client_->send(std::move(request),
                [this, sent = std::move(news)](const auto& answer) { answered(sent, answer); });
}

void webhook::answered(const webhook_events& sent, const result<http::response>& answer) {
  if (answer && answer->status >= 200 && answer->status < 300) {
    last_id_ = sent.last_id;
    failures_ = 0;
    return sent.body.size() > body_bytes_max_ / 2 ? look() : look_in(news_interval);
  }
  const bool too_large = answer && answer->status == content_too_large;
  if (too_large && sent.count > 1) {
    body_bytes_max_ = sent.body.size() / 2;
    return look();
  }
  if (too_large && sent.count == 1) {
    // An event that never fits must not hold back the later ones.
    if (failures_ == 0)
      log_warning("webhook.not_taken", {{"detail", "event " + sent.last_id + " is too large"}});
    const bj::object gap{
        {"id", sent.last_id},
        {"event", "gap"},
        {"data", bj::object{{"reason", "the receiver refused this event as too large"}}}};
    bj::array events;
    events.emplace_back(gap);
    return post({bj::serialize(bj::object{{"events", std::move(events)}}), sent.last_id, 0});
  }
  if (failures_ == 0) // told once, however long it lasts
    log_warning("webhook.not_taken",
                {{"detail", answer ? "HTTP status " + std::to_string(answer->status)
                                   : answer.failure().message}});
  look_in(retry::back_off(++failures_, news_interval, pause_max));
}

} // namespace custos::runtime
