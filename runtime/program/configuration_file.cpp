#include "runtime/program/configuration_file.hpp"

#include "adapters/text/characters.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"
#include "runtime/program/option_values.hpp"

#include <algorithm>
#include <bit>
#include <iostream>
#include <iterator>
#include <sstream>

namespace custos::runtime {

namespace {

/// Reads TOML character by character, as far as it takes to know texts, lists and comments.
class scanner {
public:
  void read(char c) {
    if (c == '\n')
      return end_line();
    if (in_comment_)
      return;
    if (quote_ != 0) {
      // 'Literal' texts have no escapes.
      if (c == quote_ && (c == '\'' || before_ != '\\'))
        quote_ = 0;
    } else if (c == '#') {
      in_comment_ = true;
      return;
    } else if ((c == '"' || c == '\'') && may_begin_text()) {
      quote_ = c;
    } else if (c == '[' && before_ == '=') {
      in_list_ = true;
    } else if (c == ']') {
      in_list_ = false;
    }
    out_ += c;
    if (c != ' ' && c != '\t')
      before_ = c;
  }

  [[nodiscard]] bool in_text() const { return quote_ != 0; }

  result<std::string> take() {
    if (in_list_)
      return make_error(errc::malformed,
                        "line " + std::to_string(1 + std::count(out_.begin(), out_.end(), '\n')) +
                            ": expected a ] at the end of the list that begins here");
    CUSTOS_CHECK(text::check_utf8(out_));
    return std::move(out_);
  }

private:
  void end_line() {
    in_comment_ = false;
    quote_ = 0;
    ++line_ends_;
    if (in_list_)
      return;
    out_.append(line_ends_, '\n');
    line_ends_ = 0;
    before_ = '\n';
  }

  /// The apostrophe of a word without quotes does not.
  [[nodiscard]] bool may_begin_text() const {
    return before_ == '=' || before_ == '[' || before_ == ',' || before_ == '\n';
  }

  std::string out_;
  char quote_ = 0;     ///< which the text began with that this is in
  char before_ = '\n'; ///< the last character that is no space
  bool in_comment_ = false;
  bool in_list_ = false;
  std::size_t line_ends_ = 0; ///< not written yet
};

/// Where a name stands, perhaps in quotes.
std::size_t line_of(std::string_view name, std::string_view toml) {
  std::size_t line = 1;
  for (;; ++line) {
    const auto end = toml.find('\n');
    auto here = toml.substr(0, end);
    here.remove_prefix(std::min(here.find_first_not_of(" \t\"'"), here.size()));
    if (here.starts_with(name) || end == std::string_view::npos)
      return line;
    toml.remove_prefix(end + 1);
  }
}

/// Reports a likely mistake. It is no error, because a server may have been running with it.
void warn_of_line(const CLI::App& app, std::size_t line, const std::string& what) {
  const auto* const file = app.get_config_ptr();
  std::cerr << app.get_name()
            << ": warning: " << (file == nullptr ? "" : file->as<std::string>() + ": ") << "line "
            << line << ": " << what << "\n";
}

void warn_of_quotes(const CLI::App& app, const std::string& toml) {
  std::istringstream lines(toml);
  std::size_t number = 0;
  for (std::string line; std::getline(lines, line);) {
    ++number;
    const auto equals = line.find('=');
    if (equals == std::string::npos || text::trimmed(line, " \t").starts_with(';'))
      continue;
    scanner s;
    bool typographic = false;
    for (auto rest = std::string_view(line); !rest.empty(); rest.remove_prefix(1)) {
      for (const std::string_view quote : {"\u201C", "\u201D", "\u201E", "\u2018"})
        typographic = typographic || (!s.in_text() && rest.starts_with(quote));
      s.read(rest.front());
    }
    const auto value = text::trimmed(std::string_view(line).substr(equals + 1), " \t");
    const bool only_closed = value.ends_with('"') && value.find('"') + 1 == value.size();
    if (typographic)
      warn_of_line(app, number, "the typographic quotes become part of the value; use \" instead");
    else if ((s.in_text() && !value.ends_with("\\\"")) || only_closed)
      warn_of_line(app, number, "a quote is missing, so the other one becomes part of the value");
  }
}

bool passes_checks(const CLI::Option& option, const std::string& value) {
  // CLI11 shows a range only as text: "UINT:INT in [1 - 600]".
  const auto type = option.get_type_name();
  const auto number = text::number_of<std::uint64_t>(value);
  const auto dash = type.rfind(" - ");
  if (!number || dash == std::string::npos || !type.ends_with(']'))
    return number.has_value();
  const auto most = text::number_of<std::uint64_t>(type.substr(dash + 3, type.size() - dash - 4));
  const bool needs_power_of_two = option.check_lname("secure-heap-bytes");
  return (!most || *number <= *most) && (!needs_power_of_two || std::has_single_bit(*number));
}

/// Earlier releases read a number with leading zeros as octal. If it is valid only in that way, it
/// keeps that value, so that the file still starts its server.
void settle_leading_zeros(const CLI::App& app, const CLI::Option& option, std::size_t line,
                          std::string& value) {
  std::uint64_t octal = 0;
  if (!value.starts_with('0') || value.find_first_not_of("01234567") != std::string::npos ||
      !CLI::detail::lexical_cast(value, octal))
    return;
  const auto before = std::to_string(octal);
  const auto decimal = plain_decimal(value);
  if (before == decimal)
    return;
  if (passes_checks(option, decimal)) {
    warn_of_line(app, line,
                 value + " means " + decimal + ", but earlier releases read it as " + before +
                     "; remove the leading zero");
  } else if (passes_checks(option, before)) {
    warn_of_line(app, line,
                 decimal + " is not allowed here, so " + value + " still means " + before +
                     " as in earlier releases; write " + before);
    value = before;
  }
}

} // namespace

result<std::string> plain_toml(std::string_view saved) {
  constexpr std::string_view no_break_space = "\xC2\xA0"; // as copied from a page
  CUSTOS_TRY(const auto text, text::to_utf8(saved));
  scanner s;
  for (auto rest = text.view(); !rest.empty(); rest.remove_prefix(1)) {
    if (rest.starts_with("\r\n"))
      continue;
    const bool space = !s.in_text() && rest.starts_with(no_break_space);
    if (space)
      rest.remove_prefix(1);
    s.read(space ? ' ' : rest.front() == '\r' ? '\n' : rest.front());
  }
  return s.take();
}

std::vector<CLI::ConfigItem> configuration_reader::from_config(std::istream& file) const {
  const std::string saved{std::istreambuf_iterator<char>(file), {}};
  const auto toml = plain_toml(saved);
  if (!toml)
    throw CLI::ConfigError(toml.failure().message);
  std::istringstream lines(*toml);
  CLI::ConfigTOML reader;
  reader.comment('\0'); // what # there is belongs to a text
  auto read = reader.from_config(lines);
  for (const auto& item : read)
    if (item.parents.empty() && app_.get_option_no_throw("--" + item.name) == nullptr)
      throw CLI::ConfigError("line " + std::to_string(line_of(item.name, *toml)) +
                             ": expected a name that --print-config shows, got " + item.name);
  warn_of_quotes(app_, *toml);
  for (auto& item : read)
    if (const auto* const option = app_.get_option_no_throw("--" + item.fullname());
        option != nullptr && takes_numbers(*option))
      for (auto& value : item.inputs)
        settle_leading_zeros(app_, *option, line_of(item.name, *toml), value);
  std::erase_if(read, [this](const auto& item) { return empties_list(item); });
  return read;
}

bool configuration_reader::empties_list(const CLI::ConfigItem& item) const {
  if (!item.parents.empty() || !item.inputs.empty())
    return false;
  const auto list = lists_.find(app_.get_option_no_throw("--" + item.name));
  if (list == lists_.end())
    return false;
  // Flags and the environment win over the file, and were read before it.
  if (list->first->empty())
    list->second();
  return true;
}

} // namespace custos::runtime
