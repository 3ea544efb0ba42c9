#include "cli/keys/key_views.hpp"

#include "actors/coordinator/api/documents.hpp"
#include "adapters/text/printable.hpp"
#include "cli/render.hpp"
#include "cli/since.hpp"

namespace custos::cli {

namespace bj = boost::json;
using protocol::key_row;

namespace {

std::string key_time(const std::optional<std::string>& time, const char* otherwise,
                     std::int64_t now) {
  return !time || time->empty() ? otherwise : local_time_of(*time, now);
}

/// Returns "26 Dec 16:45 by db-2".
std::string key_event_text(const std::optional<std::string>& time,
                           const std::optional<std::string>& by, const char* otherwise,
                           std::int64_t now) {
  return key_time(time, otherwise, now) + (!by || by->empty() ? "" : " by " + *by);
}

std::string primary_key_text(const key_row& entry, std::size_t bytes_max) {
  const auto id = text::printable(entry.primary_key, bytes_max);
  if (entry.unusable)
    return id + " (gone)";
  return id + (entry.current ? "" : " (old)");
}

std::string key_mark(const key_row& entry) {
  if (entry.revoked)
    return "REVOKED: ";
  if (entry.given_up)
    return "given up: ";
  return entry.unusable ? "UNUSABLE: " : "";
}

/// Each host has its own ciphertext, so a key can be unusable for only some of them.
std::string key_usability_text(const key_rows& entries) {
  std::string why;
  bool is_any_usable = false;
  for (const auto& entry : entries) {
    if (entry.unusable)
      why = *entry.unusable;
    else
      is_any_usable = true;
  }
  if (why.empty())
    return "valid";
  return is_any_usable ? "valid, except on the hosts whose primary key is gone"
                       : "UNUSABLE: " + why;
}

std::string key_state_text(const key_rows& entries, std::int64_t now) {
  const auto& entry = entries.front();
  if (!entry.revoked)
    return key_usability_text(entries);
  const auto& revoked = *entry.revoked;
  const auto& reason = revoked.reason;
  std::string out = "REVOKED ";
  out.append(key_time(revoked.at, "", now)).append(" by ").append(revoked.by);
  return reason.empty() ? out : out + ": " + reason;
}

} // namespace

std::set<std::string> owners_of_key(const key_rows& entries) {
  std::set<std::string> out;
  for (const auto& entry : entries)
    out.insert(entry.owner);
  return out;
}

std::string opened_by_key(const key_row& entry) {
  const auto& kind = entry.kind;
  if (kind == "other")
    return "unknown";
  const auto& name = kind == "file" ? entry.file : entry.name;
  const auto& device = entry.device;
  return text::printable((kind == "root" ? "root volume" : kind) +
                         (name.empty() ? "" : " " + name) + (device.empty() ? "" : " " + device));
}

std::string key_table(const key_rows& entries, std::int64_t now) {
  constexpr std::size_t primary_key_bytes_shown = 8;
  bj::array rows;
  for (const auto& entry : entries) {
    auto& row = rows.emplace_back(bj::object()).get_object();
    row["KEY"] = entry.id.substr(0, shown_key_id_digits);
    row["HOST"] = entry.host;
    // The mark comes first, so that a host cannot hide it behind a long name.
    row["OPENS"] = key_mark(entry) + opened_by_key(entry);
    row["OWNER"] = entry.owner;
    row["PROVIDER"] = entry.provider;
    row["PRIMARY KEY"] = primary_key_text(entry, primary_key_bytes_shown);
    row["MADE"] = key_time(entry.made, "unknown", now);
    row["LAST OPENED"] = key_event_text(entry.last_opened, entry.last_opened_by, "-", now);
  }
  return as_text_block(rows);
}

std::string key_description(const key_rows& entries, std::int64_t now) {
  const auto& first = entries.front();
  bj::object out;
  out["Key"] = first.id;
  out["State"] = text::printable(key_state_text(entries, now));
  out["Owner"] = coordinator::joined(owners_of_key(entries));
  out["Provider"] = first.provider;
  out["Made"] = key_event_text(first.made, first.made_by, "before the register knew of it", now);
  out["Last opened"] =
      key_event_text(first.last_opened, first.last_opened_by, "not since it was registered", now);
  auto& hosts = out["Hosts"].emplace_array();
  for (const auto& entry : entries) {
    const auto& file = entry.file;
    auto& row = hosts.emplace_back(bj::object()).get_object();
    row["HOST"] = entry.host;
    row["OPENS"] = (entry.given_up ? "given up: " : "") + opened_by_key(entry);
    row["LAST OPENED"] = key_time(entry.opened_here, "-", now);
    row["PRIMARY KEY"] = primary_key_text(entry, std::string::npos);
    row["CIPHERTEXT FILE"] = file.empty() ? "-" : file;
  }
  return as_text_block(out);
}

} // namespace custos::cli
