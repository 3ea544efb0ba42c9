// What `custos vcenter import` writes.

#include "adapters/text/printable.hpp"
#include "adapters/yaml/yaml.hpp"
#include "cli/vcenter/conversion.hpp"

namespace custos::vcenter {

namespace {

void add_comment(std::string& to, std::string_view title, const std::vector<std::string>& lines) {
  if (lines.empty())
    return;
  to.append("#\n# ").append(title).append(":\n");
  for (const auto& line : lines)
    to.append("#   ").append(text::printable(line)).append("\n");
}

} // namespace

std::string write_file_text(const conversion& what, const std::string& origin) {
  std::string out = "# Written by `custos vcenter import` from " + text::printable(origin) +
                    ".\n# Read it, then let `custos apply` make a coordinator have it. See "
                    "docs/start/from-vsphere.md.\n";
  add_comment(out, "Other than at vCenter", what.changed);
  add_comment(out, "Left out", what.left_out);
  std::vector<std::string> steps;
  for (const auto& [command, why] : what.next) {
    steps.push_back(command);
    steps.push_back("    " + why);
  }
  add_comment(out, "Left to do after `custos apply`, in this order", steps);
  return out + "\n" + yaml::write(what.file);
}

} // namespace custos::vcenter
