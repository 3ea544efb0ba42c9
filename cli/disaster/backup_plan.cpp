#include "cli/disaster/backup_plan.hpp"

#include "adapters/files/files.hpp"
#include "cli/cluster/keep_trying.hpp"
#include "cli/setup/first_server.hpp"
#include "cli/warn.hpp"
#include "messages/protocol/decoded.hpp"

namespace custos::cli {

result<backup_plan> ask_for_plan(session& local) {
  CUSTOS_TRY(auto out, protocol::decoded<backup_plan>(local.ask("GET", local_backups_path)));
  out.nodes.insert(out.nodes.begin(), first_node_url("127.0.0.1"));
  const auto text = boost::json::serialize(boost::json::object{
      {"recipient", out.recipient}, {"nodes", boost::json::value_from(out.nodes)}});
  if (const auto before = files::read_text_file(stored_plan_file, files::pem_file_bytes_max);
      !before || *before != text)
    if (const auto stored = files::replace_file(stored_plan_file, as_bytes(text), 0644); !stored)
      warn("a backup without a coordinator will lack or use an outdated " + stored_plan_file +
           ": " + stored.failure().message);
  return out;
}

result<backup_plan> stored_plan(const error& why) {
  const auto text = files::read_text_file(stored_plan_file, files::pem_file_bytes_max);
  const auto document = text ? json::parsed_object(*text) : std::nullopt;
  if (!document || !may_pass_at_restart(why))
    return why;
  auto out = protocol::decode<backup_plan>(*document);
  out.lacks_coordinator = true;
  return out;
}

} // namespace custos::cli
