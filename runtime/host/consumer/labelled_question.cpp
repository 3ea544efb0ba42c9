#include "runtime/host/consumer/labelled_question.hpp"

#include "actors/host/client/key_line.hpp"
#include "adapters/json/member.hpp"
#include "adapters/text/shell_word.hpp"
#include "messages/checks.hpp"
#include "messages/protocol/keyprovider/register/key_label.hpp"

#include <filesystem>

namespace custos::runtime {

result<json::object> ask_with_label(const host::agent_address& agent, boost::json::object question,
                                    const std::string& file, const std::string& disk,
                                    const crypto::secret_bytes* key) {
  const auto ask = [&] {
    return key == nullptr ? host::ask_agent(agent, question)
                          : host::ask_agent(agent, host::key_line(*key, question));
  };
  std::error_code failed;
  const auto path = std::filesystem::absolute(file, failed).lexically_normal();
  question["label"] =
      keyprovider::json_of({disk.empty() ? "" : "disk", disk, failed ? file : path.string()});
  auto answer = ask();
  if (!answer && answer.failure().check == checks::gate_access)
    answer.failure()
        .message.append(". An administrator can find the reason with `custos provider why ")
        .append(text::shell_operand(json::text_of(question, "provider")))
        .append(" HOST`");
  if (answer || answer.failure().field != "/label")
    return answer;
  // An agent of an earlier release is still running.
  question.erase("label");
  return ask();
}

} // namespace custos::runtime
