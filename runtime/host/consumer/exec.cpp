#include "actors/host/client/agent_client.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/text/characters.hpp"
#include "messages/keys.hpp"
#include "runtime/host/consumer/commands.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <iostream>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#ifndef MFD_NOEXEC_SEAL // Linux 6.3
#define MFD_NOEXEC_SEAL 0x0008U
#endif

namespace custos::runtime {

namespace {

constexpr std::size_t names_max = 64;
constexpr std::size_t name_chars_max = 64;
// As a shell says it (POSIX, 2.8.2).
constexpr int exit_not_found = 127;
constexpr int exit_not_executable = 126;

error memory_error(const std::string& doing) {
  return make_error(errc::storage_failure, doing + ": " + files::reason());
}

/// A file in memory that nobody can change any more, open for the program that comes. -1 and errno.
result<int> memory_file(const std::string& name, const crypto::secret_bytes& key) {
  int fd = ::memfd_create(name.c_str(), MFD_ALLOW_SEALING | MFD_NOEXEC_SEAL);
  if (fd < 0 && errno == EINVAL) // an older kernel
    fd = ::memfd_create(name.c_str(), MFD_ALLOW_SEALING);
  if (fd < 0)
    return memory_error("a file in memory cannot be made");
  if (!files::write_all(fd, key.reveal_secret()) || ::lseek(fd, 0, SEEK_SET) != 0 ||
      ::fchmod(fd, 0400) != 0 ||
      ::fcntl(fd, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_WRITE | F_SEAL_SEAL) != 0)
    return memory_error("a file in memory cannot be written");
  return fd;
}

int start(const std::vector<std::string>& command) {
  std::vector<char*> argv;
  argv.reserve(command.size() + 1);
  for (const auto& a : command)
    argv.push_back(const_cast<char*>(a.c_str())); // execvp does not write to them
  argv.push_back(nullptr);
  ::execvp(argv[0], argv.data());
  const int cause = errno;
  std::cerr << "custos-host: " << command.front() << ": " << files::reason(cause) << "\n";
  return cause == ENOENT ? exit_not_found : exit_not_executable;
}

struct named_file {
  std::string name;
  std::string file;
};

/// NAME=FILE; NAME is letters, digits and "_", at most 64.
result<named_file> parse_named_file(const std::string& text) {
  const auto sign = text.find('=');
  const auto name = text.substr(0, sign);
  const bool good = sign != std::string::npos && sign + 1 < text.size() && !name.empty() &&
                    name.size() <= name_chars_max &&
                    std::all_of(name.begin(), name.end(),
                                [](char c) { return text::is_letter_or_digit(c) || c == '_'; });
  if (!good)
    return field_error(errc::invalid_argument, "--key",
                       "expected NAME=FILE, NAME being letters, digits and _");
  return named_file{name, text.substr(sign + 1)};
}

/// `argument` with every "{NAME}" replaced by that name's path; other braces stay.
std::string with_paths(std::string argument, const std::vector<named_file>& paths) {
  std::size_t at = 0;
  while ((at = argument.find('{', at)) != std::string::npos) {
    const auto found = std::find_if(paths.begin(), paths.end(), [&](const named_file& p) {
      return argument.compare(at, p.name.size() + 2, "{" + p.name + "}") == 0;
    });
    if (found == paths.end()) {
      ++at;
      continue;
    }
    argument.replace(at, found->name.size() + 2, found->file);
    at += found->file.size(); // what was put in is not looked at again
  }
  return argument;
}

} // namespace

result<int> exec_with_keys(const host::agent_address& agent, const exec_options& o) {
  if (o.command.empty())
    return field_error(errc::invalid_argument, "PROGRAM", "expected a program to run");
  if (o.keys.size() > names_max)
    return field_error(errc::invalid_argument, "--key", "expected at most 64 keys");
  std::vector<named_file> wanted;
  for (const auto& text : o.keys) {
    CUSTOS_TRY(auto one, parse_named_file(text));
    if (std::any_of(wanted.begin(), wanted.end(),
                    [&one](const named_file& w) { return w.name == one.name; }))
      return field_error(errc::invalid_argument, "--key", "expected each name once");
    wanted.push_back(std::move(one));
  }
  std::vector<named_file> paths;
  for (const auto& w : wanted) {
    CUSTOS_TRY(const auto key, open_key(agent, {{}, w.file, std::nullopt}));
    CUSTOS_TRY(const auto fd, memory_file("custos:" + w.name, key));
    paths.push_back({w.name, "/proc/self/fd/" + std::to_string(fd)});
    if (::setenv(("CUSTOS_KEY_" + w.name).c_str(), paths.back().file.c_str(), 1) != 0)
      return memory_error("the environment cannot be set");
  }
  auto command = o.command;
  for (auto& argument : command)
    argument = with_paths(std::move(argument), paths);
  return start(command);
}

result<int> run_vm_command(const host::agent_address& agent, const std::string& command,
                           const vm_options& o) {
  std::error_code failed;
  const auto self = std::filesystem::read_symlink("/proc/self/exe", failed);
  const auto program = self.parent_path().parent_path() / "libexec/custos-vm/custos-vm";
  if (!std::filesystem::exists(program, failed))
    return make_error(errc::unavailable, "this needs the package custos-host-libvirt");
  std::vector<std::string> words{program, "--custos-host", self, "--socket", agent.socket, command};
  if (!o.name.empty())
    words.insert(words.end(), {"--provider=" + o.provider, "--", o.name});
  return start(words);
}

} // namespace custos::runtime
