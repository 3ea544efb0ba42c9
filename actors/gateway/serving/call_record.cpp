#include "actors/gateway/serving/call_record.hpp"

#include "actors/audit/strangers.hpp"
#include "adapters/crypto/crypto.hpp"
#include "adapters/text/characters.hpp"
#include "adapters/text/text.hpp"
#include "messages/checks.hpp"

#include <algorithm>

namespace custos::gateway {

namespace {

/// The name in base64url, since it may have any characters.
constexpr std::string_view name_header = "Custos-On-Behalf-Of";
constexpr std::string_view task_header = "Custos-Task";
constexpr std::size_t behalf_name_bytes_max = 128;
constexpr std::size_t task_bytes_max = 192;

} // namespace

http::responder recorded(routed_request& r, const http::responder& respond,
                         const std::function<void(audit_record)>& audit,
                         error (*error_of)(const http::response&)) {
  const auto by_handler = std::make_shared<std::atomic<bool>>(false);
  r.recorded_by_handler = by_handler;
  audit_record about{
      r.principal, r.request.remote, "http." + r.request.method, r.request.path, "ok", ""};
  return [respond, audit, error_of, by_handler, about = std::move(about)](http::response answer) {
    if (!*by_handler) {
      auto record = about;
      if (answer.status >= 400) {
        const auto why = error_of(answer);
        record.outcome = to_string(why.code);
        record.detail = why.message;
      }
      audit(std::move(record));
    }
    respond(std::move(answer));
  };
}

http::responder after_record(routed_request& r, const http::responder& respond,
                             const std::shared_ptr<audit::open_changes>& changes) {
  if (!changes)
    return respond;
  const auto number = changes->next_number();
  r.describe_change = [changes, number](const auto& records) {
    changes->describe(number, records);
  };
  return [changes, number, respond](http::response answer) {
    changes->finish(number, [respond, kept = std::make_shared<http::response>(std::move(answer))] {
      respond(std::move(*kept));
    });
  };
}

std::string proved_name(const crypto::certificate& peer,
                        const std::vector<crypto::certificate>& anchors, crypto::unix_seconds now) {
  crypto::verify_options options;
  options.use = crypto::purpose::tls_client;
  options.now = now;
  const bool proved = peer && crypto::verify_chain(peer, {}, anchors, options).ok();
  return proved ? peer.common_name() : std::string(audit::nobody);
}

bool may_still_take_effect(const error& why) {
  return why.check == checks::cluster_outcome_unknown || why.code == errc::timeout;
}

audit_record ended_or_unknown(audit_record record, const result<void>& how) {
  if (how || !may_still_take_effect(how.failure()))
    return record.ended(how);
  record.outcome = audit::unknown_outcome;
  return record;
}

std::vector<http::header> headers_of(const on_behalf& whom) {
  auto name = std::string_view(whom.name).substr(0, behalf_name_bytes_max);
  name = name.substr(0, text::plain_bytes(name));
  return {{std::string(name_header), crypto::base64url(as_bytes(name))},
          {std::string(task_header), whom.task}};
}

result<on_behalf> on_behalf_of(const http::request& request) {
  on_behalf out;
  const auto name = crypto::from_base64url(request.header_value(name_header));
  if (!name || name->size() > behalf_name_bytes_max)
    return field_error(errc::invalid_argument, std::string(name_header),
                       "expected a name of at most " + std::to_string(behalf_name_bytes_max) +
                           " octets in base64url");
  out.name = as_text(*name);
  out.task = request.header_value(task_header);
  if (out.task.size() > task_bytes_max ||
      !std::all_of(out.task.begin(), out.task.end(),
                   [](char c) { return c == ':' || text::is_name_character(c); }))
    return field_error(errc::invalid_argument, std::string(task_header),
                       "expected the id of a task");
  return out;
}

audit_record refused_call(const http::request& request, std::string who, const error& why) {
  const bool claims = who == audit::nobody && request.peer;
  auto detail = claims ? "calls itself \"" + request.peer.common_name() + "\": " : std::string();
  return {std::move(who),
          request.remote,
          "http." + request.method,
          request.path,
          std::string(to_string(why.code)),
          std::move(detail) + why.message};
}

} // namespace custos::gateway
