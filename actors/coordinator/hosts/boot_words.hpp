#pragma once
// The words with which lists and reports show what a host runs. Pure.

#include "messages/protocol/host_documents.hpp"

#include <string>
#include <string_view>

namespace custos::coordinator {

/// Returns null if the summary is null or has no such fact.
const boot_fact* summary_fact(const protocol::summary_ptr& running, std::string_view kind);

/// Returns the beginning of the digest, which is enough for a filter.
std::string short_digest_of(const boot_fact& fact);

/// Returns the label, or the short digest if the fact has no label.
std::string name_of_fact(const boot_fact& fact);

/// Returns whether name_of_fact() is a label that the TPM does not prove.
bool is_claimed(const boot_fact& fact);

/// Returns the name for people of a kind of fact, or the kind itself if this release lacks it.
std::string_view title_of_fact(std::string_view kind);

/// Returns a text such as "stolen (ann, 3 Jan 12:54 UTC)".
std::string decision_in_words(const protocol::host_decision& decision);

} // namespace custos::coordinator
