#pragma once
// Turns a Debian package into an entry of the catalogue.

#include "adapters/archive/deb.hpp"

namespace custos::cluster {

/// Returns the entry of the package in an open file, without its name and origin. Fails like
/// archive::read_deb(), and if the package's name, version or architecture is invalid.
result<software_package> record_of_deb(int file, const archive::deb_limits& limits = {});

} // namespace custos::cluster
