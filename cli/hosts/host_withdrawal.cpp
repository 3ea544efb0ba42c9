#include "cli/hosts/host_withdrawal.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/attestation/change_facts.hpp"
#include "messages/protocol/earlier/change_sentence.hpp"
#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

result<void> withdraw_boots(session& s, const std::string& host) {
  CUSTOS_CHECK(s.without_task());
  const auto path = below(judged_hosts(s), "/" + segment(host));
  CUSTOS_TRY(auto record, s.ask("GET", path));
  auto boots = record.is_object()
                   ? json::take_objects(record.get_object(),
                                        protocol::name_of<&protocol::host_entry::accepted_boots>)
                   : std::vector<bj::object>();
  const auto count = std::to_string(boots.size());
  if (boots.empty())
    s.say(host + " has no individually approved boot, so nothing has changed.");
  else // Each boot takes a call, so the coordinator would ask only after some have been withdrawn.
    CUSTOS_CHECK(require_consent(s, "This withdraws " + count +
                                        (boots.size() == 1 ? " boot of " : " boots of ") + host +
                                        ". While it runs a withdrawn boot, it gets no keys."));
  s.remarks().has_consent = true;
  bj::array withdrawn;
  result<void> outcome;
  for (auto& shown : boots) {
    const auto boot = protocol::decode<accepted_boot>(shown);
    if (auto deleted = s.ask("DELETE", below(path, "/boots/" + segment(boot.id))); !deleted) {
      auto why = std::move(deleted).failure();
      why.message += ". " + std::to_string(withdrawn.size()) + " of " + count +
                     " boots were withdrawn before this";
      outcome = std::move(why);
      break;
    }
    if (s.options().output != "json")
      s.show(bj::value(host + ": " + boot.change + ". Withdrawn."));
    if (attestation::changes_firmware(protocol::read_change_sentence(boot.change)))
      warn("If the image lists this firmware, it is still accepted. See `custos image firmware " +
           text::shell_operand(boot.image) + "`.");
    withdrawn.push_back(std::move(shown));
  }
  if (s.options().output == "json")
    s.show(withdrawn);
  return outcome;
}

} // namespace custos::cli
