#include "runtime/program/demo_machine.hpp"

#include <cstdlib>

namespace custos::runtime {

namespace {

std::string demo_variable(const char* name) {
  const char* const value = ::secure_getenv(name);
  return value == nullptr ? "" : value;
}

demo_machine read_demo_machine() {
  const auto first = std::strtoul(demo_variable("CUSTOS_DEMO_PORT").c_str(), nullptr, 10);
  const auto port = [first](unsigned offset) { return static_cast<std::uint16_t>(first + offset); };
  const auto address = demo_variable("CUSTOS_DEMO_ADDRESS");
  return {.folder = demo_variable("CUSTOS_DEMO_MACHINE"),
          .address = address,
          .node_port = port(0),
          .link_port = port(1),
          .coordinator_port = port(2),
          .tcti = "swtpm:host=" + address + ",port=" + std::to_string(port(3))};
}

} // namespace

const demo_machine* this_demo_machine() {
  static const auto machine = read_demo_machine();
  return machine.folder.empty() ? nullptr : &machine;
}

std::string machine_path(std::string_view absolute) {
  const auto* const demo = this_demo_machine();
  return (demo == nullptr ? "" : demo->folder) + std::string(absolute);
}

} // namespace custos::runtime
