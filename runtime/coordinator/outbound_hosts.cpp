#include "runtime/coordinator/outbound_hosts.hpp"

#include "adapters/http/reversed.hpp"
#include "messages/protocol/client_certificate.hpp"
#include "messages/protocol/host_join.hpp"

#include <algorithm>

namespace custos::runtime {

std::shared_ptr<outbound_hosts::host> outbound_hosts::find_host(std::string_view certificate) {
  if (!known_->has_outbound_host(certificate))
    return nullptr;
  const std::lock_guard guard(mutex_);
  if (const auto found = clients_.find(certificate); found != clients_.end())
    return found->second;
  auto added = std::make_shared<host>();
  added->client = http::create_reversed_client(pool_, "the host");
  return clients_[std::string(certificate)] = std::move(added);
}

std::shared_ptr<http::client> outbound_hosts::find(std::string_view certificate,
                                                   std::string_view remote) {
  const auto found = find_host(certificate);
  if (!found)
    return nullptr;
  const std::lock_guard guard(mutex_);
  found->address = remote.substr(0, remote.rfind(':'));
  return found->client;
}

std::optional<std::string> outbound_hosts::address_of(std::string_view certificate) {
  const std::lock_guard guard(mutex_);
  const auto found = clients_.find(certificate);
  if (found == clients_.end() || found->second->address.empty())
    return std::nullopt;
  return found->second->address;
}

void outbound_hosts::send(std::string_view certificate, http::call call,
                          http::client::callback done) {
  const auto to = find_host(certificate);
  if (!to)
    return done(make_error(errc::not_found, "the host has been removed or has joined again"));
  add_withdrawn_keys(call);
  std::unique_lock held(mutex_);
  if (to->announced.exchange(urls_number_) == urls_number_) {
    held.unlock();
    return to->client->send(std::move(call), std::move(done));
  }
  call.headers.push_back({std::string(protocol::coordinators_header), urls_});
  held.unlock();
  to->client->send(std::move(call), [to, done = std::move(done)](result<http::response> answer) {
    if (!answer)
      to->announced = 0;
    done(std::move(answer));
  });
}

void outbound_hosts::announce(const coordinator::group_status& group, bool has_moved) {
  // A large fleet gets the list over several rounds, so that other calls are not held up.
  constexpr std::size_t calls_per_round_max = 2000;
  std::string urls;
  for (const auto& one : group.coordinators)
    urls += (urls.empty() ? "" : ",") + one.url;
  std::vector<std::string> due;
  {
    const std::lock_guard guard(mutex_);
    if (urls != urls_ && (group.coordinators.size() > 1 || has_moved || urls_number_ != 0)) {
      urls_ = std::move(urls);
      ++urls_number_;
    }
    // Each round continues after the previous one, so that absent hosts cannot use up every round.
    auto at = clients_.upper_bound(last_announced_);
    for (; urls_number_ != 0 && at != clients_.end() && due.size() < calls_per_round_max; ++at)
      if (at->second->announced != urls_number_)
        due.push_back(at->first);
    last_announced_ = due.size() == calls_per_round_max ? due.back() : std::string();
  }
  for (const auto& certificate : due)
    send(certificate, {"GET", "/host/v1/services"}, [](const result<http::response>&) {});
}

void outbound_hosts::set_withdrawn_keys(const std::vector<std::string>& keys) {
  // This keeps the header far below the hosts' limit. They remember the keys that drop out.
  constexpr std::size_t sent_max = 128;
  std::string list;
  for (const auto& key : std::span(keys).last(std::min(keys.size(), sent_max)))
    list += (list.empty() ? "" : ",") + key;
  const std::lock_guard guard(mutex_);
  if (std::exchange(withdrawn_keys_, list) != list)
    ++urls_number_;
}

void outbound_hosts::add_withdrawn_keys(http::call& call) {
  const std::lock_guard guard(mutex_);
  if (!withdrawn_keys_.empty())
    call.headers.push_back({std::string(protocol::withdrawn_keys_header), withdrawn_keys_});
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
