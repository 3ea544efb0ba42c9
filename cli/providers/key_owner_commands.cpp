// custos host give-keys, admit

#include "cli/providers/key_owner_commands.hpp"

#include "adapters/text/shell_word.hpp"
#include "cli/commands.hpp"
#include "cli/hosts/host_answers.hpp"
#include "cli/hosts/missed_keys.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/keys/key_commands.hpp"
#include "cli/readable.hpp"

#include <boost/json.hpp>

namespace custos::cli {

namespace bj = boost::json;

namespace {

struct give_keys_arguments {
  std::string from;
  std::string to;
  bool move = false;
  bool undo = false;
};

std::string handover_summary(const give_keys_arguments& a, bool changed) {
  if (a.undo)
    return a.to + (changed ? " can no longer open the keys of " : " has no keys from ") + a.from +
           ".";
  return a.to + " can now open the keys that " + a.from + " had until now. " + a.from +
         (a.move ? " can no longer open them." : " can still open them.");
}

result<bj::value> give_keys_to_host(session& s, const give_keys_arguments& a) {
  CUSTOS_TRY(auto answer, s.ask("POST", below(judged_hosts(s), "/" + segment(a.to) + "/keys"),
                                bj::object{{"from", a.from}, {"move", a.move}, {"undo", a.undo}}));
  warn_of_missed_keys(s, answer, a.from, a.to);
  const auto* const owners = member_of(answer, "owners");
  if (s.options().output == "json" || owners == nullptr || !owners->is_array())
    return answer;
  if (!a.undo)
    for (const auto& sentence : volumes_to_bind_again(s, a.from))
      s.say(sentence);
  auto summary = handover_summary(a, !owners->get_array().empty());
  if (!a.undo && is_for_people(s)) {
    summary += " Each key's provider must admit the new host too: check with `custos provider why "
               "PROVIDER ";
    summary.append(text::shell_operand(a.to));
    summary += "`. Once it has opened a moved disk, remove the old entry with `custos key forget "
               "ID --host ";
    summary.append(text::shell_word(a.from)).append("`.");
  }
  return bj::value(summary);
}

} // namespace

void add_key_owner_commands(command_set& commands) {
  auto* const group = commands.group("host", "Hosts of the trusted cluster");
  const auto [give, a] = commands.command(
      group, "give-keys",
      "Let a host open the keys that another host has now, for a disk that moves or a host that "
      "was rebuilt",
      give_keys_to_host);
  give->add_option("from", a.from, "The host that has the keys, or the owner that a refusal names")
      ->required();
  give->add_option("to", a.to, "The host that receives them")->required();
  auto* const move = give->add_flag(
      "--move", a.move,
      "Take all of these keys from the first host, including the key of its root disk");
  give->add_flag("--undo", a.undo, "Reverse an earlier hand-over between the two hosts")
      ->excludes(move);
  add_yes_flag(give);

  add_single(commands, group, "admit",
             "Admit a member of the trusted cluster while enrolment is closed, by binding it to "
             "the TPM that it reports",
             {"POST", judged_hosts, "Its id", "/admit", "host"});
  add_key_commands(commands);
}

} // namespace custos::cli
