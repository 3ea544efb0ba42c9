#pragma once
// Where tests and benchmarks find files. One object file knows the path; all others are then the
// same in every clone, and ccache has them already.

#include <string>

namespace custos::test {

/// The root of the sources, without a slash at its end.
std::string source_folder();

/// Returns the path of a file or folder in ../shared/data, which holds other people's data. If
/// ../shared/data is missing, this ends the running test, so call it only from a test or its
/// fixture, on the test's own thread.
std::string outside_data_path(const std::string& relative);

/// Returns the path in tests/data if it exists there, and otherwise calls outside_data_path().
std::string data_path(const std::string& relative);

/// Sets the function that ends the running test when ../shared/data is missing. Including
/// tests/unit/test_data.hpp sets one. A program without one, such as a benchmark, gets an
/// exception.
void on_missing_outside_data(void (*end_test)(const std::string& reason)) noexcept;

} // namespace custos::test
