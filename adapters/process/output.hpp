#pragma once
// Standard output and standard error of our programs. Whatever is written to std::cout or std::cerr
// passes text::printable_lines(), so a command needs this header only to print a machine-readable
// format or colours. Keys are written to the file descriptor and never pass through here. A failed
// write sets the error state of std::cout.

#include <string_view>

namespace custos::runtime {

/// Installs the filter on std::cout and std::cerr for the rest of the process. The constructor of
/// `program` calls this; further calls do nothing. Each insertion is filtered by itself, so a
/// multibyte character must be written in one piece.
void filter_standard_streams();

/// Prints JSON or YAML with escapes that make it safe on a terminal and keep its values.
void print_document(std::string_view document);

/// Prints a document whose exact bytes matter, such as hashed audit records. Only a terminal gets
/// the escapes of print_document().
void print_exact_document(std::string_view document);

/// Prints text with control characters of our own, such as colours or the line ends of CSV. The
/// caller must have filtered every untrusted part.
void print_unfiltered(std::string_view text);

} // namespace custos::runtime
