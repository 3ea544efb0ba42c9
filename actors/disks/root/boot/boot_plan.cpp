#include "actors/disks/root/boot/boot_plan.hpp"

#include "adapters/files/files.hpp"

#include <iterator>
#include <sstream>

namespace custos::root {

namespace {

constexpr std::size_t plan_bytes_max = 1U << 20U;

void read_plan_line(const std::string& line, boot_plan& plan) {
  std::istringstream words(line);
  std::string kind;
  std::string uuid;
  words >> kind;
  if (kind.starts_with('/'))
    plan.unchecked_mounts.insert(kind);
  else if (kind == "needs")
    plan.needs.emplace_back(std::istream_iterator<std::string>(words),
                            std::istream_iterator<std::string>());
  else if (kind == "absent" && words >> uuid)
    plan.absent.insert(uuid);
  else if (kind == "mapping" && words >> uuid >> std::ws)
    std::getline(words, plan.mapping_names[uuid]);
}

} // namespace

std::string plan_document(const boot_plan& plan) {
  std::string out;
  for (const auto& mount : plan.unchecked_mounts)
    out += mount + "\n";
  for (const auto& one_of : plan.needs) {
    out += "needs";
    for (const auto& uuid : one_of)
      out += " " + uuid;
    out += "\n";
  }
  for (const auto& uuid : plan.absent)
    out += "absent " + uuid + "\n";
  for (const auto& [uuid, name] : plan.mapping_names)
    if (name.find('\n') == std::string::npos)
      out += "mapping " + uuid + " " + name + "\n";
  return out;
}

boot_plan read_plan(const std::string& document) {
  boot_plan plan;
  std::istringstream lines(document);
  for (std::string line; std::getline(lines, line);)
    read_plan_line(line, plan);
  return plan;
}

boot_plan load_plan(const folders& in) {
  const auto document = files::read_octet_file(in.settings + "/unchecked-mounts", plan_bytes_max);
  return read_plan(document ? *document : std::string());
}

std::vector<uuid_set> needed_volumes(const boot_plan& plan, const boot_settings& settings) {
  auto needs = plan.needs;
  uuid_set all;
  for (const auto& [uuid, known] : settings.volumes) {
    all.insert(uuid);
    if (!plan.unchecked_mounts.empty() && !plan.absent.contains(uuid))
      needs.push_back({uuid});
  }
  if (needs.empty())
    needs.push_back(std::move(all));
  return needs;
}

} // namespace custos::root
