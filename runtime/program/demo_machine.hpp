#pragma once
// `custos demo` runs several machines as one ordinary user. Each is a folder with an address on
// loopback, which demo/folder_machine.py passes in CUSTOS_DEMO_MACHINE, _ADDRESS and _PORT.

#include <cstdint>
#include <string>
#include <string_view>

namespace custos::runtime {

struct demo_machine {
  std::string folder; ///< The replacement for the root directory, named like the machine.
  std::string address;
  std::uint16_t node_port = 0;
  std::uint16_t link_port = 0;
  std::uint16_t coordinator_port = 0;
  std::string tcti; ///< The machine's software TPM.
};

/// Returns the demo's machine on which this program runs, or nullptr outside the demo.
const demo_machine* this_demo_machine();

/// Returns where this machine has a file such as /etc/custos/ca.crt. Outside the demo, that is the
/// path itself.
std::string machine_path(std::string_view absolute);

} // namespace custos::runtime
