#include "runtime/node/node_surroundings.hpp"

#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <filesystem>

namespace custos::runtime {

namespace {

result<std::vector<crypto::certificate>> certificates_in_file(const std::string& file) {
  CUSTOS_TRY(const auto pem, read_certificate_file(file));
  return crypto::certificates_from_pem(as_bytes(pem));
}

} // namespace

std::optional<double> free_share_of(const std::string& folder) {
  std::error_code failed;
  const auto disk = std::filesystem::space(folder, failed);
  if (failed || disk.capacity == 0)
    return std::nullopt;
  return static_cast<double>(disk.available) / static_cast<double>(disk.capacity);
}

std::vector<gateway::certificate_end> etcd_certificate_ends(const etcd_options& etcd,
                                                            const std::string& node) {
  std::vector<gateway::certificate_end> out;
  if (etcd.members.empty())
    return out;
  if (const auto chain = certificates_in_file(etcd.certificate))
    out.push_back({"etcd-client", node, chain->front().not_after()});
  if (const auto cas = certificates_in_file(etcd.ca))
    out.push_back(
        {"etcd-ca", node, std::ranges::max(*cas, {}, &crypto::certificate::not_after).not_after()});
  return out;
}

} // namespace custos::runtime
