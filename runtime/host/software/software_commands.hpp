#pragma once
// The commands of `custos-host software`. Each returns its exit code.

#include "actors/host/client/agent_client.hpp"

namespace custos::runtime {

struct software_options {
  bool keeps_initramfs = false;
  bool is_from_apt = false;
  bool only_if_needed = false;
  bool yes = false;
};

result<int> start_measuring(const host::agent_address& agent, const software_options& options);
result<int> stop_measuring(const software_options& options);
result<int> upload_software(const host::agent_address& agent, const software_options& options);

} // namespace custos::runtime
