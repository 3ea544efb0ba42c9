#include "cluster/log/store_runner.hpp"

namespace custos::cluster {

void store_runner::start(store_job job, std::function<void(store_outcome)> done) {
  threads_.post([this, job = std::move(job), done = std::move(done)] { done(log_.perform(job)); });
}

void store_runner::check_unused(std::uint64_t era, std::function<void(result<void>)> done) {
  threads_.post([this, era, done = std::move(done)] { done(store().check_unused(era)); });
}

void store_runner::stop() {
  log_.store().close();
  threads_.stop();
}

error no_store_configured() {
  return make_error(errc::invalid_argument,
                    "etcd is not configured here. Set etcd, etcd-ca, etcd-certificate and etcd-key "
                    "in the configuration file, and restart the service");
}

void start_store_job(store_runner* runner, store_job job, std::function<void(store_outcome)> done) {
  if (runner != nullptr)
    runner->start(std::move(job), std::move(done));
  else if (std::holds_alternative<sync_job>(job))
    done(result<synced>(no_store_configured()));
  else if (std::holds_alternative<lease_job>(job))
    done(result<leased>(no_store_configured()));
  else
    done(result<snapshot_saved>(no_store_configured()));
}

} // namespace custos::cluster
