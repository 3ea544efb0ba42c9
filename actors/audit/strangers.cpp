#include "actors/audit/strangers.hpp"

#include <algorithm>
#include <arpa/inet.h>
#include <array>

namespace custos::audit {

namespace {

/// Not within a character of UTF-8.
void shorten_text(std::string& text, std::size_t bytes_max) {
  if (text.size() <= bytes_max)
    return;
  auto end = bytes_max;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0U) == 0x80U)
    --end;
  text.replace(end, std::string::npos, "...");
  text.shrink_to_fit(); // it is kept
}

} // namespace

bool is_strangers(const audit_record& record) {
  // A route that checks a secret names its caller. An older host may have this very name.
  return record.actor == nobody && !(record.outcome == "ok" && record.action.starts_with("key."));
}

std::string network_of(std::string_view remote) {
  std::string address(remote.substr(0, remote.rfind(':')));
  if (address.starts_with('[') && address.ends_with(']'))
    address = address.substr(1, address.size() - 2);
  address = address.substr(0, address.find('%')); // the scope is ours, not the caller's
  in6_addr v6{};
  if (::inet_pton(AF_INET6, address.c_str(), &v6) != 1)
    return address;
  std::array<char, INET6_ADDRSTRLEN> text{};
  if (IN6_IS_ADDR_V4MAPPED(&v6))
    return ::inet_ntop(AF_INET, &v6.s6_addr[12], text.data(), text.size());
  std::fill(std::begin(v6.s6_addr) + 8, std::end(v6.s6_addr), std::uint8_t{0});
  return std::string(::inet_ntop(AF_INET6, &v6, text.data(), text.size())) + "/64";
}

stranger_tally::entry& stranger_tally::entry_of(key who) {
  if (entries_.size() >= stranger_entries_max && !entries_.contains(who))
    who = {};
  return entries_[std::move(who)];
}

void stranger_tally::add(stranger_tally counted) {
  for (auto& [who, from] : counted.entries_) {
    if (from.counted == 0)
      continue;
    auto& e = entry_of(who);
    e.counted += from.counted;
    e.last = std::move(from.last);
  }
}

std::optional<audit_record> stranger_tally::note(audit_record record, std::int64_t now,
                                                 bool has_room) {
  if (entries_.empty())
    since_ = now;
  shorten_text(record.action, stranger_object_bytes_max);
  auto& e = entry_of({network_of(record.remote), record.action});
  shorten_text(record.object, stranger_object_bytes_max);
  shorten_text(record.detail, stranger_detail_bytes_max);
  if (has_room && e.written < stranger_records_max) {
    ++e.written;
    return record;
  }
  ++e.counted;
  e.last = std::move(record);
  return std::nullopt;
}

std::vector<audit_record> stranger_tally::tell(std::int64_t now) {
  std::vector<audit_record> out;
  std::erase_if(entries_, [](const auto& one) { return one.second.counted == 0; });
  for (auto& [who, e] : entries_) {
    auto& told = out.emplace_back(std::move(e.last));
    told.remote = who.first;
    told.detail = std::to_string(e.counted) + " more in " + std::to_string(now - since_) +
                  " s, the last: " + told.detail;
    e = {stranger_records_max, 0, {}};
  }
  since_ = now;
  return out;
}

} // namespace custos::audit
