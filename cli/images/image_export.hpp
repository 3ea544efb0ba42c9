#pragma once
// What `custos image export` and `custos image predict` have in common: options for an image, the
// image of what golden hosts booted, and its file.

#include "cli/images/golden_hosts.hpp"
#include "cli/session.hpp"

#include <string>
#include <vector>

namespace custos::cli {

struct image_options {
  std::string bank = "sha256";
  std::string pcrs; ///< If this is empty, the default applies.
  std::string exact;
  std::string as_set;
  std::string ignored;
  std::string varying = "set";
  std::string secure_boot = "none";
  bool authorities = false;
  bool strict = false;
  std::vector<std::string> ima_logs;
  std::vector<std::string> ima_signers;
  std::vector<std::string> ima_ignored;
  std::string ima_violations = "refused";
  bool allow_sha1 = false;
  bool audit_only = false;
  bool updates = false;
  bool no_rule = false;
  std::string name;
  std::string version = "1";
  std::string out;
  std::string sign_key;
};

/// All but the name, and what only boots of several hosts or other banks need.
void add_image_options(CLI::App* c, image_options& a);

/// Says on standard error what varies among the hosts.
result<base_image> make_image(session& s, const image_options& a,
                              const std::vector<golden_host>& hosts);

/// As the cluster will read it: what it would refuse is refused here.
result<void> write_image(session& s, const image_options& a, const base_image& image);

} // namespace custos::cli
