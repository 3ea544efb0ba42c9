#pragma once
// JSON is YAML, except that it escapes a character above U+FFFF as two UTF-16 surrogates.

#include <string>
#include <string_view>

namespace custos::declarative {

/// Returns a JSON document with each such pair in YAML's form, and any other text as it is.
std::string with_yaml_escapes(std::string_view text);

} // namespace custos::declarative
