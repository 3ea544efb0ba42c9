#pragma once
// The facts of a changed boot. They travel beside the sentence that describes the change to people,
// so that no program has to search that sentence.

#include <compare>
#include <string>
#include <vector>

namespace custos {

struct changed_part {
  std::string part; ///< Such as "kernel". Other releases may use names that this one does not know.
  /// The former version, or the removed arguments of a command line. It is empty if unknown.
  std::string before = {};
  std::string after = {}; ///< The new version, or the added arguments. It is empty if unknown.
  bool unusual = false;   ///< An update of packages or firmware would not explain the change.
  friend auto operator<=>(const changed_part&, const changed_part&) = default;
};

struct boot_change {
  std::vector<changed_part> parts = {}; ///< In the order of the sentence.
  std::string unusual = {}; ///< The most serious reason why the change stands out, if it does.
  friend auto operator<=>(const boot_change&, const boot_change&) = default;
};

} // namespace custos
