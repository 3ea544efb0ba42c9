#include "actors/coordinator/documents/host_report.hpp"

#include "adapters/json/json.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shortened.hpp"
#include "messages/host.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <span>

namespace custos::coordinator {

namespace bj = boost::json;

namespace {

constexpr std::int64_t reported_time_s_max = 253'402'300'799; ///< the end of the year 9999

enum class report_type : std::uint8_t { text, number, time, flag, object, list };

struct report_member {
  std::string_view name;
  report_type type;
  std::span<const report_member> members = {}; ///< for an object, or a list of objects
};

constexpr report_member reported_image[] = {{"name", report_type::text},
                                            {"version", report_type::text}};
constexpr report_member reported_boot[] = {{"reset_count", report_type::number},
                                           {"restart_count", report_type::number}};
constexpr report_member reported_problem[] = {{"file", report_type::text},
                                              {"message", report_type::text}};
constexpr report_member reported_rewrap[] = {
    {"files", report_type::number},    {"pending", report_type::number},
    {"failed", report_type::number},   {"rewrapped", report_type::number},
    {"last_check", report_type::time}, {"last_rewrap", report_type::time},
    {"next_check", report_type::time}, {"problems", report_type::list, reported_problem},
    {"error", report_type::text}};
constexpr report_member reported_boot_check[] = {{"comes_back", report_type::text},
                                                 {"stale_initramfs", report_type::flag},
                                                 {"problem", report_type::text},
                                                 {"checked", report_type::time}};
/// These are the members that runtime/host/local_api.cpp writes, in its order.
constexpr report_member reported_status[] = {
    {"host", report_type::text},
    {"state", report_type::text},
    {"image", report_type::object, reported_image},
    {"token_expires", report_type::time},
    {"last_attested", report_type::time},
    {"next_attempt", report_type::time},
    {"services_revision", report_type::number},
    {"services_fingerprint", report_type::text},
    {"error", report_type::text},
    {"check", report_type::text},
    {"retryable", report_type::flag},
    {"ak_name", report_type::text},
    {"notice", report_type::text},
    {"pcr", report_type::number},
    {"event", report_type::number},
    {"boot", report_type::object, reported_boot},
    {"boot_check", report_type::object, reported_boot_check},
    {"rewrap", report_type::object, reported_rewrap}};

result<bj::object> read_reported(json::object from, std::span<const report_member> schema);

result<void> copy_reported_list(json::object& from, const report_member& member, bj::value& to) {
  CUSTOS_TRY(const auto items, from.array(member.name, rewrap_problems_max));
  auto& list = to.emplace_array();
  for (const auto& item : items) {
    CUSTOS_TRY(auto child, item.as_object());
    CUSTOS_TRY(auto copied, read_reported(std::move(child), member.members));
    list.emplace_back(std::move(copied));
  }
  return {};
}

result<void> copy_reported(json::object& from, const report_member& member, bj::value& to) {
  switch (member.type) {
  case report_type::text: {
    CUSTOS_TRY(const auto whole, from.string(member.name, host_report_bytes_max));
    to = text::shortened(whole, reported_text_bytes_max);
    break;
  }
  case report_type::number:
  case report_type::time: {
    const auto most = member.type == report_type::time ? reported_time_s_max : INT64_MAX;
    CUSTOS_TRY(to, from.integer(member.name, 0, most));
    break;
  }
  case report_type::flag: {
    CUSTOS_TRY(to, from.boolean(member.name));
    break;
  }
  case report_type::object: {
    CUSTOS_TRY(auto child, from.child(member.name));
    CUSTOS_TRY(to, read_reported(std::move(child), member.members));
    break;
  }
  case report_type::list:
    return copy_reported_list(from, member, to);
  }
  return {};
}

/// Other members are left out and not refused, because a newer agent may send them.
result<bj::object> read_reported(json::object from, std::span<const report_member> schema) {
  bj::object out;
  for (const auto& member : schema)
    if (from.has(member.name))
      CUSTOS_CHECK(copy_reported(from, member, out[member.name]));
  return out;
}

} // namespace

bool is_agent_state(std::string_view state) {
  return state == "unconfigured" || state == "attesting" || state == "attested" ||
         state == "failed";
}

result<bj::object> read_host_report(std::string_view body) {
  CUSTOS_TRY(auto document, json::parse_object(body, host_report_bytes_max));
  CUSTOS_TRY(auto report, read_reported(std::move(document), reported_status));
  if (!is_agent_state(json::text_of(report, "state")))
    return field_error(errc::invalid_argument, "/state",
                       "expected unconfigured, attesting, attested or failed");
  return report;
}

} // namespace custos::coordinator
