#pragma once
// How our programs end (sysexits.h values where one fits).

#include "messages/error.hpp"

#include <array>
#include <string>
#include <utility>

namespace custos::runtime {

enum exit_code : int {
  exit_ok = 0,
  exit_failure = 1,        ///< the operation was tried and refused
  exit_differs = 2,        ///< a dry run found something to change
  exit_usage = 64,         ///< wrong flags
  exit_bad_data = 65,      ///< an input file or document is wrong
  exit_no_input = 66,      ///< an input file cannot be read
  exit_unavailable = 69,   ///< a service or device cannot be reached
  exit_internal = 70,      ///< a defect of the program
  exit_cannot_create = 73, ///< an output cannot be written
  exit_not_yet = 75,       ///< an old primary key, or a next boot, waits for something
  exit_denied = 77,        ///< not allowed
  exit_configuration = 78, ///< the configuration or data directory is wrong
};

/// For people.
inline constexpr std::array exit_code_meanings{
    std::pair{exit_ok, "Success."},
    std::pair{exit_failure, "The operation was refused."},
    std::pair{exit_differs, "A dry run (`apply --dry-run`) found something to change."},
    std::pair{exit_usage, "A command, option or argument is invalid."},
    std::pair{exit_bad_data,
              "An input file or document is invalid. The error names the file and the field."},
    std::pair{exit_no_input, "An input file cannot be read."},
    std::pair{exit_unavailable,
              "A server or device cannot be reached, is too busy, or did not answer in time."},
    std::pair{exit_internal, "An internal error occurred. Please report it."},
    std::pair{exit_cannot_create, "An output cannot be written, or already exists."},
    std::pair{exit_not_yet, "Not yet: an old primary key cannot be retired (`provider retire` and "
                            "`provider retire-check`), or the next boot needs approval "
                            "(`custos-host announce`)."},
    std::pair{exit_denied, "The caller lacks permission, or a password or key is wrong."},
    std::pair{exit_configuration, "The configuration or the data directory is unusable."},
};

/// The check of an error that a running server answered with.
inline constexpr const char* refused_check = "refused";

/// How a command of a server's program ends that did not succeed; complain() says why, too.
int exit_code_of(const error& e);
int complain(const std::string& program, const error& e);

} // namespace custos::runtime
