#include "cli/earlier/unowned_providers.hpp"

#include "adapters/text/shell_word.hpp"
#include "cli/providers/provider_paths.hpp"
#include "messages/causes.hpp"

namespace custos::cli {

result<boost::json::value> retry_without_owners(session& s, const std::string& name,
                                                const boost::json::object& body,
                                                const error& refusal) {
  if (refusal.reason != cause::owners_refused)
    return refusal;
  auto answer = s.ask("POST", contract_providers(s), body);
  if (answer)
    s.warn("every admitted host can open the keys of this provider. Upgrade all nodes and "
           "the coordinator, then run `custos provider set " +
           text::shell_word(name) + " --owner host`");
  return answer;
}

} // namespace custos::cli
