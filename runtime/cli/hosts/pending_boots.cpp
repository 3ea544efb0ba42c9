#include "runtime/cli/hosts/pending_boots.hpp"

#include "actors/protocol/host_documents.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/hosts/host_answers.hpp"

#include <algorithm>
#include <iostream>

namespace custos::cli {

using protocol::host_entry;

namespace {

/// Returns the id of the boot to withdraw, or an empty text. Only the newest announced boot can be
/// one that never ran: a node keeps an older one only if the host was running it.
std::string pending_boot_in(const host_entry& record, const std::vector<std::string>& images) {
  auto boots = record.accepted_boots;
  std::erase_if(boots, [](const accepted_boot& boot) { return !boot.by.empty(); });
  if (boots.empty() || std::find(images.begin(), images.end(), boots.back().image) == images.end())
    return {};
  const auto& id = boots.back().id;
  return record.verdict && id == record.verdict->accepted_boot ? std::string() : id;
}

/// A host that was refused by another check, such as IMA, may be running the announced boot.
bool shows_running_boot(const std::optional<host_verdict>& verdict) {
  return verdict && (verdict->accepted || verdict->check == "base-image");
}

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
  if (!all.is_complete)
    return make_error(errc::unavailable,
                      "a node did not answer, so the boots that its hosts run are unknown");
  for (const auto& entry : all.hosts) {
    if (pending_boot_in(protocol::decode<host_entry>(json::object_in(entry.value())), images)
            .empty())
      continue;
    const std::string host(entry.key());
    if (const auto done = withdraw_pending_boot(s, host, images); !done)
      std::cerr << text::printable("warning: the boot that " + host +
                                   " announced is still accepted: " + done.failure().message +
                                   ". Repeat this command, or run `custos host approve " +
                                   text::shell_word(host) + " --withdraw`.")
                << "\n";
  }
  return {};
}

} // namespace custos::cli
