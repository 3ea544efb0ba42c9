#pragma once
// The disk of a coordinator under test, which only its actor may touch. The double also stands in
// for that actor, so that a test can hold it up.

#include "actors/coordinator/ports.hpp"
#include "adapters/rocksdb/kv_store.hpp"

#include <deque>
#include <functional>
#include <gtest/gtest.h>
#include <memory>
#include <utility>

namespace custos::test {

class disk_double {
public:
  bool held = false; ///< what comes to its threads waits for let_go()
  bool full = false; ///< and nothing more may wait

  /// Runs something as a socket's or an actor's thread does: touching the disk fails the test.
  void beside(const std::function<void()>& work) { as(thread::another, work); }
  [[nodiscard]] std::size_t waiting() const { return waiting_.size(); }
  /// One piece of work that waits; false: there is none.
  bool step() {
    if (waiting_.empty())
      return false;
    const auto work = std::move(waiting_.front());
    waiting_.pop_front();
    as(thread::of_disk, work);
    return true;
  }

  coordinator::actor_port port() {
    return {[this](std::function<void()> work) {
              if (!full)
                take(std::move(work));
              return !full;
            },
            [this](std::function<void()> work) { take(std::move(work)); },
            [this] { return now_ == thread::of_disk; }};
  }

  std::shared_ptr<rocksdb::kv_store> store(std::shared_ptr<rocksdb::kv_store> kept) {
    return std::make_shared<watched_store>(*this, std::move(kept));
  }

private:
  enum class thread : std::uint8_t { of_test, of_disk, another };

  class watched_store final : public rocksdb::kv_store {
  public:
    watched_store(const disk_double& disk, std::shared_ptr<rocksdb::kv_store> kept)
        : disk_(disk), kept_(std::move(kept)) {}
    result<std::optional<bytes>> get(std::string_view key) const override {
      judge("reads");
      return kept_->get(key);
    }
    result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
      judge("reads");
      return kept_->scan(prefix);
    }
    result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
      judge("writes");
      return kept_->write(batch, how);
    }

  private:
    void judge(const char* does) const {
      EXPECT_NE(disk_.now_, thread::another)
          << "a thread that others wait for " << does << " the disk";
    }
    const disk_double& disk_;
    std::shared_ptr<rocksdb::kv_store> kept_;
  };

  void as(thread which, const std::function<void()>& work) {
    const auto before = std::exchange(now_, which);
    work();
    now_ = before;
  }
  void take(std::function<void()> work) {
    if (held && now_ != thread::of_disk)
      waiting_.push_back(std::move(work));
    else
      as(thread::of_disk, work);
  }

  thread now_ = thread::of_test;
  std::deque<std::function<void()>> waiting_;
};

} // namespace custos::test
