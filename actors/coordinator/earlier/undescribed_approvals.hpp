#pragma once
// Nodes of earlier releases do not report what an approval would grant.

#include "messages/protocol/approval_question.hpp"

namespace custos::coordinator {

/// Fills in the little that such a node's entry shows of the waiting boot. The gains stay unknown,
/// and so does the image of a refused boot.
inline void describe_from_entry(protocol::approval_question& question,
                                const protocol::host_entry& entry) {
  if (!entry.verdict)
    return;
  question.next_boot = !entry.verdict->next_boot.empty();
  question.change = question.next_boot ? entry.verdict->next_boot : entry.verdict->change;
  if (question.next_boot)
    question.image = entry.verdict->image;
}

} // namespace custos::coordinator
