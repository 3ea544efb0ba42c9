// The check of check-boot on the network configuration of the initramfs.

#include "actors/disks/root/check/boot_checks.hpp"
#include "actors/disks/root/check/used_network.hpp"
#include "actors/disks/root/earlier/unrecorded_opening.hpp"
#include "adapters/files/descriptor.hpp"

#include <algorithm>
#include <array>
#include <cstring>
#include <fstream>
#include <iterator>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <optional>
#include <set>
#include <sys/socket.h>

namespace custos::root {

namespace {

constexpr std::size_t netlink_reply_bytes_max = 32U << 10U;

/// Returns true if the interface exists, and is not a VLAN, bond, bridge or another kind that needs
/// a setup.
bool is_plain_card(const std::string& name) {
  std::ifstream facts("/sys/class/net/" + name + "/uevent");
  for (std::string line; std::getline(facts, line);)
    if (line.starts_with("DEVTYPE="))
      return false;
  return ::if_nametoindex(name.c_str()) != 0;
}

bool is_plain_interface(unsigned index) {
  std::array<char, IF_NAMESIZE> name{};
  return ::if_indextoname(index, name.data()) != nullptr && is_plain_card(name.data());
}

/// Reads the reply to RTM_GETADDR (rtnetlink(7)) up to the first address with a limited lifetime.
bool reply_has_lease(int socket) {
  std::vector<char> buffer(netlink_reply_bytes_max);
  for (;;) {
    const auto received = ::recv(socket, buffer.data(), buffer.size(), 0);
    if (received <= 0)
      return false;
    nlmsghdr header{};
    ifaddrmsg address{};
    for (std::size_t at = 0; at < static_cast<std::size_t>(received);
         at += NLMSG_ALIGN(header.nlmsg_len)) {
      if (at + sizeof header + sizeof address > static_cast<std::size_t>(received))
        return false;
      std::memcpy(&header, &buffer[at], sizeof header);
      if (header.nlmsg_type != RTM_NEWADDR || header.nlmsg_len < sizeof header)
        return false;
      std::memcpy(&address, &buffer[at + sizeof header], sizeof address);
      if (address.ifa_scope == RT_SCOPE_UNIVERSE && (address.ifa_flags & IFA_F_PERMANENT) == 0 &&
          is_plain_interface(address.ifa_index))
        return true;
    }
  }
}

/// Returns whether a plain network card has an IPv4 address that expires, as one from DHCP does.
bool has_dhcp_lease() {
  const files::descriptor socket(::socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_ROUTE));
  if (!socket)
    return false;
  struct {
    nlmsghdr header;
    ifaddrmsg address;
  } request{};
  request.header.nlmsg_len = sizeof request;
  request.header.nlmsg_type = RTM_GETADDR;
  request.header.nlmsg_flags = NLM_F_REQUEST | NLM_F_DUMP;
  request.address.ifa_family = AF_INET;
  return ::send(socket.get(), &request, sizeof request, 0) > 0 && reply_has_lease(socket.get());
}

bool runs_with_plain_dhcp() {
  std::ifstream arguments("/proc/cmdline");
  for (std::string word; arguments >> word;)
    if (word.starts_with("ip=") && word.find(':') != std::string::npos)
      return false;
  return true;
}

bool is_default_dhcp(const std::string& ip) {
  return ip.ends_with("dhcp") || ip == "on" || ip == "any";
}

/// Splits a setting at each `separator` that is not inside the brackets of an IPv6 address.
std::vector<std::string> fields_of_setting(const std::string& value, char separator) {
  std::vector<std::string> out(1);
  bool in_brackets = false;
  for (const char c : value) {
    in_brackets = c == '[' || (in_brackets && c != ']');
    if (c == separator && !in_brackets)
      out.emplace_back();
    else
      out.back().push_back(c);
  }
  return out;
}

/// Returns an interface that the settings use but do not create, and that is not a plain card of
/// this system.
std::optional<std::string> unknown_interface(const next_initramfs& image,
                                             const std::vector<std::string>& ip) {
  constexpr std::size_t interface_field = 5;
  std::set<std::string> made{""};
  std::vector<std::string> used;
  for (const char* const kind : {"vlan", "bond", "bridge", "ifname"})
    for (const auto& value : image.values_of(kind)) {
      const auto fields = fields_of_setting(value, ':');
      made.insert(fields.front());
      if (fields.size() > 1 && std::string_view(kind) != "ifname")
        std::ranges::copy(fields_of_setting(fields[1], ','), std::back_inserter(used));
    }
  for (const auto& value : ip) {
    const auto fields = fields_of_setting(value, ':');
    if (fields.size() == 2)
      used.push_back(fields.front());
    else if (fields.size() > interface_field && !fields[1].starts_with("dhcp") &&
             fields[1] != "auto6")
      used.push_back(fields[interface_field]);
  }
  for (const auto& name : used)
    if (!made.contains(name) && !is_plain_card(name))
      return name;
  return std::nullopt;
}

/// Returns whether dracut's image has a program that sets a network up.
bool has_network_module(const next_initramfs& image) {
  return std::ranges::any_of(
      std::array{"*/systemd-networkd", "*/NetworkManager", "*/dhclient-script", "*/connmand"},
      [&image](const char* program) { return !image.content(program).empty(); });
}

/// Returns false for dracut with systemd-networkd, unless it has the network setup of Custos.
bool has_default_dhcp(const next_initramfs& image) {
  if (!image.is_dracut() || image.content("*/systemd-networkd").empty())
    return true;
  return !image.is_from_earlier_release();
}

} // namespace

boot_finding check_boot_network(const next_initramfs& image, const folders& in,
                                bool is_running_boot) {
  const auto advice =
      "Write the network of the initramfs into /etc/custos/initramfs-network, such as "
      "ip=ADDRESS::GATEWAY:NETMASK::CARD:none. " +
      image.rebuild_advice();
  const auto ip = ip_settings(image);
  const auto is_off = [](const std::string& value) { return value == "off" || value == "none"; };
  if (!ip.empty() && std::ranges::all_of(ip, is_off))
    return {"network", check_result::failed,
            "ip=" + ip.back() + " turns the network of the initramfs off",
            "Remove that setting. " + image.rebuild_advice()};
  if (image.is_dracut() && !has_network_module(image))
    return {"network", check_result::failed, image.name + " has no network module",
            "Install dracut-network. " + image.rebuild_advice()};
  if (!image.is_dracut() &&
      std::ranges::any_of(ip, [](const auto& one) { return one.ends_with("dhcp6"); }))
    return {"network", check_result::failed, "initramfs-tools has no DHCPv6",
            "Use auto6 or a static address. " + image.rebuild_advice()};
  if (!image.is_dracut() && !image.values_of("bridge").empty())
    return {"network", check_result::failed, "initramfs-tools cannot create a bridge",
            "Put the address on the bridge's card instead. " + image.rebuild_advice()};
  if (const auto name = unknown_interface(image, ip))
    return {"network", check_result::unknown,
            "the initramfs uses the interface " + *name +
                ", which is not a card of this system and is not created by its settings",
            "Compare the name with `ip link`. " + image.rebuild_advice()};
  const auto configured = [](const std::string& by) {
    return boot_finding{"network", check_result::ok,
                        "the network of the initramfs is configured by " + by};
  };
  const bool is_proven =
      has_used_network_of(image, in) || (is_running_boot && was_opened_without_record(in));
  const auto if_proven = [&](const std::string& by) {
    return is_proven ? configured(by + ", as in the running boot")
                     : boot_finding{"network", check_result::unknown,
                                    "the running boot has not reached a node with " + by +
                                        ", and only a boot can try that",
                                    "Have the recovery key ready at the next boot"};
  };
  for (const auto& value : ip)
    if (!is_off(value) && !is_default_dhcp(value))
      return if_proven("ip=" + value);
  for (const char* const name : {"vlan", "bond", "bridge"})
    if (const auto values = image.values_of(name); !values.empty())
      return if_proven(std::string(name) + "=" + values.front());
  for (const auto& [path, content] : image.files)
    if (is_own_network_file(path))
      return if_proven("/" + path);
  if (ip.empty() && !has_default_dhcp(image))
    return {"network", check_result::failed, image.name + " has no network configuration", advice};
  if (has_dhcp_lease())
    return configured("DHCP, which this system uses too");
  if (is_proven || (runs_with_plain_dhcp() && was_opened_without_record(in)))
    return configured("DHCP, as in the running boot");
  return {
      "network", check_result::unknown,
      "the initramfs uses DHCP, but no plain network card of this system has an address from DHCP",
      advice};
}

} // namespace custos::root
