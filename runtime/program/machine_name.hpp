#pragma once
// What this machine calls itself: the defaults of everything that needs a name or an address of it.

#include <string>
#include <vector>

namespace custos::runtime {

/// The host name, as in web-1; empty if it would not do as an id (is_host_name).
std::string machine_name();

/// The full name that the resolver has for it, as in web-1.example.org; the host name if it has
/// none. May wait for DNS.
std::string machine_address();

/// `configured`, or, if there are none, the machine's address and the loopback address.
std::vector<std::string> addresses_or_own(std::vector<std::string> configured);

/// Tells DNS names from IP addresses.
void sort_addresses(const std::vector<std::string>& all, std::vector<std::string>& dns_names,
                    std::vector<std::string>& ip_addresses);

} // namespace custos::runtime
