#pragma once
// Takes packages from attested hosts, and stores those that a trusted source has signed
// (messages/protocol/software/upload.hpp). It is thread-safe: one worker owns all its state.

#include "actors/gateway/node_ports.hpp"
#include "adapters/worker/worker.hpp"
#include "messages/protocol/software/upload.hpp"
#include "runtime/node/software/incoming_file.hpp"
#include "runtime/node/software/signed_release.hpp"

#include <list>

namespace custos::runtime {

struct intake_dependencies {
  std::filesystem::path folder; ///< Uploads take space on its disk.
  std::shared_ptr<const config_cell> config;
  clock_source now;
  gateway::port<config_command, config_applied> store;
  std::function<void(audit_record)> audit;
};

class software_intake {
public:
  explicit software_intake(intake_dependencies given) : deps_(std::move(given)) {}
  ~software_intake() { stop(); }
  software_intake(const software_intake&) = delete;
  software_intake& operator=(const software_intake&) = delete;

  /// Answers a call of a host that has passed the gate.
  void serve(std::string host, gateway::upload_call call, gateway::callback<std::string> done);
  void stop();

private:
  /// Each host has at most one.
  struct upload {
    std::shared_ptr<incoming_file> file;
    std::optional<software_package> origin; ///< This is set for a package, but not for an index.
    std::string remote;
    std::int64_t began = 0, touched = 0;
    bool is_unpacking = false;
    std::optional<error> failure = {};
  };
  struct known_index {
    code_digest digest{};
    std::vector<debian::listed_file> packages;
  };
  struct known_release {
    code_digest digest{};
    std::uint64_t revision = 0;
    signed_release release;
  };

  result<boost::json::object> answer(const std::string& host, const gateway::upload_call& call);
  result<protocol::upload_step> offer(const std::string& host, const std::string& remote,
                                      const protocol::package_offer& offered);
  result<protocol::upload_step> take(const std::string& host, const protocol::upload_part& part);
  /// Asks the host for the file, or lets it wait for room or for another host with the same file.
  result<protocol::upload_step> ask_for(const std::string& host, const debian::listed_file& file,
                                        upload wanted);
  result<const signed_release*> verified(std::string_view encoded, const config_snapshot& config);
  /// These two run on `unpacker_`.
  void read_index(const std::string& host, const upload& whole);
  void store_package(const std::string& host, const upload& whole);
  void finish(const std::string& host, result<void> outcome);

  intake_dependencies deps_;
  std::map<std::string, upload> uploads_;
  std::list<known_index> indexes_;    ///< The most recently used comes first.
  std::list<known_release> releases_; ///< The newest comes first.
  std::atomic<bool> is_stopping_ = false;
  worker calls_{1, 64, "uploads of packages"};
  worker unpacker_{1};
};

} // namespace custos::runtime
