#include "actors/disks/root/earlier/unrecorded_opening.hpp"

#include <filesystem>

namespace custos::root {

bool was_opened_without_record(const folders& in) {
  std::error_code failed;
  for (std::filesystem::directory_iterator at(in.run, failed), end; !failed && at != end;
       at.increment(failed))
    if (at->path().extension() == ".lease" || at->path().filename() == "used-network")
      return false;
  return !std::filesystem::is_empty(in.run + "/opened", failed) && !failed;
}

} // namespace custos::root
