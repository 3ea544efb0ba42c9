#include "adapters/http/body_budget.hpp"

#include <utility>

namespace custos::http {

bool body_budget::share::grow(const std::string& remote, std::size_t bytes) {
  read_ += bytes;
  if (read_ <= uncounted_request_bytes)
    return true;
  if (counted_ == 0)
    address_ = remote.substr(0, remote.rfind(':'));
  counted_ += bytes;
  const std::lock_guard guard(budget_.mutex_);
  budget_.total_ += bytes;
  auto& of_address = budget_.by_address_[address_];
  of_address += bytes;
  return of_address <= reading_bytes_per_address_max && budget_.total_ <= reading_bytes_max;
}

void body_budget::share::release() {
  read_ = 0;
  if (counted_ == 0)
    return;
  const std::lock_guard guard(budget_.mutex_);
  budget_.total_ -= counted_;
  auto& of_address = budget_.by_address_[address_];
  of_address -= std::exchange(counted_, 0);
  if (of_address == 0)
    budget_.by_address_.erase(address_);
}

} // namespace custos::http
