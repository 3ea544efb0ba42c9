#pragma once
// Finds the URL of a node for commands whose --node is a name or is left out.

#include "cli/session.hpp"

#include <string>

namespace custos::cli {

inline constexpr const char* any_node_help =
    "Name or URL of a running node; default: any node that answers";

/// Returns a URL unchanged, and looks up a name in the coordinator's inventory.
result<std::string> url_of_node(session& s, const std::string& node);

/// Does the same, but for an empty `node` returns any node other than `except` that answers.
result<std::string> chosen_node(session& s, const std::string& node,
                                const std::string& except = {});

} // namespace custos::cli
