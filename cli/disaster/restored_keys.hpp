#pragma once
// What a restore does to the keys of people and servers.

#include "cli/disaster/later_changes.hpp"
#include "cluster/backup/content.hpp"
#include "cluster/store/bootstrap.hpp"

namespace custos::cli {

/// Issues a certificate, and puts its key on the list in `content` if the backup's version has one.
result<cluster::client_credentials> issue_for_restore(backup::cluster_content& content,
                                                      const std::string& name);

struct ended_keys {
  std::vector<std::string> warnings; ///< About each key of which someone may use a copy.
  bool has_stored_login = false;     ///< The login that is stored on this machine is one of them.
};

/// Withdraws all keys of coordinators and the logins that lay on the lost servers, and adds that to
/// `out`. A person's login that is stored on this machine stays, and is put on the list.
result<ended_keys> end_keys_of_lost_servers(backup::cluster_content& content,
                                            repeated_changes& out);

} // namespace custos::cli
