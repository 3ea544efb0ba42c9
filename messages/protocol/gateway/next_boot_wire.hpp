#pragma once
// The JSON of announced boots: from `custos-host announce` to its agent, and on to a node. Pure.

#include "adapters/json/json.hpp"
#include "adapters/json/writer.hpp"
#include "messages/boot_rule.hpp"
#include "messages/next_boot.hpp"

#include <boost/json/fwd.hpp>

namespace custos::gateway {

/// Events, and signatures, of one announcement.
inline constexpr std::size_t predicted_events_max = 4096;
inline constexpr std::size_t boot_signatures_max = 16;

/// Texts that are no UTF-8 are left out: only those that are judged have to be told.
boost::json::object json_of(const predicted_boot& boot);
result<predicted_boot> read_predicted_boot(json::object o);

/// Returns the part of an announcement that a node without boot rules can read. The signatures of
/// the default entry come first, so they are kept.
predicted_boot without_menu(predicted_boot boot);

void write(json::writer& w, const next_boot_answer& answer);
result<next_boot_answer> read_next_boot_answer(json::object o);

} // namespace custos::gateway
