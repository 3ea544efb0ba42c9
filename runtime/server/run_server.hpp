#pragma once
// The life of every server of ours, from its start to the exit code.

#include "messages/error.hpp"

#include <functional>
#include <memory>
#include <string>

namespace custos::runtime {

class server_process;
using server_maker = std::function<std::unique_ptr<server_process>()>;

class server_process {
public:
  virtual ~server_process() = default;
  /// Callers are served when this returns. Errors name the option or file.
  virtual result<void> start() = 0;
  /// Graceful: in-flight requests finish, then everything stops, within the drain time. The exit
  /// code.
  virtual int stop() = 0;
  /// A server that calls request_restart() returns the maker of the next one here, after stop().
  [[nodiscard]] virtual server_maker successor() { return nullptr; }
};

/// After start_process(). `name` begins the event of a start that failed.
int run_server(const std::string& name, std::unique_ptr<server_process> server);

} // namespace custos::runtime
