#pragma once
// Output files that a user names. Unlike the functions of files.hpp, these write through symbolic
// links and to pipes and devices. Errors name the path.
//
// Other users cannot redirect the output: their links and pipes in a shared sticky folder such as
// /tmp are refused, and root follows their links only to their own files.

#include "messages/bytes.hpp"
#include "messages/error.hpp"

#include <filesystem>

namespace custos::files {

struct output_target {
  std::filesystem::path path; ///< This is absolute, and ends in no link unless it is a stream.
  bool is_stream = false;     ///< It is a pipe, a device, or an open file such as /dev/stdout.
  bool is_linked = false;     ///< The name that the user gave is a symbolic link.
  bool exists = false;
};

/// Returns where `path` leads. Fails with errc::storage_failure for a link that must not be
/// followed, a folder, a socket or a disk.
result<output_target> find_output(const std::string& path);

/// Replaces a regular file as a whole, with exactly the given mode, or writes to a stream. A mode
/// without access for others marks a secret, which never goes to another user's pipe or device. If
/// the stream is standard output, all that the program prints later goes to standard error.
result<void> write_output(const std::string& path, byte_view content, unsigned mode);
/// Does the same, but fails with errc::already_exists instead of replacing a file.
result<void> write_new_output(const std::string& path, std::span<const byte_view> parts,
                              unsigned mode);
/// Fails if write_new_output() would refuse the path, so that a command can stop before its work.
result<void> check_new_output(const std::string& path);

} // namespace custos::files
