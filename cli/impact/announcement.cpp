#include "cli/impact/announcement.hpp"

#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/commands.hpp"
#include "cli/confirm.hpp"
#include "cli/readable.hpp"
#include "cli/setup/context.hpp"
#include "messages/protocol/impact/impact_text.hpp"
#include "messages/protocol/preview_request.hpp"

namespace custos::cli {

namespace bj = boost::json;

namespace {

/// Returns the coordinator's entry for a change, or an empty object if that cannot be read.
bj::object listed_change(session& s, const std::string& number) {
  const auto changes = s.ask("GET", std::string("/api/custos/v1/changes"));
  if (changes && changes->is_array())
    for (const auto& item : changes->get_array())
      if (std::to_string(json::number_of(json::object_in(item), "number")) == number)
        return json::object_in(item);
  return {};
}

void report_partial_change(session& s, const std::string& number) {
  const auto description = json::text_of(listed_change(s, number), "description");
  s.warn("before it stopped, the command " +
         (description.empty() ? "changed the site" : text::printable(description)) +
         ". This is change " + text::printable(number) + " in `" + command_for_site("undo") + "`");
}

} // namespace

bj::object putting(const char* kind, const std::string& name, bj::object object) {
  protocol::preview_request request;
  request.put.push_back({kind, name, std::move(object)});
  return protocol::encode(request);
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

void announce(const session& s, const protocol::change_remarks& remarks) {
  for (const auto& warning : remarks.warnings)
    s.warn(warning);
  for (const auto& note : remarks.notes)
    if (s.remarks().is_new(note))
      s.say(text::printable(note));
}

void conclude_change(session& s, bool has_succeeded) {
  const auto& made = s.remarks();
  if (made.change.empty())
    return;
  if (!has_succeeded)
    return report_partial_change(s, made.change);
  if (s.options().output == "json" && !made.has_answer && !made.warnings().empty())
    s.show(bj::object());
  else if (is_for_people(s) && !made.is_final)
    s.say((json::value_of(listed_change(s, made.change), "may_undo") == false
               ? "An administrator can reverse this: "
               : "To reverse this: ") +
          command_for_site("undo " + text::printable(made.change)));
}

void add_yes_flag(CLI::App* command) {
  command->add_flag("--yes")->description("Confirm the change; a terminal asks instead");
}

} // namespace custos::cli
