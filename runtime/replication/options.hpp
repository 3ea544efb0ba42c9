#pragma once
// The options for etcd and for copies of the audit log, which nodes and coordinators share.

#include "runtime/program/program.hpp"

namespace custos::runtime {

struct etcd_options {
  std::vector<std::string> members; ///< If this is empty, etcd is not configured.
  std::string ca;
  std::string certificate;
  std::string key;
  std::string prefix = "/custos";

  void add_to(program& app);
};

struct audit_copy_options {
  std::uint32_t copies = 2;
  std::string collector;
  std::string collector_ca;
  std::string collector_token_file;
  std::string collector_format = "ndjson";
  std::uint32_t keep_days = 3650; ///< 0 means for ever.

  void add_to(program& app);
};

} // namespace custos::runtime
