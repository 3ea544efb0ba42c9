#pragma once
// {file: NAME} in a document stands for the text of that file. Between the parts of this folder;
// nobody else includes this.

#include "cli/declarative/read.hpp"

#include <optional>
#include <string>
#include <vector>

namespace custos::declarative {

/// A member or element whose pointer differs from that in the document, or that contains such a
/// value. This happens after a file of several PEM blocks, which stands for several list elements.
struct moved_value {
  std::string step;   ///< Its step in a pointer into the resolved value.
  std::string origin; ///< Its step in a pointer into the document.
  std::vector<moved_value> inner;
};

/// A value without references, and from where its elements came.
struct resolved {
  boost::json::value value;
  std::vector<moved_value> moved;

  [[nodiscard]] std::string origin_of(std::string_view pointer) const;
};

/// The name in {file: NAME}; nothing if the value is none.
std::optional<std::string> file_named_in(const boost::json::value& v);

/// Errors name the member by its pointer within `v`.
result<resolved> resolve(const boost::json::value& v, const file_reader& files);

} // namespace custos::declarative
