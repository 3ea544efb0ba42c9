#include "runtime/coordinator/disk_threads.hpp"

#include <boost/asio/dispatch.hpp>
#include <boost/asio/post.hpp>

namespace custos::runtime {

coordinator::disk_port disk_threads::port() {
  coordinator::disk_port out;
  out.begin = [this](std::function<void()> work) {
    auto permit = calls_.try_enter();
    if (!permit)
      return false;
    boost::asio::post(threads_, [permit = std::move(permit), work = std::move(work)] { work(); });
    return true;
  };
  out.go_on = [this](std::function<void()> work) {
    boost::asio::dispatch(threads_, std::move(work));
  };
  return out;
}

void disk_threads::stop() {
  threads_.stop();
  threads_.join();
}

} // namespace custos::runtime
