#pragma once
// The coordinators of a site, as the active one lists them.

#include "messages/protocol/document.hpp"

namespace custos::protocol {

struct listed_coordinator {
  std::string name, url;
  bool active = false, votes = false, answers = false;
};
BOOST_DESCRIBE_STRUCT(listed_coordinator, (), (name, url, active, votes, answers))

struct coordinator_list {
  std::vector<listed_coordinator> coordinators;
  std::string log; ///< "embedded" or "etcd"
  std::string log_problem;
};
BOOST_DESCRIBE_STRUCT(coordinator_list, (), (coordinators, log, log_problem))

} // namespace custos::protocol
