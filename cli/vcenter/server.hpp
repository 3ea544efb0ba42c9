#pragma once
// A vCenter from which is only read, over the contract vcenter/trusted-infrastructure. Errors name
// the option that they are about, and say what to do. One thread.

#include "messages/error.hpp"

#include <boost/json.hpp>
#include <chrono>
#include <memory>
#include <string>
#include <vector>

namespace custos::vcenter {

/// Whoever answers like a vCenter. Paths begin behind "/api".
class source {
public:
  source() = default;
  source(const source&) = delete;
  source& operator=(const source&) = delete;
  virtual ~source() = default;

  /// What vCenter knows itself. errc::not_found: there is no such thing, or no such path.
  virtual result<boost::json::value> ask(const std::string& method, const std::string& path) = 0;
  /// What the hosts of a Trust Authority cluster hold, in the order of the paths. vCenter runs such
  /// reads as tasks.
  virtual result<std::vector<boost::json::value>> read(const std::vector<std::string>& paths) = 0;
};

struct access {
  std::string url;         ///< https://host[:port]
  std::string ca;          ///< PEM file: issuer of vCenter's certificate, or the certificate itself
  std::string fingerprint; ///< instead: SHA-256 of the certificate
  std::string user;
  std::string password_file; ///< as runtime::read_password() takes it
};

/// Logs in; the session ends with the object. `patience` is for one answer, and for one task.
result<std::unique_ptr<source>> log_in(const access& to, std::chrono::seconds patience);

} // namespace custos::vcenter
