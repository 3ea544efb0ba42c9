#include "runtime/cli/impact/announcement.hpp"

#include "runtime/cli/commands.hpp"
#include "runtime/cli/confirm.hpp"
#include "runtime/cli/impact/impact_text.hpp"

namespace custos::cli {

namespace bj = boost::json;

bj::object putting(const char* kind, const std::string& name, bj::object object) {
  const bj::object change{{"kind", kind}, {"name", name}, {"object", std::move(object)}};
  return {{"put", bj::array(1, change)}};
}

bj::object erasing(const char* kind, const std::string& name) {
  const bj::object change{{"kind", kind}, {"name", name}};
  return {{"erase", bj::array(1, change)}};
}

protocol::change_impact impact_of(session& s, const result<std::string>& authority,
                                  const bj::object& changes) {
  protocol::change_impact out;
  if (!authority)
    return out;
  const auto answer = s.ask("POST", *authority + "/kms/impact", changes);
  if (answer)
    return protocol::decode<protocol::change_impact>(json::object_in(*answer));
  const auto code = answer.failure().code;
  if (code != errc::not_found && code != errc::invalid_argument)
    out.unknown.push_back(answer.failure().message);
  return out;
}

result<void> announce_change(session& s, const bj::object& changes, bool yes) {
  if (s.options().output == "json")
    return {};
  const auto impact = impact_of(s, own_authority(s), changes);
  const bool asks = asks_at_terminal(s, yes) && harms_hosts(impact, changes);
  for (const auto& sentence : impact_sentences(impact, changes, asks ? "would" : "will"))
    s.say(sentence);
  return confirm_at_terminal(s, !asks, "This change shuts hosts out.");
}

std::vector<std::string> sentences_for_creation(session& s, const bj::object& changes) {
  if (s.options().output == "json")
    return {};
  return impact_sentences(impact_of(s, own_authority(s), changes), changes, "will");
}

void add_yes_flag(CLI::App* command, bool& yes) {
  command->add_flag("--yes", yes, "Do not ask at a terminal, even if hosts lose their keys");
}

} // namespace custos::cli
