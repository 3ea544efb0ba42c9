#include "adapters/ima/software_policy.hpp"

#include <algorithm>

namespace custos::ima {

bool is_policy_marker(const entry& e) {
  static const auto marker = crypto::from_hex(software_policy_sha256).value();
  return !e.violation && !e.verity && e.pcr == measured_pcr && e.kind != template_kind::ima_buf &&
         e.algorithm == "sha256" && std::ranges::equal(e.digest, marker);
}

bool is_program(const entry& e) {
  const auto name = e.path.substr(e.path.rfind('/') + 1);
  return !e.violation && e.kind != template_kind::ima_buf && !name.ends_with(".ko") &&
         name.find(".ko.") == std::string_view::npos && !name.starts_with("vmlinu");
}

bool has_policy_marker(byte_view beginning) {
  const auto whole = count_entries(beginning);
  const auto log = parse(beginning.first(whole ? whole->octets : 0));
  return log && std::ranges::any_of(log->entries, is_policy_marker);
}

} // namespace custos::ima
