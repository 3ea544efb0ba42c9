#include "cli/hosts/pending_boots.hpp"

#include "actors/coordinator/changes/image_boots.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/host_documents.hpp"

#include <algorithm>

namespace custos::cli {

using protocol::host_entry;

namespace {

using coordinator::pending_boot_in;
using coordinator::shows_running_boot;

/// Reads the host's record again, because the host may have rebooted since the list was read.
result<void> withdraw_pending_boot(session& s, const std::string& host,
                                   const std::vector<std::string>& images) {
  const auto path = below(judged_hosts(s), "/" + segment(host));
  CUSTOS_TRY(const auto answer, s.ask("GET", path));
  const auto record = protocol::decode<host_entry>(json::object_in(answer));
  const auto id = pending_boot_in(record, images);
  if (id.empty())
    return {};
  if (!shows_running_boot(record.verdict))
    return make_error(errc::unavailable, "its last verdict does not show which boot it runs");
  CUSTOS_CHECK(s.ask("DELETE", below(path, "/boots/" + segment(id))));
  s.say(host + ": the announced boot is withdrawn. After the reboot, run `custos host approve " +
        text::shell_operand(host) + "`.");
  return {};
}

} // namespace

result<void> withdraw_pending_boots(session& s, const std::vector<std::string>& images) {
  CUSTOS_TRY(const auto all, read_verdicts(s, true));
  if (!all.missing.empty())
    return make_error(errc::unavailable,
                      "a node did not answer, so the boots that its hosts run are unknown");
  for (const auto& entry : all.hosts) {
    if (pending_boot_in(protocol::decode<host_entry>(json::object_in(entry.value())), images)
            .empty())
      continue;
    const std::string host(entry.key());
    if (const auto done = withdraw_pending_boot(s, host, images); !done)
      warn("the boot that " + host + " announced is still accepted: " + done.failure().message +
           ". Repeat this command, or run `custos host approve " + text::shell_word(host) +
           " --withdraw`.");
  }
  return {};
}

} // namespace custos::cli
