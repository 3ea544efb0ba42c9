#include "messages/protocol/software/documents.hpp"

#include <algorithm>
#include <array>

namespace custos::protocol {

namespace {

constexpr std::size_t files_in_sentence_max = 8;

std::string foreign_files_in_words(const software_standing& standing) {
  std::string out = "has loaded foreign files: ";
  std::size_t shown = 0;
  for (const auto& file : standing.files) {
    if (shown == files_in_sentence_max)
      break;
    out.append(shown++ == 0 ? "" : ", ").append(file.path.empty() ? "a file" : file.path);
    out.append(" (").append(why_foreign(file)).append(")");
  }
  if (const auto more = standing.files.size() - shown + standing.more_files; more != 0)
    out.append(shown == 0 ? "" : " and ").append(std::to_string(more)).append(" more");
  return out;
}

} // namespace

void add_use(package_use use, std::vector<package_use>& to) {
  const auto key_of = [](const package_use& one) { return std::tie(one.package, one.version); };
  const auto at = std::ranges::lower_bound(to, key_of(use), {}, key_of);
  if (at == to.end() || key_of(*at) != key_of(use))
    to.insert(at, std::move(use));
  else if (at->when == "possibly" || use.when == "this-boot")
    at->when = use.when;
}

void keep_first_files(software_standing& standing, std::size_t files_max) {
  if (standing.files.size() <= files_max)
    return;
  standing.more_files += standing.files.size() - files_max;
  standing.files.resize(files_max);
}

std::string why_foreign(const foreign_file& file) {
  const auto package = file.package + " " + file.version;
  if (file.why == "differs")
    return "differs from " + package;
  if (file.why == "banned")
    return "from " + package + ", which is banned";
  if (file.why == "untrusted")
    return "from " + package + ", whose source is not trusted";
  if (file.why == "violation")
    return "was open for writing while in use; only a reboot clears this";
  return "in no known package";
}

std::string software_in_words(const software_standing& standing) {
  constexpr auto reasons = std::to_array<std::pair<std::string_view, std::string_view>>(
      {{"no-policy", "did not begin to measure before its first program ran"},
       {"wrong-log", "has sent a log that its TPM does not confirm with SHA-256"},
       {"unchecked-boot", "has an image that does not check the kernel, its arguments or the "
                          "initrd, so its log proves nothing"},
       {"rules-changed", "has not attested since the trusted software changed"},
       {"no-log", "has attested without its log"},
       {"not-attested", "is not attested"},
       {"booting", "is still in its initramfs"}});
  if (standing.state == software_states::packaged)
    return "has loaded only trusted software";
  if (standing.state == software_states::foreign)
    return foreign_files_in_words(standing);
  if (standing.state == software_states::off)
    return "does not measure its software";
  for (const auto& [reason, words] : reasons)
    if (reason == standing.reason)
      return std::string(words);
  return "has software of unknown standing";
}

} // namespace custos::protocol
