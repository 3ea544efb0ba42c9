#include "cli/deletion.hpp"

#include "adapters/text/printable.hpp"
#include "messages/causes.hpp"

namespace custos::cli {

result<boost::json::value> delete_if_there(session& s, const result<std::string>& path,
                                           const std::string& what) {
  CUSTOS_CHECK(path);
  auto answer = s.ask("DELETE", path);
  if (answer || answer.failure().reason != cause::no_such_object)
    return answer;
  // The same error comes for a cluster that does not exist, and then there is no list either.
  if (!s.ask("GET", path->substr(0, path->rfind('/'))))
    return answer;
  s.warn("there is no " + text::printable(what) + ", so nothing has changed");
  return boost::json::value();
}

} // namespace custos::cli
