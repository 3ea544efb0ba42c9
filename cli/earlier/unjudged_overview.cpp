#include "cli/earlier/unjudged_overview.hpp"

#include "cli/cluster/listings.hpp"
#include "cli/disaster/recovery_setup.hpp"
#include "cli/earlier/missing_routes.hpp"
#include "cli/rekey/rekey_command.hpp"

namespace custos::cli {

result<void> complete_earlier_overview(session& s, protocol::overview& site) {
  CUSTOS_TRY(const auto group, or_empty_without_route(read_coordinators(s)));
  site.coordinators = group.coordinators;
  if (!site.trust_authority.empty() && rekey_status_line(s))
    site.trust_authority.front().is_rekeying = true;
  // Only a stored login is sure to have the right to ask, and the route may be missing too.
  if (!s.options().context.empty())
    if (const auto daily = read_daily_backups(s))
      site.daily_backups = *daily;
  return {};
}

} // namespace custos::cli
