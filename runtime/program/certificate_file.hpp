#pragma once
// Files of certificates that a program needs in order to start or to connect.

#include "adapters/files/files.hpp"

namespace custos::runtime {

/// Returns the certificates of the file in plain PEM. If only some can be read, it logs a warning
/// and returns the text unchanged, so that a server still starts. It fails only as
/// files::read_text_file() does; the caller must check that the text has certificates.
result<std::string> read_certificate_file(const std::string& file,
                                          std::size_t bytes_max = files::pem_file_bytes_max);

} // namespace custos::runtime
