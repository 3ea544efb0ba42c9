#include "cli/earlier/images_without_parts.hpp"

namespace custos::cli {

bool refuses_parts(const error& refusal) {
  return refusal.message.find("expected audit_only or updates") != std::string::npos;
}

} // namespace custos::cli
