#pragma once
// Runs other programs.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <string>
#include <vector>

namespace custos::runtime {

/// Runs a program from PATH without a shell, and returns whether it exited with 0. It shares our
/// standard streams. Fails with errc::unavailable if it cannot be started.
result<bool> run_program(std::vector<std::string> words);

struct program_output {
  bool has_succeeded = false;
  std::string out = {};
  std::string err = {};
};
/// Works like run_program(), but gives it `input`, and returns what the program has printed. Each
/// of `settings` is NAME=VALUE, and goes into its environment. Fails if it prints more than
/// `bytes_max`.
result<program_output> run_for_output(std::vector<std::string> words,
                                      std::vector<std::string> settings, std::size_t bytes_max,
                                      byte_view input = {});

} // namespace custos::runtime
