#pragma once
// A host learns of a rekey from the CA of its services. The coordinator sends the new CA only when
// the new primary keys are in use, so any key that the host gets from then on is safe.

#include "messages/host_services.hpp"

namespace custos::protocol {

/// Returns the number of the latest rekey that the CAs of the key services show, or 0 if none does.
std::int64_t rekey_number_of(const host_services& services);

} // namespace custos::protocol
