#pragma once

#include "messages/config_commands.hpp"

namespace custos {

/// The stored documents of an object just before and after one change. An empty one means that the
/// object does not exist.
struct written_object {
  object_kind kind = object_kind::tpm_ca;
  std::string name;
  std::string before;
  std::string after;
};

} // namespace custos
