#include "adapters/bootloader/grub_runner.hpp"

#include <algorithm>
#include <array>

namespace custos::bootloader {

namespace {

/// Terms are joined by "and", unless "-o" stands between them.
class expression {
public:
  void add(bool holds) {
    and_ = and_ && holds != inverted_;
    inverted_ = false;
  }
  void invert() { inverted_ = !inverted_; }
  void begin_alternative() {
    or_ = or_ || and_;
    and_ = true;
  }
  [[nodiscard]] bool holds() const { return or_ || and_; }

private:
  bool and_ = true;
  bool or_ = false;
  bool inverted_ = false;
};

/// Of numbers, of the order of words and of files' ages.
bool is_comparison(std::string_view word) {
  constexpr std::array<std::string_view, 12> others{"<",   "<=",  ">",   ">=",  "-eq",  "-ge",
                                                    "-gt", "-le", "-lt", "-ne", "-pgt", "-plt"};
  return std::ranges::find(others, word) != others.end() || word.starts_with("-nt") ||
         word.starts_with("-ot");
}

} // namespace

/// As GRUB reads it (grub-core/commands/test.c): an operator between two words is looked for
/// first, and all files are looked at, whatever the words before say.
grub_runner::outcome grub_runner::test(arguments args) {
  using kind = grub_files::kind;
  expression out;
  while (!args.empty()) {
    const auto& first = args[0];
    std::size_t used = 1;
    if (args.size() > 2 && (args[1] == "=" || args[1] == "==" || args[1] == "!=")) {
      out.add((first == args[2]) == (args[1] != "!="));
      used = 3;
    } else if (args.size() > 2 && is_comparison(args[1])) {
      return unknown("the test " + args[1]);
    } else if (args.size() > 1 && (first == "-n" || first == "-z")) {
      out.add(args[1].empty() == (first == "-z"));
      used = 2;
    } else if (args.size() > 1 &&
               (first == "-e" || first == "-f" || first == "-d" || first == "-s")) {
      CUSTOS_TRY(const auto found, look(args[1]));
      if (first == "-s" && (found == kind::file || found == kind::empty))
        CUSTOS_CHECK(measure_file(args[1])); // GRUB opens it, which measures it
      out.add(first == "-e"   ? found != kind::none
              : first == "-d" ? found == kind::folder
              : first == "-s" ? found == kind::file
                              : found == kind::file || found == kind::empty);
      used = 2;
    } else if (first == "!") {
      out.invert();
    } else if (first == "-o") {
      out.begin_alternative();
    } else if (first == "(" || first == ")") {
      return unknown("a test with " + first);
    } else if (first != "-a") {
      out.add(!first.empty());
    }
    args = args.subspan(used);
  }
  return out.holds();
}

} // namespace custos::bootloader
