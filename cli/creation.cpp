#include "cli/creation.hpp"

#include "adapters/json/member.hpp"

namespace custos::cli {

result<boost::json::value>
create_unless_same(session& s, const result<std::string>& collection, const std::string& name,
                   const boost::json::object& body,
                   const std::function<bool(const boost::json::object&)>& is_same) {
  // Reading waits for every node, so a new object is not looked for first.
  auto answer = s.ask("POST", collection, body);
  if (answer || answer.failure().code != errc::already_exists)
    return answer;
  const auto stored = s.ask("GET", *collection + "/" + segment(name));
  if (!stored || !is_same(json::object_in(*stored)))
    return s.ask("POST", collection, body); // The exit code follows from the session's last call.
  s.say("Nothing was changed: " + name + " already exists with the same content.");
  return boost::json::value();
}

} // namespace custos::cli
