#pragma once
// Trust settings of a vCenter as a file for `custos apply` (docs/start/from-vsphere.md). Pure.

#include "cli/vcenter/trust_settings.hpp"

namespace custos::vcenter {

/// Something that no file can do.
struct next_command {
  std::string command;
  std::string why;
};

struct conversion {
  boost::json::object file;
  std::vector<std::string> changed;  ///< what is called or set otherwise than at vCenter
  std::vector<std::string> left_out; ///< what Custos does not take, and why
  std::vector<next_command> next;    ///< what is left to do after `custos apply`, in this order
};

/// `cluster`: the one of Custos that gets the settings.
conversion convert(const trust_settings& from, const std::string& cluster);

/// The file: YAML below comments that say all the rest. `origin`: where the settings are from.
std::string write_file_text(const conversion& what, const std::string& origin);

} // namespace custos::vcenter
