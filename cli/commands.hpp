#pragma once
// What several commands have in common.

#include "cli/session.hpp"

#include <boost/json.hpp>
#include <functional>
#include <string>
#include <string_view>

namespace custos::cli {

inline const std::string clusters_path = "/api/custos/v1/clusters";
inline const std::string infrastructure_path = "/api/vcenter/trusted-infrastructure/";

/// What an option is given to leave a text or a list empty.
inline constexpr std::string_view cleared = "none";

/// Whether it may be well after a while.
bool passes(const error& e);

using path_of = std::function<result<std::string>(session&)>;

/// Where the coordinator has the trust authority cluster: in the contract, and of our own.
result<std::string> contract_authority(session& s);
result<std::string> own_authority(session& s);
/// What is asked there about attestation and trust, up to ".../attestation/", and which TPMs the
/// contract has, up to ".../attestation/tpm2/".
result<std::string> own_trust_path(session& s);
result<std::string> tpm2_path(session& s);
/// The cluster of that kind in the inventory, of our own.
result<std::string> cluster_path(session& s, cluster_kind kind);
/// One that needs no question.
path_of fixed(const std::string& path);
/// What is below such a path: `rest` begins with a slash where the path ends without.
result<std::string> below(result<std::string> path, const std::string& rest);

/// Whether an option says `cleared`, and the list that it stands for.
bool is_cleared(const std::vector<std::string>& list);
boost::json::array list_of(const std::vector<std::string>& list);

/// Gives a text to be shown, or writes it to that file, if one is named.
result<boost::json::value> give_text(const std::string& text, const std::string& file,
                                     unsigned mode);

/// A command that shows what is at `path`.
void add_shown(command_set& commands, CLI::App* group, const std::string& name,
               const std::string& description, path_of path);

/// A command that calls `collection`/<name>`suffix` and shows the answer; the name is its only
/// argument.
struct single_call {
  std::string method;
  path_of collection;
  std::string which; ///< describes the name
  std::string suffix = "";
  std::string argument = "name";
};
void add_single(command_set& commands, CLI::App* group, const std::string& name,
                const std::string& description, single_call call);

} // namespace custos::cli
