#include "runtime/usage/manual_page.hpp"

#include "adapters/process/exit_codes.hpp"
#include "adapters/text/strings.hpp"
#include "runtime/usage/roff.hpp"

#include <algorithm>
#include <boost/algorithm/string/case_conv.hpp>
#include <sstream>

namespace custos::runtime::usage {

namespace {

// Of 80 columns, beside the indentation.
constexpr std::size_t example_chars_max = 72;
constexpr std::size_t command_example_chars_max = 65;

/// A paragraph with something in front of it: an option, a file.
std::string entry(const std::string& tag, const std::string& escaped_text) {
  return ".TP\n" + tag + "\n" + roff_paragraph(escaped_text);
}

/// Descriptions of options have no full stop, and more may follow.
std::string sentence(std::string_view text) {
  std::string out = roff_prose(text);
  if (!out.empty() && out.back() != '.')
    out += '.';
  return out;
}

std::string listed(const std::vector<std::string>& names) {
  return text::joined(names, ", ", roff_bold);
}

/// What is given for an option: FILE, or text|json.
std::string value_of(const option_usage& o) {
  auto out = text::joined(o.choices, "|", roff_bold);
  if (out.empty())
    out = roff_italic(o.argument.empty() ? o.type : o.argument);
  return out + (o.repeated ? " ..." : "");
}

std::string tag_of(const option_usage& o) {
  if (o.names.empty())
    return value_of(o);
  return listed(o.names) + (o.kind == value_kind::none ? "" : " " + value_of(o));
}

std::string option_entry(const option_usage& o) {
  auto text = sentence(o.description);
  if (!o.range.empty())
    text += " From " + roff_text(o.range) + ".";
  if (!o.default_value.empty() && o.default_value != "[]")
    text += " Default: " + roff_bold(o.default_value) + (o.default_value == "." ? "" : ".");
  if (!o.needs.empty())
    text += " Only with " + listed(o.needs) + ".";
  if (!o.excludes.empty())
    text += " Not with " + listed(o.excludes) + ".";
  return entry(tag_of(o), text);
}

/// Prose, with examples where lines are indented.
std::string notes_text(const std::string& notes) {
  std::string out;
  std::string prose;
  std::string example;
  const auto end = [&] {
    if (!prose.empty())
      out += ".PP\n" + roff_paragraph(roff_prose(prose));
    if (!example.empty())
      out += ".PP\n" + roff_example(example, command_example_chars_max);
    prose.clear();
    example.clear();
  };
  std::istringstream lines(notes);
  for (std::string line; std::getline(lines, line);) {
    const bool indented = line.starts_with("  ");
    if (line.empty() || (indented ? !prose.empty() : !example.empty()))
      end();
    (indented ? example : prose) += line + "\n";
  }
  end();
  return out;
}

/// "custos trust add-ca NAME --file FILE [OPTION ...]"
std::string synopsis_of(const std::string& path, const command_usage& c) {
  std::string out = roff_bold(path);
  bool optional = false;
  for (const auto& o : c.options) {
    optional |= !o.required;
    if (o.required)
      out += " " + roff_bold(o.names.front()) + " " + value_of(o);
  }
  if (optional)
    out += " [" + roff_italic("OPTION") + " ...]";
  for (const auto& a : c.arguments)
    out += a.required ? " " + value_of(a) : " [" + value_of(a) + "]";
  return out;
}

std::string command_entry(const std::string& path, const command_usage& c) {
  auto out = entry(synopsis_of(path, c), sentence(c.description));
  if (c.arguments.empty() && c.options.empty() && c.notes.empty())
    return out;
  out += ".RS\n";
  for (const auto& a : c.arguments)
    out += option_entry(a);
  for (const auto& o : c.options)
    out += option_entry(o);
  return out + notes_text(c.notes) + ".RE\n";
}

/// Groups get a heading each; commands without a group come first.
std::string commands_of(const std::string& prefix, const command_usage& parent) {
  std::string out;
  for (const auto& c : parent.commands)
    if (c.commands.empty())
      out += command_entry(prefix + " " + c.name, c);
  for (const auto& group : parent.commands) {
    if (group.commands.empty())
      continue;
    const auto path = prefix + " " + group.name;
    out += ".SS " + roff_text(path) + "\n" + roff_paragraph(sentence(group.description)) +
           notes_text(group.notes);
    for (const auto& o : group.options)
      out += option_entry(o);
    out += commands_of(path, group);
  }
  return out;
}

std::string environment_of(const command_usage& program, const manual_notes& notes) {
  std::string out;
  for (const auto& o : program.options)
    if (!o.environment.empty())
      out += entry(roff_bold(o.environment), "The same as " + roff_bold(o.names.front()) + ".");
  for (const auto& [name, meaning] : notes.environment)
    out += entry(roff_bold(name), roff_prose(meaning));
  return out;
}

std::string files_of(const command_usage& program, const manual_notes& notes) {
  std::string out;
  for (const auto& [name, meaning] : notes.files)
    out += entry(roff_italic(name), roff_prose(meaning));
  for (const auto& o : program.options)
    if (o.default_value.starts_with('/'))
      out += entry(roff_italic(o.default_value), sentence(o.description) + " Can be changed with " +
                                                     roff_bold(o.names.front()) + ".");
  return out;
}

std::string exit_status() {
  std::string out;
  for (const auto& [code, meaning] : exit_code_meanings)
    out += entry(roff_bold(std::to_string(code)), roff_prose(meaning));
  return out;
}

std::string see_also(const manual_notes& notes) {
  std::string out;
  for (const auto& [name, section] : notes.see_also)
    out += (out.empty() ? "" : ", ") + roff_bold(name) + "(" + std::to_string(section) + ")";
  return out;
}

std::string section(const char* title, const std::string& content) {
  return content.empty() ? "" : std::string(".SH ") + title + "\n" + content;
}

} // namespace

std::string manual_page(const command_usage& program, const manual_notes& notes,
                        std::string_view version, std::string_view date) {
  const auto title = boost::to_upper_copy(program.name, std::locale::classic());
  std::string synopsis = roff_bold(program.name) + " [" + roff_italic("OPTION") + " ...]";
  if (!program.commands.empty())
    synopsis += " [" + roff_italic("COMMAND") + " ...]";
  std::string options;
  for (const auto& o : program.options)
    options += option_entry(o);
  return ".TH " + roff_text(title) + " " + std::to_string(notes.section) + " " + std::string(date) +
         " \"Custos " + roff_text(version) + "\" Custos\n.ad l\n.nh\n" +
         section("NAME", roff_text(program.name) + " \\- " + roff_text(notes.summary) + "\n") +
         section("SYNOPSIS", roff_paragraph(synopsis)) +
         section("DESCRIPTION", roff_paragraph(sentence(program.description))) +
         section("OPTIONS", options) + section("COMMANDS", commands_of(program.name, program)) +
         section("ENVIRONMENT", environment_of(program, notes)) +
         section("FILES", files_of(program, notes)) + section("EXIT STATUS", exit_status()) +
         section("EXAMPLES",
                 notes.examples.empty() ? "" : roff_example(notes.examples, example_chars_max)) +
         section("SEE ALSO", roff_paragraph(see_also(notes)));
}

} // namespace custos::runtime::usage
