#pragma once
// How hosts stand, in a line each: made of what they say of themselves and what the nodes say of
// them. Pure.

#include "messages/protocol/host_documents.hpp"

#include <boost/json.hpp>
#include <cstdint>
#include <string>
#include <vector>

namespace custos::coordinator {

struct host_state {
  std::string host;
  std::string state;      ///< As in docs/hosts/hosts.md.
  std::int64_t since = 0; ///< unix seconds; 0: not known. Of an attested host, when it last was
  std::string image;      ///< "web 12.8"; empty: none
  std::string why;        ///< empty: all is well
  /// How a refused boot differs from its image, where an approval helps; may be empty then.
  std::string change;
  bool awaits_approval = false;
  bool is_disputed =
      false;              ///< The host claims to be attested, and a new attestation may confirm it.
  std::string check = {}; ///< The check that has refused the host, if any.
  std::string firmware = {};  ///< As in host_verdict.
  std::string next_boot = {}; ///< As in host_verdict.
  /// The joined ids of the boots accepted for this host alone. It is unset without a verdict.
  std::optional<std::string> accepted_boots = {};
  boot_change change_facts = {};    ///< The facts of `change`.
  boot_change next_boot_facts = {}; ///< The facts of `next_boot`.
  /// A person has rejected the refused or announced boot, so it does not wait. `change` still
  /// describes a refused boot.
  bool is_rejected = false;
  /// The rejection if `is_rejected` is set, and otherwise the quarantine. It may be null.
  std::shared_ptr<const protocol::host_decision> decision = {};
  protocol::summary_ptr running = {}; ///< This is null if no node knows the facts of the boot.
  /// The nodes may have lost a later verdict, and the host has not confirmed the known one.
  bool is_boot_lost = false;
};

/// Of one host. `told` and `record`: its members of `statuses` and `verdicts` below, or empty.
/// The host's own report counts as attested only if another coordinator manages its trust
/// authority.
host_state state_of_host(const std::string& host, const boost::json::object& told,
                         const protocol::host_entry& record, bool has_authority);
/// States with a smaller rank need attention sooner.
std::size_t rank_of_state(std::string_view state);
std::size_t urgency_rank(const host_state& host);

/// `statuses`: by host, whether it can be reached and what it says of itself; `verdicts`: by host,
/// what the nodes say. Those that need somebody come first.
std::vector<host_state> host_states(const boost::json::object& statuses,
                                    const boost::json::object& verdicts, bool has_authority = true);

boost::json::array json_of(const std::vector<host_state>& hosts);

/// Adds `quarantine`, `rejection`, `kernel`, `own_boot`, `arguments`, `claims_arguments` and
/// `image_covers`, unless they are empty.
void add_boot_details(boost::json::object& to, const host_state& host);
/// Adds those members, and `check`, `firmware` and `next_boot` unless they are empty.
void add_details(boost::json::object& to, const host_state& host);

} // namespace custos::coordinator
