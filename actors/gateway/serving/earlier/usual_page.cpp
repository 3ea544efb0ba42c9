#include "actors/gateway/serving/earlier/usual_page.hpp"

#include "messages/boot_ids.hpp"

namespace custos::gateway {

standings_page read_usual_page(const boost::json::object& answer, std::size_t limit) {
  standings_page out;
  for (const auto& item : json::array_of(answer, protocol::name_of<&protocol::host_page::hosts>)) {
    auto entry = protocol::decode<protocol::host_entry>(json::object_in(item));
    const auto at = entry.verdict ? entry.verdict->at : 0;
    auto verdict = entry.verdict ? std::make_shared<host_verdict>(*entry.verdict) : nullptr;
    if (entry.host.empty())
      continue;
    out.rows.push_back({std::move(entry.host), std::move(verdict), at, entry.last_attested,
                        entry.failed_since, entry.quarantined});
    out.rows.back().accepted_boots = joined_ids(entry.accepted_boots);
    out.rows.back().attested_at_source = entry.last_attested;
  }
  out.has_more = out.rows.size() >= limit;
  return out;
}

} // namespace custos::gateway
