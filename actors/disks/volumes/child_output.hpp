#pragma once
// Reads a secret from a child process. The plug-in includes this file, so it uses only the C
// library.

#include <cerrno>
#include <cstddef>
#include <fcntl.h>
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

namespace custos::volumes {

/// Runs a program with the descriptor `input` as its standard input, and reads up to `room_bytes`
/// of its standard output into `room`. Returns the number of bytes, or a negative errno if the
/// program cannot be started. The exit status is not used, because the program that has loaded the
/// plug-in may reap its children itself.
inline ssize_t read_child_output(const char* const* arguments, char* const* environment, int input,
                                 void* room, std::size_t room_bytes) {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0)
    return -errno;
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  pid_t child = 0;
  int failed = ::posix_spawn_file_actions_adddup2(&actions, input, STDIN_FILENO);
  if (failed == 0)
    failed = ::posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  if (failed == 0)
    failed = ::posix_spawnp(&child, arguments[0], &actions, nullptr,
                            const_cast<char* const*>(arguments), environment);
  ::posix_spawn_file_actions_destroy(&actions);
  ::close(ends[1]);
  std::size_t size = 0;
  while (failed == 0 && size < room_bytes) {
    const auto count = ::read(ends[0], static_cast<char*>(room) + size, room_bytes - size);
    if (count > 0)
      size += static_cast<std::size_t>(count);
    else if (count == 0 || errno != EINTR)
      break;
  }
  ::close(ends[0]);
  while (failed == 0 && ::waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
  }
  return failed == 0 ? static_cast<ssize_t>(size) : -failed;
}

} // namespace custos::volumes
