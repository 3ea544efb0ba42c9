#include "runtime/program/machine_name.hpp"

#include "messages/config_commands.hpp"
#include "runtime/program/demo_machine.hpp"

#include <arpa/inet.h>
#include <array>
#include <memory>
#include <netdb.h>
#include <unistd.h>

namespace custos::runtime {

std::string machine_name() {
  if (const auto* const demo = this_demo_machine())
    return demo->folder.substr(demo->folder.rfind('/') + 1);
  std::array<char, 256> text{};
  if (::gethostname(text.data(), text.size() - 1) != 0 || !is_host_name(text.data()))
    return {};
  return text.data();
}

std::string machine_address() {
  if (const auto* const demo = this_demo_machine())
    return demo->address;
  auto name = machine_name();
  addrinfo asked{};
  asked.ai_flags = AI_CANONNAME;
  asked.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (name.empty() || ::getaddrinfo(name.c_str(), nullptr, &asked, &found) != 0)
    return name;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> owned(found, &::freeaddrinfo);
  const bool is_usable = found->ai_canonname != nullptr && is_host_name(found->ai_canonname);
  return is_usable ? found->ai_canonname : name;
}

std::vector<std::string> addresses_or_own(std::vector<std::string> configured) {
  if (!configured.empty())
    return configured;
  const auto own = machine_address();
  if (own.empty() || own == "localhost")
    return {"127.0.0.1"};
  return {own, "127.0.0.1"};
}

void sort_addresses(const std::vector<std::string>& all, std::vector<std::string>& dns_names,
                    std::vector<std::string>& ip_addresses) {
  std::array<unsigned char, sizeof(in6_addr)> unused{};
  for (const auto& one : all) {
    const bool is_ip = ::inet_pton(AF_INET, one.c_str(), unused.data()) == 1 ||
                       ::inet_pton(AF_INET6, one.c_str(), unused.data()) == 1;
    (is_ip ? ip_addresses : dns_names).push_back(one);
  }
}

} // namespace custos::runtime
