#include "actors/coordinator/api/contract.hpp"

#include "actors/coordinator/api/canonical_name.hpp"
#include "adapters/json/cause.hpp"
#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "messages/causes.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/contract_error.hpp"

#include <boost/json.hpp>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

struct kind {
  std::string_view type;
  unsigned status;
};

/// HTTP status of each standard error of the contract (design: coordinator, contract).
kind kind_of(errc code) {
  switch (code) {
  case errc::already_exists:
    return {"ALREADY_EXISTS", 400};
  case errc::invalid_argument:
  case errc::malformed:
  case errc::too_large:
  case errc::unsupported_media_type:
    return {"INVALID_ARGUMENT", 400};
  case errc::unsupported:
    return {"UNSUPPORTED", 400};
  case errc::unauthenticated:
  case errc::token_invalid:
    return {"UNAUTHENTICATED", 401};
  case errc::forbidden:
    return {"UNAUTHORIZED", 403};
  case errc::not_found:
  case errc::method_not_allowed:
    return {"NOT_FOUND", 404};
  case errc::revision_conflict:
    return {"RESOURCE_BUSY", 500};
  case errc::unavailable:
  case errc::overloaded:
  case errc::rate_limited:
    return {"SERVICE_UNAVAILABLE", 503};
  case errc::cancelled:
    return {"CANCELED", 400};
  case errc::timeout:
    return {"TIMED_OUT", 504};
  case errc::io_failure:
  case errc::tpm_failure:
  case errc::kmip_failure:
    return {"RESOURCE_INACCESSIBLE", 500};
  default:
    return {"ERROR", 500};
  }
}

/// Targets that an error names; the others are counted.
constexpr std::size_t named_targets_max = 20;

bj::object error_json(const error& e) {
  const std::string text = e.field.empty() ? e.message : e.field + ": " + e.message;
  bj::object message{{"id", protocol::contract_error_id(e.code)},
                     {"default_message", text},
                     {"args", e.field.empty() ? bj::array{} : bj::array{bj::value(e.field)}}};
  bj::object out{{"error_type", kind_of(e.code).type}, {"messages", bj::array{std::move(message)}}};
  if (!e.check.empty())
    out["custos_check"] = e.check; // ours, in addition
  json::set_cause(out, "custos_cause", stated_cause_of(e));
  return out;
}

} // namespace

std::string_view error_type_of(errc code) {
  return kind_of(code).type;
}

http::response contract_error(const error& e) {
  http::response r;
  r.status = kind_of(e.code).status;
  r.body = bj::serialize(error_json(e));
  if (r.status == 401) // RFC 9110, 15.5.2; RFC 6750, 3
    r.headers.push_back(
        {"WWW-Authenticate", e.code == errc::token_invalid
                                 ? R"(Bearer realm="custos", error="invalid_token")"
                                 : R"(Basic realm="/api/session", Bearer realm="custos")"});
  if (e.retry_after_s)
    r.headers.push_back({"Retry-After", std::to_string(*e.retry_after_s)});
  return r;
}

http::response json_body(const bj::value& v, unsigned status) {
  http::response r;
  r.status = status;
  r.body = bj::serialize(v);
  return r;
}

std::optional<bj::object> answered_object(const target_outcome& o, std::size_t bytes_max) {
  return o.ok ? json::parsed_object(o.body, bytes_max) : std::nullopt;
}

std::optional<error> failure_of(const target_outcomes& outcomes) {
  std::optional<error> refusal;
  std::optional<error> silence;
  std::string names;
  std::size_t failed = 0;
  for (const auto& o : outcomes) {
    if (o.ok)
      continue;
    if (o.status == 0) {
      if (!silence)
        silence = make_error(errc::unavailable, o.message);
    } else if (!refusal) {
      http::response answer;
      answer.status = o.status;
      answer.body = o.body;
      refusal = http::error_of(answer);
    }
    if (++failed <= named_targets_max)
      names.append(names.empty() ? "" : "; ").append(o.target).append(": ").append(o.message);
  }
  if (failed > named_targets_max)
    names.append("; and ").append(std::to_string(failed - named_targets_max)).append(" more");
  // What a target has against the call says more than that another one is away.
  auto first = refusal ? std::move(refusal) : std::move(silence);
  if (first)
    first->message = names;
  return first;
}

std::string_view to_string(task_state s) {
  switch (s) {
  case task_state::pending:
    return "PENDING";
  case task_state::running:
    return "RUNNING";
  case task_state::blocked:
    return "BLOCKED";
  case task_state::succeeded:
    return "SUCCEEDED";
  case task_state::failed:
    return "FAILED";
  }
  return "FAILED";
}

bool is_open(const task& t) {
  return t.state != task_state::succeeded && t.state != task_state::failed;
}

namespace {

/// Creations that the contract gives no result, so that its clients expect none of the task. A
/// plain call, which is ours, answers with the name.
bool has_no_result(std::string_view operation) {
  return operation == "ti.tac.kms:Providers.create" ||
         operation == "ti.tac.attestation.tpm2:CaCertificates.create" ||
         operation == "ti.tac.attestation.tpm2:EndorsementKeys.create";
}

} // namespace

bj::object task_json(const task& t) {
  const auto message = [](const std::string& id, const std::string& text) {
    return bj::object{{"id", id}, {"default_message", text}, {"args", bj::array{}}};
  };
  bj::object out;
  out["description"] = message(t.operation, t.operation);
  out["service"] = task_service_of(t.operation);
  out["operation"] = t.operation.substr(t.operation.rfind('.') + 1);
  out["status"] = to_string(t.state);
  out["cancelable"] = is_open(t);
  const auto done = std::to_string(t.progress.completed);
  const auto all = std::to_string(t.progress.total);
  const bool has_begun = t.state != task_state::pending; // else clients refuse progress and times
  if (has_begun)
    out["progress"] =
        bj::object{{"total", t.progress.total},
                   {"completed", t.progress.completed},
                   {"message", message("com.custos.progress", done + " of " + all + " answered")}};
  out["user"] = t.user;
  out["target"] = bj::object{{"type", "ClusterComputeResource"}, {"id", t.cluster}};
  if (has_begun)
    out["start_time"] = timestamp(t.started);
  if (t.finished != 0)
    out["end_time"] = timestamp(t.finished);
  if (t.failure)
    out["error"] = error_json(*t.failure);
  boost::system::error_code failed;
  if (t.state == task_state::succeeded && !t.result.empty() && !has_no_result(t.operation))
    out["result"] = bj::parse(t.result, failed);
  return out;
}

bj::array targets_json(const target_outcomes& targets) {
  bj::array out;
  for (const auto& o : targets)
    out.push_back(bj::object{
        {"target", o.target}, {"ok", o.ok}, {"status", o.status}, {"message", o.message}});
  return out;
}

} // namespace custos::coordinator
