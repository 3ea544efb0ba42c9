#include "adapters/text/strings.hpp"
#include "adapters/yaml/yaml.hpp"

#include <algorithm>
#include <boost/json.hpp>
#include <cctype>
#include <yaml-cpp/emitter.h>
#include <yaml-cpp/emittermanip.h>

namespace custos::yaml {

namespace bj = boost::json;

namespace {

constexpr std::size_t indent_columns = 2;

/// Safe without quotes in every schema: "no" and "1e3" are texts to some readers only.
bool is_plain(std::string_view text) {
  static constexpr std::string_view words[] = {"true", "false", "null", "yes", "no",
                                               "on",   "off",   "y",    "n"};
  if (text.empty() || !std::isalpha(static_cast<unsigned char>(text.front())))
    return false;
  if (!std::all_of(text.begin(), text.end(), [](char c) {
        return std::isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_' || c == '.' ||
               c == '/';
      }))
    return false;
  return std::find(std::begin(words), std::end(words), text::lower_case(text)) == std::end(words);
}

/// PEM, as a rule: lines of printable characters, the last one ended, none that begins with space.
bool is_lines(std::string_view text) {
  return text.size() > 1 && text.back() == '\n' && text[text.size() - 2] != '\n' &&
         text.front() != ' ' && text.front() != '\n' &&
         std::all_of(text.begin(), text.end(),
                     [](char c) { return c == '\n' || (c >= ' ' && c < '\x7f'); });
}

void emit_text(YAML::Emitter& out, std::string_view text) {
  if (is_lines(text)) {
    out << YAML::Literal;
    text.remove_suffix(1); // the line end that every block has
  } else if (!is_plain(text)) {
    out << YAML::DoubleQuoted;
  }
  out << std::string(text);
}

void emit(YAML::Emitter& out, const bj::value& v) {
  if (const auto* const o = v.if_object(); o != nullptr) {
    if (o->empty())
      out << YAML::Flow;
    out << YAML::BeginMap;
    for (const auto& [name, value] : *o) {
      out << YAML::Key;
      emit_text(out, name);
      out << YAML::Value;
      emit(out, value);
    }
    out << YAML::EndMap;
  } else if (const auto* const a = v.if_array(); a != nullptr) {
    if (a->empty())
      out << YAML::Flow;
    out << YAML::BeginSeq;
    for (const auto& one : *a)
      emit(out, one);
    out << YAML::EndSeq;
  } else if (v.is_string()) {
    emit_text(out, v.get_string());
  } else if (v.is_null()) {
    out << YAML::Null;
  } else if (v.is_bool()) {
    out << v.get_bool();
  } else {
    out << bj::serialize(v); // a number
  }
}

} // namespace

std::string write(const bj::value& v) {
  YAML::Emitter out;
  out.SetIndent(indent_columns);
  emit(out, v);
  return std::string(out.c_str(), out.size()) + "\n";
}

} // namespace custos::yaml
