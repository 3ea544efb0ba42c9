#include "adapters/process/output.hpp"

#include "adapters/text/printable.hpp"

#include <iostream>
#include <streambuf>
#include <unistd.h>

namespace custos::runtime {

namespace {

/// Filters what a stream writes. It has no buffer, so it is as thread-safe as its target.
class filtering_buffer final : public std::streambuf {
public:
  explicit filtering_buffer(std::ostream& stream) : target_(stream.rdbuf(this)) {}

  /// Writes without the filter and returns false if that fails.
  bool pass(std::string_view text) {
    const auto size = static_cast<std::streamsize>(text.size());
    return target_->sputn(text.data(), size) == size;
  }

private:
  std::streamsize xsputn(const char* data, std::streamsize size) override {
    return pass(text::printable_lines({data, static_cast<std::size_t>(size)})) ? size : 0;
  }
  int_type overflow(int_type c) override {
    if (c == traits_type::eof())
      return traits_type::not_eof(c);
    const auto one = traits_type::to_char_type(c);
    return xsputn(&one, 1) == 1 ? c : traits_type::eof();
  }
  int sync() override { return target_->pubsync(); }

  std::streambuf* target_;
};

} // namespace

void filter_standard_streams() {
  // The buffers are never destroyed, because the streams are flushed after static destructors.
  [[maybe_unused]] static auto* const output = new filtering_buffer(std::cout);
  [[maybe_unused]] static auto* const errors = new filtering_buffer(std::cerr);
}

void print_document(std::string_view document) {
  std::cout << text::printable_document(document);
}

void print_exact_document(std::string_view document) {
  if (::isatty(STDOUT_FILENO) == 1)
    print_document(document);
  else
    print_unfiltered(document);
}

void print_unfiltered(std::string_view text) {
  auto* const filter = dynamic_cast<filtering_buffer*>(std::cout.rdbuf());
  if (filter == nullptr)
    std::cout << text;
  else if (!filter->pass(text))
    std::cout.setstate(std::ios::badbit);
}

} // namespace custos::runtime
