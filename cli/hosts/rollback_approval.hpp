#pragma once
// The part of `custos host approve` for virtual machines that have returned to a snapshot.

#include "cli/hosts/approval_plan.hpp"

namespace custos::cli {

/// Returns whether the host's newest refusal is for an older state of its TPM. If the verdict
/// cannot be read, it returns `none`, and the next call reports that failure.
rollback_kind rollback_of(session& s, const std::string& host);

/// Returns what a person must know before the step's rollback is approved, in whole sentences.
std::string describe_rollback(const approval_step& step);

/// Approves the step's rollback, and returns a protocol::approval.
result<boost::json::object> approve_rollback(session& s, const approval_step& step);

} // namespace custos::cli
