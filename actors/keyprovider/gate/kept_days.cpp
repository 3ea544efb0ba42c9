#include "actors/keyprovider/gate/kept_days.hpp"

#include "actors/keyprovider/gate/access.hpp"
#include "messages/checks.hpp"

#include <algorithm>
#include <array>
#include <string_view>

namespace custos::keyprovider {

namespace {

/// An outage of the key servers must not end a kept key: that is when the host needs it.
bool failed_for_good(const rewrapped_key& outcome) {
  if (!outcome.failure || outcome.failure->retryable)
    return false;
  const auto code = outcome.failure->code;
  constexpr auto losses = std::to_array<std::string_view>(
      {"kmip-item-not-found", "kmip-object-not-found", "kmip-object-destroyed"});
  if (const auto& check = outcome.failure->check;
      about_check(check).concerns == concern::key_server)
    return std::ranges::count(losses, check) != 0;
  return code != errc::kmip_failure && code != errc::unavailable && code != errc::timeout &&
         code != errc::overloaded && code != errc::io_failure;
}

} // namespace

bool is_root_volume(byte_view context) {
  constexpr std::string_view prefix = "root:";
  constexpr std::size_t uuid_chars = 36;
  const auto text = as_text(context);
  return text.starts_with(prefix) && text.size() == prefix.size() + uuid_chars &&
         text.find_first_not_of("0123456789abcdefABCDEF-", prefix.size()) == std::string_view::npos;
}

bool is_volume(byte_view context) {
  return is_root_volume(context) || as_text(context).starts_with("volume:");
}

bool must_open_unchanged(const key_provider& provider, std::span<const rewrap_item> items) {
  return items.size() == 1 &&
         (provider.limits.days_without_node != 0 || is_volume(items.front().context));
}

std::uint32_t days_to_keep(const key_provider& provider, std::span<const rewrap_item> items,
                           std::span<const rewrapped_key> outcomes, bool in_initramfs) {
  const bool in_phase = std::ranges::all_of(items, [&](const rewrap_item& item) {
    return opens_in_phase(provider.access, in_initramfs || is_root_volume(item.context));
  });
  return in_phase && std::ranges::none_of(outcomes, failed_for_good)
             ? provider.limits.days_without_node
             : 0;
}

} // namespace custos::keyprovider
