#include "runtime/program/configuration_file.hpp"

#include "adapters/text/text.hpp"

#include <algorithm>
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
