#pragma once
// Characters that look like spaces in an editor, but are none to YAML, and other traces of pasting.

#include <string>
#include <string_view>

namespace custos::yaml {

/// Returns a remark to append to an error in `line`, if that line or one shortly before it is
/// indented with a tab, has a no-break space or is a code fence. Otherwise it returns an empty
/// string.
std::string invisible_cause(std::string_view text, int line);

} // namespace custos::yaml
