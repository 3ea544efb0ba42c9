#pragma once
// Prints the warnings of one command, and remembers its consent and the number of its change.

#include <boost/json/value.hpp>
#include <set>
#include <string>
#include <vector>

namespace custos::cli {

class command_remarks {
public:
  /// Prints a warning on standard error, unless the user has read it already.
  void warn(const std::string& text);
  /// Returns false if the user has read this sentence already, with "will" or "would".
  bool is_new(std::string sentence);

  /// Returns the JSON answer of a change with the warnings so far. Only an object has room for
  /// them.
  boost::json::value with_warnings(boost::json::value answer);
  [[nodiscard]] const std::vector<std::string>& warnings() const { return warnings_; }

  bool has_consent = false; ///< A person has confirmed the command.
  bool has_answer = false;  ///< A JSON answer has been printed.
  bool is_final = false;    ///< The change cannot be undone.
  std::string change;       ///< The number of the change, or empty.

private:
  std::vector<std::string> warnings_;
  std::set<std::string> read_;
};

} // namespace custos::cli
