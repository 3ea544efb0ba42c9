#pragma once
// Passes TCP connections on to the active coordinator. TLS stays between the caller and that one.

#include "adapters/http/trusted_proxies.hpp"
#include "runtime/program/program.hpp"

namespace custos::runtime {

class forwarder {
public:
  /// The pool must have one thread, and must be stopped before the forwarder is destroyed. If this
  /// machine is one of the `proxies`, the active coordinator gets each caller's address in a PROXY
  /// protocol header.
  static result<std::unique_ptr<forwarder>> listen(http::io_pool& pool, const host_port& where,
                                                   http::trusted_proxies proxies);
  virtual ~forwarder() = default;
  /// Closes all connections, and passes new ones on to this URL. While it is empty, they are closed
  /// at once. Any thread may call this.
  virtual void forward_to(std::string url) = 0;
  /// Names each caller in a note under this key from now on, unless the key is null.
  virtual void use_notes(crypto::secret_ptr key) = 0;
};

} // namespace custos::runtime
