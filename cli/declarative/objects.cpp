#include "cli/declarative/objects.hpp"

namespace custos::declarative {

std::string_view to_string(part p) {
  // In the order of the enumeration.
  constexpr std::array<std::string_view, 13> names{
      "cluster",     "node",         "denial",     "TPM CA",       "endorsement key",
      "attestation", "base image",   "host group", "key provider", "consumer principal",
      "service",     "used service", "host"};
  return names.at(static_cast<std::size_t>(p));
}

std::string to_string(const object_key& key) {
  std::string out(to_string(key.kind));
  out.append(" ").append(key.name);
  return key.cluster.empty() ? out : out + " of " + key.cluster;
}

} // namespace custos::declarative
