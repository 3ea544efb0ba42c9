#include "actors/disks/root/check/boot_findings.hpp"

#include "adapters/process/exit_codes.hpp"
#include "adapters/text/printable.hpp"

#include <algorithm>
#include <array>
#include <boost/json.hpp>
#include <functional>

namespace custos::root {

namespace bj = boost::json;

namespace {

/// It leaves room for the count of further problems in what the agent accepts.
constexpr std::size_t summary_text_bytes_max = 900;

struct result_words {
  const char* name;
  const char* comes_back;
  const char* answer;
};

const result_words& words_for(check_result result) {
  static constexpr std::array<result_words, 5> all{
      {{"ok", "yes", "Yes: this machine will come back by itself."},
       {"warning", "yes", "Yes: this machine will come back by itself."},
       {"unsafe", "yes",
        "Yes: this machine will come back by itself, but a volume has no tested recovery key."},
       {"unknown", "unknown", "Unknown: this machine may not come back by itself."},
       {"failed", "no", "No: this machine will not come back by itself."}}};
  return all.at(static_cast<std::size_t>(result));
}

check_result worst_result(const boot_findings& findings) {
  return findings.empty() ? check_result::unknown
                          : std::ranges::max(findings, {}, &boot_finding::result).result;
}

bj::object answer_members(const boot_findings& findings) {
  return {{"comes_back", words_for(worst_result(findings)).comes_back},
          {"stale_initramfs", std::ranges::any_of(findings, &boot_finding::stale_initramfs)}};
}

std::string with_advice(const boot_finding& finding) {
  return finding.advice.empty() ? finding.text : finding.text + ". " + finding.advice;
}

} // namespace

int exit_code_for(const boot_findings& findings) {
  const auto worst = worst_result(findings);
  if (worst == check_result::failed)
    return runtime::exit_failure;
  return worst <= check_result::warning ? runtime::exit_ok : runtime::exit_not_yet;
}

std::vector<std::string> lines_for(boot_findings findings, check_result least) {
  constexpr std::size_t result_columns = 9;
  std::ranges::stable_sort(findings, std::greater{}, &boot_finding::result);
  std::vector<std::string> out{words_for(worst_result(findings)).answer};
  for (const auto& finding : findings) {
    if (finding.result < least)
      break;
    std::string result = words_for(finding.result).name;
    result.resize(result_columns, ' ');
    out.push_back(result + text::printable(finding.text));
    if (!finding.advice.empty())
      out.push_back(std::string(result_columns, ' ') + text::printable(finding.advice));
  }
  return out;
}

bj::object document_for(const boot_findings& findings) {
  auto out = answer_members(findings);
  auto& checks = out["checks"].emplace_array();
  for (const auto& finding : findings)
    checks.emplace_back(bj::object{{"check", finding.check},
                                   {"result", words_for(finding.result).name},
                                   {"text", text::printable(finding.text)},
                                   {"advice", text::printable(finding.advice)}});
  return out;
}

bj::object summary_for(const boot_findings& findings) {
  auto out = answer_members(findings);
  const auto problems = std::ranges::count_if(
      findings, [](const boot_finding& f) { return f.result > check_result::warning; });
  std::string problem;
  if (problems > 0)
    problem = text::printable(with_advice(std::ranges::max(findings, {}, &boot_finding::result)),
                              summary_text_bytes_max);
  if (problems > 1)
    problem += " (`custos-host check-boot` shows " + std::to_string(problems - 1) + " more)";
  out["problem"] = problem;
  if (problems == 1 && std::ranges::any_of(findings, &boot_finding::awaits_approval))
    out["awaits_approval"] = true;
  else if (std::ranges::any_of(findings, &boot_finding::is_accepted))
    out["awaits_approval"] = false;
  for (const auto& finding : findings)
    if (!finding.accepted_boot.empty())
      out["accepted_boot"] = finding.accepted_boot;
  return out;
}

} // namespace custos::root
