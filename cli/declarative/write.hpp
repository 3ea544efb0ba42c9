#pragma once
// A configuration as the file of `custos apply`, which wants exactly what is there. Pure.

#include "cli/declarative/objects.hpp"

#include <string>

namespace custos::declarative {

/// Base images are files beside the document: trust.yaml has trust.images/CLUSTER/NAME.json.
std::string image_file_in(const std::string& folder, const object_key& image);

/// YAML. Passwords and private keys of key providers are not in it, and nobody could tell them.
/// Without a folder for images they stand in the document.
std::string write_configuration(const configuration& all, const std::string& image_folder);

} // namespace custos::declarative
