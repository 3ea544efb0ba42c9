#include "adapters/process/run_program.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/descriptor.hpp"

#include <cerrno>
#include <set>
#include <spawn.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

std::vector<char*> pointers_to(std::vector<std::string>& words) {
  std::vector<char*> out;
  out.reserve(words.size() + 1);
  for (auto& word : words)
    out.push_back(word.data());
  out.push_back(nullptr);
  return out;
}

result<bool> spawn_and_wait(std::vector<std::string> words,
                            const posix_spawn_file_actions_t* actions, char* const* environment) {
  const auto arguments = pointers_to(words);
  pid_t child = 0;
  if (::posix_spawnp(&child, arguments.front(), actions, nullptr, arguments.data(), environment) !=
      0)
    return make_error(errc::unavailable,
                      words.front() + " cannot be run. Check that it is installed");
  int status = 0;
  while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
  }
  return status == 0;
}

result<std::string> printed_into(const files::descriptor& file, std::size_t bytes_max) {
  const auto text = ::lseek(file.get(), 0, SEEK_SET) == 0
                        ? files::read_up_to(file.get(), bytes_max + 1)
                        : std::nullopt;
  if (!text || text->size() > bytes_max)
    return make_error(errc::too_large, "its output cannot be read, or has more than " +
                                           std::to_string(bytes_max) + " bytes");
  return std::string(text->begin(), text->end());
}

/// Returns a pipe that has all of the input before the program starts, so that the program never
/// reads a part of it, even if this process is killed. Fails if the pipe cannot hold it.
result<files::descriptor> pipe_with(byte_view input) {
  int ends[2] = {-1, -1};
  const bool is_made = ::pipe2(ends, O_CLOEXEC | O_NONBLOCK) == 0;
  files::descriptor reading(ends[0]);
  const files::descriptor writing(ends[1]);
  if (!is_made || !files::write_all(writing.get(), input))
    return make_error(errc::io_failure, "its input cannot be written: " + files::reason());
  return reading;
}

} // namespace

result<bool> run_program(std::vector<std::string> words) {
  return spawn_and_wait(std::move(words), nullptr, environ);
}

result<program_output> run_for_output(std::vector<std::string> words,
                                      std::vector<std::string> settings, std::size_t bytes_max,
                                      byte_view input) {
  CUSTOS_TRY(const auto in, pipe_with(input));
  const files::descriptor out(::memfd_create("out", MFD_CLOEXEC));
  const files::descriptor err(::memfd_create("err", MFD_CLOEXEC));
  if (!out || !err)
    return make_error(errc::storage_failure, "no file for its output: " + files::reason());
  std::set<std::string> names;
  for (const auto& one : settings)
    names.insert(one.substr(0, one.find('=')));
  for (char** one = environ; *one != nullptr; ++one)
    if (const std::string text = *one; !names.contains(text.substr(0, text.find('='))))
      settings.push_back(text);
  posix_spawn_file_actions_t actions;
  ::posix_spawn_file_actions_init(&actions);
  ::posix_spawn_file_actions_adddup2(&actions, in.get(), STDIN_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, out.get(), STDOUT_FILENO);
  ::posix_spawn_file_actions_adddup2(&actions, err.get(), STDERR_FILENO);
  const auto ended = spawn_and_wait(std::move(words), &actions, pointers_to(settings).data());
  ::posix_spawn_file_actions_destroy(&actions);
  for (auto& one : settings)
    crypto::wipe(one.data(), one.size());
  CUSTOS_CHECK(ended);
  program_output printed{*ended};
  CUSTOS_TRY(printed.out, printed_into(out, bytes_max));
  CUSTOS_TRY(printed.err, printed_into(err, bytes_max));
  return printed;
}

} // namespace custos::runtime
