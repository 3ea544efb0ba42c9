#pragma once
// The configuration file of our programs: TOML, as people save and write it. CLI11 underneath,
// which takes a comment within a list for an element, a # within a text for a comment, and a list
// that begins with a line end for none; it refuses empty lists.

#include "messages/error.hpp"

#include <CLI/CLI.hpp>
#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace custos::runtime {

/// The same in UTF-8, without comments, each list in one line; every other line keeps its number.
/// errc::malformed, its message begins with the line.
result<std::string> plain_toml(std::string_view saved);

/// The options that are lists, each with what empties it.
using list_options = std::map<const CLI::Option*, std::function<void()>>;

/// Throws CLI::ConfigError, as CLI11 expects of a reader, if the file is malformed.
class configuration_reader : public CLI::ConfigTOML {
public:
  /// The names are those of the options of `app`. Both arguments outlive the reader.
  configuration_reader(const CLI::App& app, const list_options& lists) : app_(app), lists_(lists) {}
  [[nodiscard]] std::vector<CLI::ConfigItem> from_config(std::istream& file) const override;

private:
  /// Empties the list that the file sets to []; false if the item is anything else.
  [[nodiscard]] bool empties_list(const CLI::ConfigItem& item) const;

  const CLI::App& app_;
  const list_options& lists_;
};

} // namespace custos::runtime
