#include "runtime/node/earlier/dated_certificate.hpp"

#include "adapters/crypto/undated.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "runtime/node/node_cluster.hpp"
#include "runtime/program/log.hpp"

namespace custos::runtime {

cluster::node_identity undated_or(const cluster::node_identity& stored,
                                  const cluster::node_identity& fallback) {
  return crypto::is_undated(stored.certificate) ? stored : fallback;
}

/// Stores an undated certificate in place of one from an earlier release. Nothing waits for this:
/// callers already see an undated one, and the link ignores dates.
later<void> node_cluster::keep_certificate_fresh() {
  if (crypto::is_undated(deps_.store->identity().certificate))
    co_return;
  const auto renewed = co_await change_identity(cluster::undated_identity);
  if (!renewed)
    log_warning("cluster.renewal", {{"detail", renewed.failure().message}});
}

} // namespace custos::runtime
