#include "runtime/usage/terminal_help.hpp"

#include "adapters/text/strings.hpp"
#include "runtime/usage/command_usage.hpp"

#include <algorithm>
#include <array>
#include <sstream>
#include <sys/ioctl.h>
#include <unistd.h>

namespace custos::runtime::usage {

namespace {

constexpr std::size_t help_columns_min = 80;
constexpr std::size_t help_columns_max = 120;
constexpr std::size_t help_name_columns_max = 30;

struct help_group {
  std::string_view program, title, commands;
};

/// A command that is not listed here is shown under "Other commands".
constexpr std::array help_groups{
    help_group{"custos", "Get started", "init join login join-token demo"},
    help_group{"custos", "See what is going on", "status audit report events task"},
    help_group{"custos", "Hosts and their boots", "host host-group image software trust"},
    help_group{"custos", "Keys", "key provider"},
    help_group{"custos", "Servers", "server cluster coordinator services inventory token"},
    help_group{"custos", "When something is lost", "undo backup restore recover"},
    help_group{"custos", "Access", "admin password sign-in user role principal"},
    help_group{"custos", "Configuration as a file", "apply export vcenter"},
    help_group{"custos", "Diagnosis", "eventlog evidence ek kmip"},
    help_group{"custos-host", "This host", "inspect join status attest announce token software"},
    help_group{"custos-host", "Keys", "get-key put-key exec rewrap vm"},
    help_group{
        "custos-host", "Data volumes",
        "bind unbind refresh-volumes restore-volume unlock-volume open-datasets may-start-guests"},
    help_group{"custos-host", "Root disk",
               "bind-root unbind-root check-boot refresh-root restore-root show-recovery-key"},
    help_group{"custos-host", "Used by the initramfs",
               "prepare-initramfs unlock-root check-root leave-initramfs await-approval"},
};

using help_rows = std::vector<std::pair<std::string, std::string>>;

/// Appends the words of `text` to `line`, and continues on lines that are indented by `indent`.
std::string wrapped_words(std::string line, const std::string& text, std::size_t indent,
                          std::size_t columns) {
  std::string out;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    if (line.size() > indent && line.size() + 1 + word.size() > columns)
      out += std::exchange(line, std::string(indent, ' ')) + "\n";
    line += (line.size() > indent ? " " : "") + word;
  }
  return out + line + "\n";
}

std::size_t name_columns_of(const help_rows& rows) {
  std::size_t widest = 0;
  for (const auto& row : rows)
    if (row.first.size() <= help_name_columns_max)
      widest = std::max(widest, row.first.size());
  return widest;
}

std::string help_section(std::string_view title, const help_rows& rows, std::size_t name_columns,
                         std::size_t columns) {
  if (rows.empty())
    return {};
  const auto indent = name_columns + 4;
  auto out = "\n" + std::string(title) + ":\n";
  for (const auto& [name, description] : rows) {
    auto line = "  " + name;
    if (name.size() > name_columns)
      out += std::exchange(line, {}) + "\n";
    line.resize(indent, ' ');
    out += wrapped_words(line, description, indent, columns);
  }
  return out;
}

std::string command_sections(const command_usage& usage, const std::string& path,
                             std::size_t columns) {
  help_rows rest;
  for (const auto& command : usage.commands)
    rest.emplace_back(command.name, command.description);
  const auto name_columns = name_columns_of(rest);
  std::string out;
  for (const auto& group : help_groups) {
    help_rows rows;
    std::istringstream names{std::string(group.program == path ? group.commands : "")};
    for (std::string name; names >> name;)
      if (const auto found = std::ranges::find(rest, name, &help_rows::value_type::first);
          found != rest.end()) {
        rows.push_back(*found);
        rest.erase(found);
      }
    out += help_section(group.title, rows, name_columns, columns);
  }
  return out +
         help_section(out.empty() ? "Commands" : "Other commands", rest, name_columns, columns);
}

std::string option_section(std::string_view title, const std::vector<option_usage>& options,
                           std::size_t columns) {
  help_rows rows;
  for (const auto& o : options) {
    auto name = o.names.empty() ? o.argument : text::joined(o.names);
    if (!o.names.empty() && o.kind != value_kind::none)
      name += " " + (o.choices.empty() ? o.type : text::joined(o.choices, "|"));
    std::vector<std::string> facts;
    const auto add = [&facts](const char* label, const std::string& value) {
      if (!value.empty() && value != "[]")
        facts.push_back(label + value);
    };
    add("", o.required ? "required" : "");
    add("", o.names.empty() ? text::joined(o.choices, " or ") : "");
    add("", o.range);
    add("default: ", o.default_value);
    add("needs ", text::joined(o.needs));
    add("not with ", text::joined(o.excludes));
    add("$", o.environment);
    rows.emplace_back(name, o.description +
                                (facts.empty() ? "" : " [" + text::joined(facts, "; ") + "]"));
  }
  return help_section(title, rows, name_columns_of(rows), columns);
}

void set_help_columns(CLI::App& app, std::size_t columns) {
  app.formatter_fn([columns](const CLI::App* command, const std::string& path, CLI::AppFormatMode) {
    return terminal_help(*command, path, columns);
  });
  for (auto* const command : app.get_subcommands({}))
    set_help_columns(*command, columns);
}

} // namespace

std::string terminal_help(const CLI::App& command, const std::string& path, std::size_t columns) {
  const auto usage = usage_of(command);
  auto out = wrapped_words({}, usage.description, 0, columns) + "\nUsage: " + path + " [OPTIONS]";
  for (const auto& argument : usage.arguments) {
    const auto name = argument.argument + (argument.repeated ? "..." : "");
    out += argument.required ? " " + name : " [" + name + "]";
  }
  if (!usage.commands.empty())
    out += command.get_require_subcommand_min() > 0 ? " COMMAND" : " [COMMAND]";
  out += "\n" + command_sections(usage, path, columns);
  out += option_section("Arguments", usage.arguments, columns);
  out += option_section("Options", usage.options, columns);
  const auto footer = command.get_footer();
  return footer.empty() ? out : out + "\n" + footer + "\n";
}

std::string commands_of_groups(const CLI::App& program) {
  help_rows rows;
  for (const auto& group : usage_of(program).commands)
    if (!group.commands.empty())
      rows.emplace_back(group.name, text::joined(group.commands, ", ", &command_usage::name));
  return help_section("Commands in groups", rows, name_columns_of(rows), help_columns_min);
}

void use_terminal_help(CLI::App& app) {
  winsize size{};
  if (::ioctl(STDOUT_FILENO, TIOCGWINSZ, &size) == 0)
    set_help_columns(app, std::clamp<std::size_t>(size.ws_col, help_columns_min, help_columns_max));
}

} // namespace custos::runtime::usage
