#include "cli/keys/key_views.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/render.hpp"
#include "cli/since.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

std::string key_time(const bj::object& o, std::string_view member, const char* otherwise,
                     std::int64_t now) {
  const auto time = json::text_of(o, member);
  return time.empty() ? otherwise : local_time_of(time, now);
}

/// Returns "26 Dec 16:45 by db-2", from the members NAME and NAME_by.
std::string key_event_text(const bj::object& entry, const std::string& member,
                           const char* otherwise, std::int64_t now) {
  const auto by = json::text_of(entry, member + "_by");
  return key_time(entry, member, otherwise, now) + (by.empty() ? "" : " by " + by);
}

std::string primary_key_text(const bj::object& entry, std::size_t bytes_max) {
  const auto id = text::printable(json::text_of(entry, "primary_key"), bytes_max);
  if (entry.contains("unusable"))
    return id + " (gone)";
  return id + (json::is_true(entry, "current") ? "" : " (old)");
}

std::string key_mark(const bj::object& entry) {
  if (entry.contains("revoked"))
    return "REVOKED: ";
  return entry.contains("unusable") ? "UNUSABLE: " : "";
}

/// Each host has its own ciphertext, so a key can be unusable for only some of them.
std::string key_usability_text(const bj::array& entries) {
  std::string why;
  bool is_any_usable = false;
  for (const auto& item : entries) {
    if (const auto& entry = json::object_in(item); entry.contains("unusable"))
      why = json::text_of(entry, "unusable");
    else
      is_any_usable = true;
  }
  if (why.empty())
    return "valid";
  return is_any_usable ? "valid, except on the hosts whose primary key is gone"
                       : "UNUSABLE: " + why;
}

std::string key_state_text(const bj::array& entries, std::int64_t now) {
  const auto& entry = json::object_in(entries.front());
  if (!entry.contains("revoked"))
    return key_usability_text(entries);
  const auto& revoked = json::object_of(entry, "revoked");
  const auto reason = json::text_of(revoked, "reason");
  std::string out = "REVOKED ";
  out.append(key_time(revoked, "at", "", now)).append(" by ").append(json::text_of(revoked, "by"));
  return reason.empty() ? out : out + ": " + reason;
}

} // namespace

std::set<std::string> owners_of_key(const bj::array& entries) {
  std::set<std::string> out;
  for (const auto& entry : entries)
    out.insert(json::text_of(json::object_in(entry), "owner"));
  return out;
}

std::string opened_by_key(const bj::object& entry) {
  const auto kind = json::text_of(entry, "kind");
  if (kind == "other")
    return "unknown";
  const auto name = json::text_of(entry, kind == "file" ? "file" : "name");
  const auto device = json::text_of(entry, "device");
  return text::printable((kind == "root" ? "root volume" : kind) +
                         (name.empty() ? "" : " " + name) + (device.empty() ? "" : " " + device));
}

std::string key_table(const bj::array& entries, std::int64_t now) {
  constexpr std::size_t primary_key_bytes_shown = 8;
  bj::array rows;
  for (const auto& item : entries) {
    const auto& entry = json::object_in(item);
    auto& row = rows.emplace_back(bj::object()).get_object();
    row["KEY"] = json::text_of(entry, "id").substr(0, shown_key_id_digits);
    row["HOST"] = json::text_of(entry, "host");
    // The mark comes first, so that a host cannot hide it behind a long name.
    row["OPENS"] = key_mark(entry) + opened_by_key(entry);
    row["OWNER"] = json::text_of(entry, "owner");
    row["PROVIDER"] = json::text_of(entry, "provider");
    row["PRIMARY KEY"] = primary_key_text(entry, primary_key_bytes_shown);
    row["MADE"] = key_time(entry, "made", "unknown", now);
    row["LAST OPENED"] = key_event_text(entry, "last_opened", "-", now);
  }
  return as_text_block(rows);
}

std::string key_description(const bj::array& entries, std::int64_t now) {
  const auto& first = json::object_in(entries.front());
  bj::object out;
  out["Key"] = json::text_of(first, "id");
  out["State"] = text::printable(key_state_text(entries, now));
  out["Owner"] = coordinator::joined(owners_of_key(entries));
  out["Provider"] = json::text_of(first, "provider");
  out["Made"] = key_event_text(first, "made", "before the register knew of it", now);
  out["Last opened"] = key_event_text(first, "last_opened", "not since it was registered", now);
  auto& hosts = out["Hosts"].emplace_array();
  for (const auto& item : entries) {
    const auto& entry = json::object_in(item);
    const auto file = json::text_of(entry, "file");
    auto& row = hosts.emplace_back(bj::object()).get_object();
    row["HOST"] = json::text_of(entry, "host");
    row["OPENS"] = opened_by_key(entry);
    row["LAST OPENED"] = key_time(entry, "opened_here", "-", now);
    row["PRIMARY KEY"] = primary_key_text(entry, std::string::npos);
    row["CIPHERTEXT FILE"] = file.empty() ? "-" : file;
  }
  return as_text_block(out);
}

} // namespace custos::cli
