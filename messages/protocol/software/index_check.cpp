#include "messages/protocol/software/index_check.hpp"

#include "adapters/text/printable.hpp"
#include "messages/checks.hpp"
#include "messages/clock.hpp"
#include "messages/protocol/software/catalogue.hpp"

#include <algorithm>

namespace custos::protocol {

error package_refusal(std::string message) {
  auto out = make_error(errc::forbidden, std::move(message));
  out.check = checks::package_refused;
  return out;
}

result<void> check_index(const software_package& origin, std::optional<std::int64_t> valid_until,
                         const config_snapshot& config, std::int64_t now) {
  const auto of = "the index of " + text::printable(origin.codename, software_word_bytes_max);
  if (origin.signers.empty() || !has_trusted_origin(origin, config))
    return package_refusal(of + " with the origin \"" +
                           text::printable(origin.origin, software_word_bytes_max) +
                           "\" is not of a trusted source. See `custos software rules`");
  if (valid_until && *valid_until <= now)
    return package_refusal(of + " expired at " + timestamp(*valid_until) + ". Run `apt update`");
  for (const auto& [name, other] : config.software_packages)
    if (other.indexed > origin.indexed && now - other.indexed > replaced_index_s_max &&
        other.codename == origin.codename && other.origin == origin.origin &&
        std::ranges::find_first_of(other.signers, origin.signers) != other.signers.end())
      return package_refusal(of + " from " + timestamp(origin.indexed) + " was replaced by " +
                             timestamp(other.indexed) +
                             ", more than 30 days ago. Run `apt update`");
  return {};
}

} // namespace custos::protocol
