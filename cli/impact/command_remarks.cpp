#include "cli/impact/command_remarks.hpp"

#include "cli/warn.hpp"

#include <algorithm>

namespace custos::cli {

bool command_remarks::is_new(std::string sentence) {
  constexpr std::string_view modal = ") would ";
  if (const auto at = sentence.find(modal); at != std::string::npos)
    sentence.replace(at, modal.size(), ") will ");
  return read_.insert(std::move(sentence)).second;
}

void command_remarks::warn(const std::string& text) {
  if (!is_new(text))
    return;
  warnings_.push_back(text);
  cli::warn(text);
}

boost::json::value command_remarks::with_warnings(boost::json::value answer) {
  has_answer = true;
  if (warnings_.empty() || change.empty() || !answer.is_object())
    return answer;
  auto* const list =
      answer.get_object().emplace("warnings", boost::json::array()).first->value().if_array();
  for (const auto& one : warnings_)
    if (list != nullptr && std::ranges::count(*list, boost::json::value(one)) == 0)
      list->emplace_back(one);
  return answer;
}

} // namespace custos::cli
