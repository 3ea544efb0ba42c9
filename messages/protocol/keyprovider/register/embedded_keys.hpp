#pragma once
// Kubernetes and the clients of the transit API embed ciphertexts in their own data, where Custos
// can neither rewrap nor count them. The context of such a key identifies it.

#include <string_view>

namespace custos::keyprovider {

inline constexpr std::string_view kubernetes_context_prefix = "custos-kubernetes:";
inline constexpr std::string_view transit_context_prefix = "custos-transit:";

/// Returns the key's kind in the register, or an empty text if the key is not embedded.
constexpr std::string_view embedded_kind(std::string_view context) {
  if (context.starts_with(kubernetes_context_prefix))
    return "kubernetes";
  return context.starts_with(transit_context_prefix) ? "transit" : "";
}

} // namespace custos::keyprovider
