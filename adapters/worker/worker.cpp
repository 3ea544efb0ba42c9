#include "adapters/worker/worker.hpp"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/thread_pool.hpp>

namespace custos {

class worker::pool : public boost::asio::thread_pool {
public:
  using thread_pool::shutdown;
  using thread_pool::thread_pool;
};

worker::worker(std::size_t threads, std::size_t calls_max, std::string subject)
    : subject_(std::move(subject)), calls_(calls_max), pool_(std::make_unique<pool>(threads)) {}

worker::~worker() = default;

void worker::post(job work) {
  boost::asio::post(pool_->get_executor(), std::move(work));
}

void worker::dispatch(job work) {
  boost::asio::dispatch(pool_->get_executor(), std::move(work));
}

bool worker::try_post(job work) {
  const auto place = calls_.try_enter();
  if (place)
    post([place, work = std::move(work)] { work(); });
  return place != nullptr;
}

std::shared_ptr<void> worker::after(std::chrono::milliseconds delay, job work) {
  auto timer = std::make_shared<boost::asio::steady_timer>(pool_->get_executor(), delay);
  timer->async_wait([work = std::move(work)](const boost::system::error_code& cancelled) {
    if (!cancelled)
      work();
  });
  return timer;
}

void worker::stop() {
  pool_->stop();
  pool_->join();
}

void worker::clear() {
  pool_->shutdown();
}

} // namespace custos
