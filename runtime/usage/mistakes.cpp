#include "runtime/usage/mistakes.hpp"

#include "runtime/usage/nearest.hpp"

#include <algorithm>
#include <boost/algorithm/string/join.hpp>
#include <boost/algorithm/string/split.hpp>
#include <string_view>
#include <vector>

namespace custos::runtime::usage {

namespace {

/// The command that was understood before the mistake.
const CLI::App& given_command(const CLI::App& app) {
  const auto below = app.get_subcommands();
  return below.empty() ? app : given_command(*below.front());
}

/// "custos host list"
std::string path_of(const CLI::App& command) {
  const auto* const parent = command.get_parent();
  return (parent == nullptr ? "" : path_of(*parent) + " ") + command.get_name();
}

std::vector<const CLI::App*> shown_commands(const CLI::App& command) {
  return command.get_subcommands([](const CLI::App* c) { return !c->get_group().empty(); });
}

std::vector<std::string> names_of(const std::vector<const CLI::App*>& commands) {
  std::vector<std::string> out;
  for (const auto* const c : commands)
    out.push_back(c->get_name());
  return out;
}

/// Options of the commands above are taken, too.
std::vector<std::string> option_names(const CLI::App& command) {
  std::vector<std::string> out;
  for (const auto* c = &command; c != nullptr; c = c->get_parent())
    for (const auto* const o : c->get_options())
      for (const auto& name : o->get_lnames())
        if (!o->get_group().empty())
          out.push_back("--" + name);
  return out;
}

/// Returns where to find what people look for under a name that `custos` does not have.
std::string advice_for_word(const std::string& word) {
  if (word == "revert" || word == "rollback" || word == "history")
    return "`custos audit changes` shows each change, and `custos undo` reverses one";
  if (word == "disk" || word == "disks" || word == "volume" || word == "volumes")
    return "`custos key list` shows the encrypted disks and their keys";
  return "";
}

/// Returns the command that has the same last two words in another place, or an empty text.
std::string same_words_elsewhere(const std::string& word, const CLI::App& command) {
  const auto* root = &command;
  while (root->get_parent() != nullptr)
    root = root->get_parent();
  for (const auto* const group : shown_commands(*root))
    for (const auto* const below : shown_commands(*group))
      if (group != &command && group->get_name() == command.get_name() && below->get_name() == word)
        return path_of(*below);
  return "";
}

/// A word that has no meaning where it stands.
std::string unexpected(const std::string& word, const CLI::App& command) {
  if (word.starts_with('-')) {
    const auto name = word.substr(0, word.find('='));
    return "there is no option " + name + did_you_mean(name, option_names(command));
  }
  if (const auto advice = advice_for_word(word); !advice.empty() && path_of(command) == "custos")
    return "there is no command " + word + ": " + advice;
  if (const auto other = same_words_elsewhere(word, command); !other.empty())
    return "`" + path_of(command) + "` does not take the argument " + word + ": did you mean `" +
           other + "`?";
  const auto commands = names_of(shown_commands(command));
  // `custos hots status`: the command `status` was found, and what is wrong stands before it.
  const auto* const parent = command.get_parent();
  auto beside = parent == nullptr ? commands : names_of(shown_commands(*parent));
  std::erase(beside, word); // It exists, but not in this place.
  if (const auto meant = did_you_mean(word, commands.empty() ? beside : commands); !meant.empty())
    return "there is no command " + word + meant;
  if (parent == nullptr && !commands.empty()) // There are too many to list.
    return "there is no command " + word;
  return commands.empty()
             ? "`" + path_of(command) + "` does not take the argument " + word
             : "there is no command " + word + ": expected " + boost::join(commands, ", ");
}

std::string list_of_commands(const CLI::App& group) {
  std::string out = "`" + path_of(group) + "` needs a command:\n";
  const auto commands = shown_commands(group);
  std::size_t widest = 0;
  for (const auto* const c : commands)
    widest = std::max(widest, c->get_name().size());
  for (const auto* const c : commands)
    out += "  " + c->get_name() + std::string(widest + 2 - c->get_name().size(), ' ') +
           c->get_description() + "\n";
  return out;
}

/// CLI11 says "--output: jsno not in {text,json}".
std::string meant_choice(const std::string& message) {
  constexpr std::string_view between = " not in {";
  const auto colon = message.find(": ");
  const auto list = message.find(between);
  if (colon == std::string::npos || list == std::string::npos || !message.ends_with('}') ||
      colon > list)
    return "";
  const auto typed = message.substr(colon + 2, list - colon - 2);
  auto choices = message.substr(list + between.size());
  choices.pop_back();
  std::vector<std::string> names;
  boost::split(names, choices, [](char c) { return c == ','; });
  return did_you_mean(typed, names);
}

} // namespace

std::string mistake_of(const CLI::App& app, const CLI::ParseError& why) {
  const auto& command = given_command(app);
  const auto code = static_cast<CLI::ExitCodes>(why.get_exit_code());
  std::string out = why.what();
  if (code == CLI::ExitCodes::RequiredError || code == CLI::ExitCodes::ExtrasError) {
    // What lacks is often there and mistyped.
    const auto words = app.remaining(true);
    if (!words.empty())
      out = unexpected(words.front(), command);
    else if (!shown_commands(command).empty())
      out = list_of_commands(command);
  } else if (code == CLI::ExitCodes::ValidationError) {
    out += meant_choice(out);
  }
  return out + (out.ends_with('\n') ? "" : "\n") + "Run `" + path_of(command) +
         " --help` for more information.\n";
}

} // namespace custos::runtime::usage
