#include "adapters/net/name_servers.hpp"

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <resolv.h>

namespace custos::net {

addresses ask_name_servers(const std::string& host, error_code& failed) {
  // By default, the resolver waits for a silent name server longer than a connection may take.
  // These settings belong to this thread.
  // They must be cleared first. Otherwise glibc takes those of the last look-up for the contents of
  // resolv.conf, finds them unchanged, and reloads the file over them.
  _res.retrans = 0;
  _res.retry = 0;
  if (res_init() == 0) {
    _res.retrans = 1;
    _res.retry = RES_MAXRETRY;
  }
  asio::io_context unused; // blocks in this thread and starts none
  const auto found = asio::ip::tcp::resolver(unused).resolve(host, "", failed);
  addresses out;
  for (const auto& one : found)
    out.push_back(one.endpoint().address());
  return out;
}

} // namespace custos::net
