#pragma once
// What a restore does to the keys of people and servers.

#include "cli/disaster/later_changes.hpp"
#include "cluster/backup/content.hpp"
#include "cluster/store/bootstrap.hpp"

namespace custos::cli {

/// Issues a certificate, and puts its key on the list in `content` if the backup's version has one.
result<cluster::client_credentials> issue_for_restore(backup::cluster_content& content,
                                                      const std::string& name);

/// Withdraws all keys of coordinators, and the logins of root that lay on the lost servers, and
/// adds that to `out`. The login that is stored on this machine stays, and is put on the list.
/// Returns a warning for each person's login that a lost server had, and for each withdrawn key
/// whose server is unknown.
result<std::vector<std::string>> end_keys_of_lost_servers(backup::cluster_content& content,
                                                          repeated_changes& out);

} // namespace custos::cli
