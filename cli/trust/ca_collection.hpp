#pragma once
// A collection of makers' CA certificates, folder by maker, as changes of the TPM CAs that a
// cluster has. Pure.

#include "cli/trust/trust_files.hpp"

#include <boost/json.hpp>
#include <cstddef>
#include <string>
#include <vector>

namespace custos::cli {

/// One TPM CA that gets certificates.
struct ca_change {
  std::string name;
  boost::json::object document; ///< all of it
  std::size_t added = 0;
  std::size_t certificates = 0; ///< The number that it has afterwards.
};

struct ca_plan {
  std::vector<ca_change> changes; ///< by name
  std::size_t trusted_already = 0;
  std::vector<certificate_folder::ignored> left_out;
};

/// What of a collection some TPM CA has already stays where it is. All else goes into the TPM CA
/// named after the maker, which is the first part of a file's path, or `otherwise` for a file that
/// is in no sub-folder; where that one is full or holds EK certificates to less, into maker-2 and
/// so on. `present`: as the coordinator lists TPM CAs, [{"name","object"}].
ca_plan plan_ca_import(const boost::json::array& present, const certificate_folder& given,
                       const std::string& otherwise);

} // namespace custos::cli
