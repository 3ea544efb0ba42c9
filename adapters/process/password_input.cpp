#include "adapters/process/password_input.hpp"

#include "adapters/crypto/crypto.hpp"
#include "adapters/files/descriptor.hpp"
#include "adapters/text/printable.hpp"
#include "adapters/text/strings.hpp"
#include "adapters/text/text.hpp"

#include <iostream>
#include <string_view>
#include <termios.h>
#include <unistd.h>

namespace custos::runtime {

namespace {

constexpr std::size_t line_bytes_max = 4096;

error wrong(const std::string& message) {
  return field_error(errc::invalid_argument, "--password-file", message);
}

/// Octet by octet: what follows the line is not ours.
result<crypto::secret_bytes> read_line(int fd) {
  crypto::secret_bytes saved(line_bytes_max);
  std::size_t size = 0;
  const auto read = [&] { return as_text(saved.reveal_secret().first(size)); };
  while (!text::ends_line(read())) {
    if (size == line_bytes_max)
      return wrong("expected a line of at most " + std::to_string(line_bytes_max) + " bytes");
    const auto n = files::read_into(fd, saved.writable_secret().subspan(size, 1));
    if (!n)
      return wrong("it cannot be read");
    if (*n == 0)
      break;
    ++size;
  }
  const auto line = text::to_utf8(read());
  if (!line)
    return wrong(line.failure().message);
  std::string_view password = *line;
  for (const char end : {'\n', '\r'})
    if (password.ends_with(end))
      password.remove_suffix(1);
  return crypto::secret_bytes(as_bytes(password));
}

/// The terminal of this process, silent while it lives.
class silent_terminal {
public:
  silent_terminal() : tty_(files::open_file("/dev/tty", O_RDWR | O_NOCTTY)) {
    if (!tty_ || ::tcgetattr(tty_.get(), &before_) != 0)
      return;
    auto silent = before_;
    silent.c_lflag &= ~static_cast<tcflag_t>(ECHO);
    silent_ = ::tcsetattr(tty_.get(), TCSAFLUSH, &silent) == 0;
  }
  silent_terminal(const silent_terminal&) = delete;
  silent_terminal& operator=(const silent_terminal&) = delete;
  ~silent_terminal() {
    if (silent_)
      ::tcsetattr(tty_.get(), TCSAFLUSH, &before_);
  }
  [[nodiscard]] bool ready() const { return silent_; }
  result<crypto::secret_bytes> ask(const std::string& question) const {
    if (!write(text::printable(question)))
      return wrong("the terminal does not take a question");
    auto out = read_line(tty_.get());
    write("\n");
    return out;
  }

private:
  bool write(std::string_view text) const { // NOLINT(modernize-use-nodiscard)
    return ::write(tty_.get(), text.data(), text.size()) == static_cast<ssize_t>(text.size());
  }

  files::descriptor tty_;
  termios before_{};
  bool silent_ = false;
};

result<crypto::secret_bytes> read_or_ask(const std::string& file, const std::string& whose,
                                         bool is_new) {
  if (file == "-")
    return read_line(STDIN_FILENO);
  if (!file.empty()) {
    const auto in = files::open_file(file);
    if (!in)
      return field_error(errc::not_found, file, "the file cannot be read: " + files::reason());
    return read_line(in.get());
  }
  const silent_terminal terminal;
  if (!terminal.ready())
    return wrong("expected a file, or - for standard input: there is no terminal to ask at");
  CUSTOS_TRY(auto first,
             terminal.ask((is_new ? "New password of " : "Password of ") + whose + ": "));
  if (!is_new)
    return first;
  CUSTOS_TRY(const auto second, terminal.ask("Once more: "));
  if (!crypto::equal(first.reveal_secret(), second.reveal_secret()))
    return wrong("expected the same password twice");
  return first;
}

} // namespace

result<crypto::secret_bytes> read_password(const std::string& file, const std::string& whose,
                                           bool is_new) {
  CUSTOS_TRY(auto password, read_or_ask(file, whose, is_new));
  if (const auto typed = as_text(password.reveal_secret());
      is_new && text::trimmed(typed, " \t") != typed)
    std::cerr << "warning: the new password begins or ends with a space, which is a part of it\n";
  return password;
}

} // namespace custos::runtime
