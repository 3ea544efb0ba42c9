#include "cli/commands.hpp"

#include "adapters/files/output_file.hpp"

namespace custos::cli {

bool passes(const error& e) {
  return e.code == errc::unavailable || e.code == errc::timeout || e.code == errc::overloaded;
}

result<std::string> contract_authority(session& s) {
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  return infrastructure_path + "trust-authority-clusters/" + cluster;
}

result<std::string> own_authority(session& s) {
  CUSTOS_TRY(const auto cluster, s.cluster(cluster_kind::trust_authority));
  return "/api/custos/v1/trust-authority-clusters/" + cluster;
}

result<std::string> cluster_path(session& s, cluster_kind kind) {
  CUSTOS_TRY(const auto cluster, s.cluster(kind));
  return clusters_path + "/" + cluster;
}

path_of fixed(const std::string& path) {
  return [path](session&) -> result<std::string> { return path; };
}

result<std::string> below(result<std::string> path, const std::string& rest) {
  if (path)
    *path += rest;
  return path;
}

bool is_cleared(const std::vector<std::string>& list) {
  return list.size() == 1 && list.front() == cleared;
}

boost::json::array list_of(const std::vector<std::string>& list) {
  return is_cleared(list) ? boost::json::array() : boost::json::array(list.begin(), list.end());
}

result<boost::json::value> give_text(const std::string& text, const std::string& file,
                                     unsigned mode) {
  if (file.empty())
    return boost::json::value(text);
  CUSTOS_CHECK(files::write_output(file, as_bytes(text), mode));
  return boost::json::value();
}

void add_shown(command_set& commands, CLI::App* group, const std::string& name,
               const std::string& description, path_of path) {
  commands.command(group, name, description,
                   [path = std::move(path)](session& s) { return s.ask("GET", path(s)); });
}

void add_single(command_set& commands, CLI::App* group, const std::string& name,
                const std::string& description, single_call call) {
  auto object = std::make_shared<std::string>();
  const auto argument = call.argument;
  const auto which = call.which;
  commands
      .command(group, name, description,
               [object, call = std::move(call)](session& s) {
                 return s.ask(call.method,
                              below(call.collection(s), "/" + segment(*object) + call.suffix));
               })
      ->add_option(argument, *object, which)
      ->required();
}

} // namespace custos::cli
