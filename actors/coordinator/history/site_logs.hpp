#pragma once
// The audit logs of all nodes and coordinators, as the coordinator reads them during one call.
//
// The code that joins logs and copies (actors/audit/trail.hpp) expects its pages at once, and no
// thread of the coordinator may wait for a node. That code therefore runs against the answers that
// have arrived so far, and runs again when those that it lacked have been fetched.
//
// Thread rule: one coroutine uses an object at a time.

#include "actors/audit/site/site_search.hpp"
#include "actors/coordinator/rooms.hpp"

namespace custos::coordinator {

struct site_chain {
  audit::trail trail;
  /// This stays the same between calls, and when a copy replaces the original. It changes when the
  /// oldest records are archived.
  std::string id;
};

class site_logs {
public:
  /// `in` must outlive this. `patience` applies to each call to a node; 0 selects a default.
  site_logs(const rooms& in, std::chrono::milliseconds patience);
  site_logs(const site_logs&) = delete;
  site_logs& operator=(const site_logs&) = delete;

  /// Finds the chains. A log that cannot be read becomes a gap.
  async<> find();
  [[nodiscard]] const std::vector<site_chain>& chains() const { return chains_; }
  [[nodiscard]] const std::vector<audit::trail_gap>& gaps() const { return gaps_; }
  [[nodiscard]] boost::json::array gaps_json() const;
  /// Adds a gap for a chain that could not be read to its end.
  void add_gap(const site_chain& chain, const error& why);

  async<audit::record_page> read(const site_chain& chain, audit::record_query query);
  /// Returns the record with this number.
  async<audit::logged_record> record_at(const site_chain& chain, std::uint64_t sequence);

private:
  /// The server is an index into `nodes_`, or the size of that for the coordinator itself.
  using request_key = std::pair<std::size_t, std::string>;

  audit::log_server server_at(std::size_t index);
  result<std::string> known_answer(std::size_t server, const audit::log_request& request);
  async<std::string> fetch(std::size_t server, audit::log_request request) const;
  later<void> fetch_missing();
  result<void> assemble();

  const rooms& in_;
  std::chrono::milliseconds patience_;
  std::vector<member> nodes_;
  std::map<request_key, result<std::string>> answers_;
  std::map<request_key, audit::log_request> missing_;
  std::vector<site_chain> chains_;
  std::vector<audit::trail_gap> gaps_;
};

} // namespace custos::coordinator
