#pragma once
// A node's view of its hosts: its own verdicts, judged under the current configuration.

#include "actors/attestation/hosts/host_table.hpp"
#include "actors/gateway/routes/boot_summaries.hpp"
#include "actors/gateway/serving/host_standings.hpp"
#include "actors/keyprovider/gate/acceptance.hpp"

namespace custos::gateway {

class host_view {
public:
  host_view(const keyprovider::indexed_config& in, std::int64_t now)
      : config_(in.config), acceptance_(in), summaries_(in.config), now_(now) {}

  /// Reads the parameters `with`, `without` and `facts`, which decide what the summaries of boots
  /// have. Fails if one of them is invalid.
  result<void> choose(const http::request& request);

  /// Works like host_table::visit(), but adds an empty record for each other host in quarantine.
  void visit(const attestation::host_table& hosts, const std::string& after,
             const std::function<bool(const host_record&)>& see) const;

  host_condition condition_of(const host_record& record);
  /// Returns only how the host stands, which is less than half of its full entry.
  protocol::host_entry brief_entry(const host_record& record);
  protocol::host_entry full_entry(const host_record& record);

private:
  void add_boot_decisions(const host_record& record, host_condition& to) const;

  config_ptr config_;
  keyprovider::acceptance_check acceptance_;
  boot_summaries summaries_;
  std::int64_t now_;
};

/// Returns the record of a host that has not attested to this node.
host_record unseen_host(const host_id& host);

} // namespace custos::gateway
