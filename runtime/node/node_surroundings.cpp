#include "runtime/node/node_surroundings.hpp"

#include "adapters/worker/worker.hpp"
#include "runtime/program/certificate_file.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <mutex>

namespace custos::runtime {

namespace {

result<std::vector<crypto::certificate>> certificates_in_file(const std::string& file) {
  CUSTOS_TRY(const auto pem, read_certificate_file(file));
  return crypto::certificates_from_pem(as_bytes(pem));
}

std::vector<gateway::certificate_end> etcd_certificate_ends(const etcd_options& etcd,
                                                            const std::string& node) {
  std::vector<gateway::certificate_end> out;
  if (const auto chain = certificates_in_file(etcd.certificate))
    out.push_back({"etcd-client", node, chain->front().not_after()});
  if (const auto cas = certificates_in_file(etcd.ca))
    out.push_back(
        {"etcd-ca", node, std::ranges::max(*cas, {}, &crypto::certificate::not_after).not_after()});
  return out;
}

class etcd_certificate_watch {
public:
  etcd_certificate_watch(etcd_options etcd, std::string node, std::chrono::milliseconds interval)
      : etcd_(std::move(etcd)), node_(std::move(node)), interval_(interval) {
    read_files();
  }
  ~etcd_certificate_watch() { thread_.stop(); }
  etcd_certificate_watch(const etcd_certificate_watch&) = delete;
  etcd_certificate_watch& operator=(const etcd_certificate_watch&) = delete;

  [[nodiscard]] std::vector<gateway::certificate_end> ends() const {
    const std::lock_guard guard(mutex_);
    return ends_;
  }

private:
  void read_files() {
    auto found = etcd_certificate_ends(etcd_, node_);
    const std::lock_guard guard(mutex_);
    ends_ = std::move(found);
    timer_ = thread_.after(interval_, [this] { read_files(); });
  }

  const etcd_options etcd_;
  const std::string node_;
  const std::chrono::milliseconds interval_;
  worker thread_{1};
  mutable std::mutex mutex_; ///< This guards the next two members.
  std::vector<gateway::certificate_end> ends_;
  std::shared_ptr<void> timer_;
};

} // namespace

std::optional<double> free_share_of(const std::string& folder) {
  std::error_code failed;
  const auto disk = std::filesystem::space(folder, failed);
  if (failed || disk.capacity == 0)
    return std::nullopt;
  return static_cast<double>(disk.available) / static_cast<double>(disk.capacity);
}

std::function<std::vector<gateway::certificate_end>()>
watch_etcd_certificates(const etcd_options& etcd, const std::string& node,
                        std::chrono::milliseconds interval) {
  if (etcd.members.empty())
    return [] { return std::vector<gateway::certificate_end>(); };
  const auto watch = std::make_shared<etcd_certificate_watch>(etcd, node, interval);
  return [watch] { return watch->ends(); };
}

} // namespace custos::runtime
