#pragma once
// The coordinators and nodes that a stored login remembers, for when its coordinator is down. The
// list holds only addresses: every server must still show a certificate that the login trusts.

#include "messages/error.hpp"

#include <boost/json/fwd.hpp>
#include <filesystem>
#include <functional>
#include <string>
#include <vector>

namespace custos::cli {

/// A login remembers at most this many coordinators, and this many nodes of each cluster.
inline constexpr std::size_t known_servers_max = 64;

struct known_node {
  std::string id, url;
  friend bool operator==(const known_node&, const known_node&) = default;
};

struct known_cluster {
  std::string id;
  bool is_authority = false;
  std::vector<known_node> nodes; ///< The hosts of a trusted cluster are not remembered.
  friend bool operator==(const known_cluster&, const known_cluster&) = default;
};

struct known_servers {
  std::vector<std::string> coordinators;
  std::vector<known_cluster> clusters;
  friend bool operator==(const known_servers&, const known_servers&) = default;

  [[nodiscard]] bool has_nodes() const;
  [[nodiscard]] std::vector<std::string> node_urls() const;
};

/// Reads the list in a login's folder. Returns an empty list if there is none yet, and fails if the
/// file is damaged.
result<known_servers> read_known_servers(const std::filesystem::path& context);
/// Writes the list, unless the folder already holds the same one.
result<void> write_known_servers(const std::filesystem::path& context, const known_servers& list);

/// Asks a coordinator for the list; `get` returns its answer to a GET of a path.
result<known_servers>
fetch_known_servers(const std::function<result<boost::json::value>(const std::string&)>& get);

/// Reads the value of --nodes. The cluster has no id, and each node has its URL as its id.
result<known_cluster> parse_node_urls(std::string_view text);

} // namespace custos::cli
