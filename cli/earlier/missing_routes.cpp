#include "cli/earlier/missing_routes.hpp"

namespace custos::cli {

result<bool> has_dry_runs(session& s) {
  const auto described = s.ask_text("GET", "/openapi.json");
  if (!described && !s.refused_by_server())
    return described.failure();
  return described && described->find("dry_run=true") != std::string::npos;
}

} // namespace custos::cli
