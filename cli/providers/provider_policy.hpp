#pragma once
// Options of `provider create` and `provider set` that say how a provider is used: who may, how
// often, how long keys stay in memory, when they change.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <CLI/CLI.hpp>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace custos::cli {

class provider_policy {
public:
  void add_to(CLI::App* command);
  /// The member "custos" of a specification; `present` is that of the provider as it is, what is
  /// not said stays. Empty: nothing was said. errc::invalid_argument names the flag.
  [[nodiscard]] result<boost::json::object> extension(const boost::json::object& present) const;
  /// Whether any of it would be a change.
  [[nodiscard]] bool given() const;
  /// Returns true if one of the options about owners was given.
  [[nodiscard]] bool names_owners() const;

private:
  std::string mode_;
  // By flag.
  std::map<std::string_view, std::vector<std::string>> lists_; ///< {"none"}: it is emptied
  std::map<std::string_view, std::string> owners_;             ///< or "none"
  std::map<std::string_view, std::string> numbers_;            ///< or "default"
};

} // namespace custos::cli
