#include "messages/protocol/attestation/unusual_boot.hpp"

#include "messages/protocol/attestation/change_facts.hpp"

namespace custos::attestation {

std::string why_unusual_apart_from_move(const protocol::approval_question& question,
                                        const boot_change& facts) {
  if (question.rejected)
    return "this boot was rejected";
  // A move takes the place of every other reason in the facts.
  auto out = facts.to_image.empty() ? facts.unusual : facts_of_parts(facts.parts).unusual;
  if (out.empty() && question.other_rejected)
    return "another boot of this host was rejected";
  return out;
}

std::string why_unusual(const protocol::approval_question& question, const boot_change& facts) {
  if (question.moves_host())
    return "it moves from the image " + question.last_image + " to " + question.image_name;
  if (auto out = why_unusual_apart_from_move(question, facts); !out.empty())
    return out;
  if (!question.later_image.empty() && question.later_image != question.image_name)
    return "it may move from the image " + question.later_image + " to " + question.image_name;
  return facts.unusual;
}

} // namespace custos::attestation
