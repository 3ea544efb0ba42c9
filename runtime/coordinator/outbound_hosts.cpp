#include "runtime/coordinator/outbound_hosts.hpp"

#include "actors/protocol/host_join.hpp"
#include "adapters/http/reversed.hpp"

#include <algorithm>

namespace custos::runtime {

std::shared_ptr<http::client> outbound_hosts::find(std::string_view certificate) {
  if (!known_->has_outbound_host(certificate))
    return nullptr;
  const std::lock_guard guard(mutex_);
  if (const auto found = clients_.find(certificate); found != clients_.end())
    return found->second;
  return clients_[std::string(certificate)] = http::create_reversed_client(pool_, "the host");
}

void outbound_hosts::forget_removed() {
  const std::lock_guard guard(mutex_);
  std::erase_if(clients_,
                [this](const auto& one) { return !known_->has_outbound_host(one.first); });
}

std::chrono::milliseconds
outbound_hosts::reconnection_time(const std::vector<coordinator::member>& members) const {
  // A handshake takes about half of this on a slow processor.
  constexpr std::chrono::milliseconds per_host{10};
  if (std::ranges::find(members, protocol::outbound_url, &coordinator::member::url) ==
      members.end())
    return {};
  const auto left = started_ + hosts_at_start_ * per_host - std::chrono::steady_clock::now();
  return std::max(std::chrono::ceil<std::chrono::milliseconds>(left), std::chrono::milliseconds());
}

} // namespace custos::runtime
