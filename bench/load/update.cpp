#include "bench/load/update.hpp"

#include "adapters/eventlog/event_types.hpp"
#include "bench/load/boot_log.hpp"
#include "messages/protocol/attestation/pcrs.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"

#include <array>
#include <boost/json.hpp>

namespace custos::load {

result<update> make_update(std::string_view host, std::uint32_t count) {
  constexpr std::array banks{crypto::hash_alg::sha256, crypto::hash_alg::sha384};
  const auto initrd = std::string(host) + "/" + std::to_string(count);
  CUSTOS_TRY(auto record, boot_record::of(make_boot_log(banks, initrd)));
  const auto next = std::make_shared<const boot_record>(std::move(record));
  CUSTOS_TRY(const auto log, eventlog::parse(next->event_log()));
  predicted_boot announced;
  for (const auto& e : log.events)
    if (eventlog::is_judged(e, attestation::files_pcr))
      announced.events.push_back({e.pcr, e.type, to_bytes(log.digest(e, crypto::hash_alg::sha256)),
                                  eventlog::describe(e)});
  return update{next, boost::json::serialize(gateway::json_of(announced))};
}

} // namespace custos::load
