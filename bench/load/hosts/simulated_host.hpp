#pragma once
// One host of the fleet: what it is known by, what configuration it has, and what became of every
// request. It speaks the host agent's management API with the agent's own documents
// (actors/host/agent/config_store.hpp, host_report.hpp). Pure: no sockets, no clock.

#include "actors/host/agent/config_store.hpp"
#include "adapters/crypto/x509.hpp"
#include "adapters/http/http.hpp"
#include "bench/load/hosts/behaviour.hpp"
#include "messages/host.hpp"

#include <boost/json/object.hpp>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace custos::host_fleet {

/// A change of the configuration that this host was asked for and did.
struct change {
  std::int64_t at_ms = 0;     ///< Unix time
  std::uint64_t revision = 0; ///< 0: it was taken away
  std::string fingerprint;
  bool repeated = false; ///< the host had exactly that already
};

/// What all hosts share: who made their TPMs, and what they booted.
struct machines {
  crypto::key maker_key;
  crypto::certificate maker; ///< issuer of the endorsement certificates
  std::string event_log;     ///< file; empty: the hosts have none
  /// The last change that was asked for, as read: all hosts get the same one, and reading its
  /// certificates is most of the work.
  std::string change_text;
  apply_host_services change;
};

class simulated_host {
public:
  /// Makes its key and a certificate of its own, as a host does at its first start.
  static result<simulated_host> create(std::string name, std::string address, std::int64_t now);

  [[nodiscard]] const std::string& name() const { return name_; }
  [[nodiscard]] const std::string& address() const { return address_; }
  [[nodiscard]] const crypto::key& key() const { return key_; }
  [[nodiscard]] const crypto::certificate& certificate() const { return certificate_; }

  void behave(behaviour b) { behaviour_ = std::move(b); }
  [[nodiscard]] const behaviour& present() const { return behaviour_; }
  /// What it does with a request of that method, which has then happened once more.
  behaviour next(const std::string& method);

  /// The answer of a healthy host; what is asked for is done.
  http::response answer(const std::string& method, const std::string& path, const std::string& body,
                        std::int64_t now_ms, machines& all);
  /// Somebody came with no certificate, or with one that does not count here.
  void refused() { ++refused_; }
  void connected() { ++connections_; }

  /// {"host", "state", "revision", "fingerprint", "applied": [...], "requests": {...}, ...}
  [[nodiscard]] boost::json::object report() const;
  /// Forgets what happened, not what it is configured with.
  void forget();
  /// Loses its configuration, as a machine that was set up anew.
  void wipe() { kept_ = {}; }

private:
  [[nodiscard]] host_status status(std::int64_t now_s) const;
  http::response put_services(const std::string& body, std::int64_t now_ms, machines& all);
  http::response applied(std::int64_t now_ms, bool changed);
  result<boost::json::object> tpm(const machines& all);

  std::string name_;
  std::string address_;
  crypto::key key_;
  crypto::certificate certificate_;
  behaviour behaviour_;
  host::applied_services kept_;
  std::string tpm_; ///< what it says of its TPM, made when first asked for
  std::vector<change> applied_;
  std::map<std::string, std::uint32_t> requests_; ///< "PUT /host/v1/services"
  std::uint32_t refused_ = 0;
  std::uint32_t connections_ = 0;
};

} // namespace custos::host_fleet
