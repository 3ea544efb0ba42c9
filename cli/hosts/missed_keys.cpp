#include "cli/hosts/missed_keys.hpp"

#include "adapters/json/member.hpp"

namespace custos::cli {

void warn_of_missed_keys(session& s, const boost::json::value& answer, const std::string& from,
                         const std::string& to) {
  if (json::is_true(json::object_in(answer), "may_miss_keys"))
    s.warn("this site was restored, and " + from +
           " has not listed all of its keys, so those that it created after the backup may be left "
           "out. Try each key on " +
           to + "; a refusal has the command that adds it.");
}

} // namespace custos::cli
