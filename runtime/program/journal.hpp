#pragma once
// Entries of systemd's journal with fields of their own, by its native protocol
// (https://systemd.io/JOURNAL_NATIVE_PROTOCOL).

#include "runtime/program/log.hpp"

#include <initializer_list>
#include <string>
#include <string_view>

namespace custos::runtime {

inline constexpr const char* journal_socket = "/run/systemd/journal/socket";

/// MESSAGE, PRIORITY, SYSLOG_IDENTIFIER, CUSTOS_EVENT, and each field by its name: "detail" is
/// CUSTOS_DETAIL. No value can begin a field of its own.
std::string journal_entry(std::string_view program, log_level level, std::string_view event,
                          std::initializer_list<log_field> fields);

/// False: nobody takes it there, or not without waiting. Thread-safe.
bool send_to_journal(std::string_view entry, const char* socket = journal_socket);

} // namespace custos::runtime
