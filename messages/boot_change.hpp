#pragma once
// The difference between two boots, as data. protocol/attestation/change_words.hpp makes the
// sentence for people from it.

#include <compare>
#include <cstdint>
#include <string>
#include <vector>

namespace custos {

struct changed_part {
  std::string part; ///< Such as "kernel". Other releases may use names that this one does not know.
  /// The former version, or the removed arguments of a command line. It is empty if unknown.
  std::string before = {};
  std::string after = {}; ///< The new version, or the added arguments. It is empty if unknown.
  bool unusual = false;   ///< An update of packages or firmware would not explain the change.
  std::string how = {};   ///< One of `changed_how`, or empty for the usual way.
  std::string name = {};  ///< The variable, certificate, version or arguments that `how` is about.
  std::vector<std::string> added = {};   ///< New certificates, or changed boot loaders.
  std::vector<std::string> removed = {}; ///< Former certificates.
  /// The certificates that a database has now, or the arguments in which only a UUID has changed.
  std::vector<std::string> kept = {};
  std::uint32_t more = 0; ///< The number of further arguments or certificates, or of command lines.
  std::uint32_t more_removed = 0;
  std::uint32_t added_hashes = 0;
  std::uint32_t removed_hashes = 0;
  std::uint32_t pcrs = 0; ///< The PCRs that differ without an explanation, a bit each.
  friend auto operator<=>(const changed_part&, const changed_part&) = default;
};

struct boot_change {
  std::vector<changed_part> parts = {}; ///< In the order of the sentence.
  std::string unusual = {};  ///< The most serious reason why the change stands out, if it does.
  std::uint32_t omitted = 0; ///< The number of changes that did not fit into `parts`.
  std::vector<std::string> unchanged = {}; ///< The main parts that are known to be equal.
  /// When the boot that this compares with was last accepted, or 0 if it compares with an image.
  std::int64_t compared_with = 0;
  /// The names of both images, if an approval moves the host to another one. Otherwise empty.
  std::string from_image = {}, to_image = {};
  friend auto operator<=>(const boot_change&, const boot_change&) = default;
};

} // namespace custos
