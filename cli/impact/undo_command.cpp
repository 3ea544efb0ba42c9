// custos undo: lists the numbered changes, or reverses one.

#include "actors/coordinator/changes/journal.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/printable.hpp"
#include "cli/coordinator/first_login.hpp"
#include "cli/impact/announcement.hpp"
#include "cli/readable.hpp"
#include "cli/session.hpp"
#include <algorithm>

namespace custos::cli {

namespace bj = boost::json;

namespace {

const std::string numbered_changes_path = "/api/custos/v1/changes";

struct undo_arguments {
  std::uint32_t number = 0;
  bool dry_run = false;
};

std::string text_of_change(const session& s, const bj::object& change) {
  using coordinator::numbered_change;
  const auto description = protocol::member_in<&numbered_change::description>(change);
  return is_for_people(s) && description
             ? *description
             : protocol::member_in<&numbered_change::summary>(change).value_or("");
}

result<bj::value> list_numbered_changes(session& s) {
  CUSTOS_TRY(auto all, s.ask("GET", numbered_changes_path));
  if (s.options().output == "json" || !all.is_array())
    return all;
  bj::array rows;
  for (const auto& item : all.get_array()) {
    const auto one = protocol::decode<coordinator::numbered_change>(json::object_in(item));
    std::string state = one.final.empty() ? "possible" : "not possible";
    if (one.undone_by != 0)
      state = "done by " + std::to_string(one.undone_by);
    rows.push_back(bj::object{{"number", static_cast<std::int64_t>(one.number)},
                              {"at", one.at},
                              {"user", one.user},
                              {"undo", state},
                              {"change", text_of_change(s, json::object_in(item))}});
  }
  if (rows.empty())
    return bj::value("There are no recent changes that you may see.");
  s.show(rows);
  if (std::ranges::any_of(rows,
                          [](const auto& row) { return text_in(row, "user") == first_login_name; }))
    explain_first_login(s);
  return bj::value();
}

std::string describe_undo(const session& s, const std::string& start, const bj::object& answer) {
  auto out = start + ", which " + text::printable(text_of_change(s, answer)) + ".";
  for (const auto& sentence : json::texts_of(answer, "effect"))
    out += "\n" + text::printable(sentence);
  return out;
}

result<bj::value> undo_numbered_change(session& s, const undo_arguments& a) {
  if (a.number == 0)
    return list_numbered_changes(s);
  const auto number = std::to_string(a.number);
  CUSTOS_TRY(auto answer,
             s.ask(a.dry_run ? "GET" : "POST", numbered_changes_path + "/" + number + "/undo"));
  if (s.options().output == "json" || !answer.is_object())
    return answer;
  const auto by = json::number_of(answer.get_object(), "undone_by");
  const auto start = by != 0 && s.remarks().change.empty()
                         ? "Change " + std::to_string(by) + " has already reversed change "
                     : a.dry_run ? "This would reverse change "
                                 : "Reversed change ";
  return bj::value(describe_undo(s, start + number, answer.get_object()));
}

} // namespace

void add_undo_command(command_set& commands) {
  const auto [c, a] = commands.command(commands.root(), "undo",
                                       "Reverse a change of the last 30 days, or list the changes",
                                       undo_numbered_change);
  auto* const number = c->add_option("number", a.number, "Number of the change; default: list them")
                           ->check(CLI::Range(1U, UINT32_MAX));
  c->add_flag("--dry-run", a.dry_run, "Only show the effect")->needs(number);
  add_yes_flag(c);
}

} // namespace custos::cli
