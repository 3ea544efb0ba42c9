#include "adapters/process/exit_codes.hpp"

#include "adapters/process/consent.hpp"
#include "adapters/rocksdb/data_format.hpp"
#include "adapters/text/printable.hpp"

#include <iostream>

namespace custos::runtime {

int exit_code_of(const error& e) {
  if (e.check == rocksdb::data_format_check)
    return exit_configuration;
  if (e.check == usage_check)
    return exit_usage;
  switch (e.code) {
  case errc::unavailable:
  case errc::timeout:
  case errc::overloaded:
    return exit_unavailable;
  case errc::forbidden:
    return exit_denied;
  case errc::not_found:
    return exit_no_input;
  case errc::storage_failure:
  case errc::already_exists:
    return exit_cannot_create;
  default:
    return e.check == refused_check ? exit_failure : exit_bad_data;
  }
}

int complain(const std::string& program, const error& e) {
  std::cerr << program << ": "
            << text::printable((e.field.empty() ? "" : e.field + ": ") + e.message) << "\n";
  return exit_code_of(e);
}

} // namespace custos::runtime
