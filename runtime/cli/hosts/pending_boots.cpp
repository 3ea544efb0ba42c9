#include "runtime/cli/hosts/pending_boots.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/shell_word.hpp"
#include "runtime/cli/commands.hpp"
#include "runtime/cli/hosts/host_answers.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <iostream>

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Returns the host's last verdict, which is empty if the record has none.
bj::object last_verdict_in(const bj::value& record) {
  const auto* const verdict = member_of(record, "verdict");
  return verdict != nullptr && verdict->is_object() ? verdict->get_object() : bj::object();
}

/// Returns the id of the boot to withdraw, or an empty text. Only the newest announced boot can be
/// one that never ran: a node keeps an older one only if the host was running it.
std::string pending_boot_in(bj::value record, const std::vector<std::string>& images) {
  if (!record.is_object())
    return {};
  auto boots = json::take_objects(record.get_object(), "accepted_boots");
  std::erase_if(boots, [](const bj::object& boot) { return !json::text_of(boot, "by").empty(); });
  if (boots.empty() ||
      std::find(images.begin(), images.end(), json::text_of(boots.back(), "image")) == images.end())
    return {};
  const auto id = json::text_of(boots.back(), "id");
  return id == json::text_of(last_verdict_in(record), "accepted_boot") ? std::string() : id;
}

/// A host that was refused by another check, such as IMA, may be running the announced boot.
bool shows_running_boot(const bj::object& verdict) {
  const auto* const accepted = verdict.if_contains("accepted");
  return (accepted != nullptr && *accepted == bj::value(true)) ||
         json::text_of(verdict, "check") == "base-image";
}

/// Reads the host's record again, because the host may have rebooted since the list was read.
result<void> withdraw_pending_boot(session& s, const std::string& host,
                                   const std::vector<std::string>& images) {
  const auto path = below(judged_hosts(s), "/" + segment(host));
  CUSTOS_TRY(const auto record, s.ask("GET", path));
  const auto id = pending_boot_in(record, images);
  if (id.empty())
    return {};
  if (!shows_running_boot(last_verdict_in(record)))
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
    if (pending_boot_in(entry.value(), images).empty())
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
