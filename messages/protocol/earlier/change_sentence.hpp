#pragma once
// The only reader of the words that describe a changed boot. Pure.
//
// Nodes, coordinators and host records of earlier releases have only the sentence. So do approved
// and announced boots in the configuration, because earlier nodes refuse unknown members there.
// Never remove a phrase here. If a node gets a new one, add it; the tests of boot_change compare.

#include "messages/boot_change.hpp"

#include <boost/json/fwd.hpp>
#include <string_view>

namespace custos::protocol {

/// Derives the facts from a sentence, with or without its digest. A name or argument that imitates
/// an unusual phrase makes the change unusual.
boot_change read_change_sentence(std::string_view sentence);

/// Adds `change_facts` to the verdict of a host_entry that has only the sentence.
void add_missing_change_facts(boost::json::object& entry);

} // namespace custos::protocol
