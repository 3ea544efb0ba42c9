#include "adapters/async/scope.hpp"

#include <gmock/gmock.h>
#include <stdexcept>

namespace custos {

namespace {

using ::testing::ElementsAre;
using ::testing::IsEmpty;

class async_scope_test : public ::testing::Test {
protected:
  later<int> next_value() {
    return scope->wait<int>([this](auto done) { callbacks.emplace_back(std::move(done)); });
  }
  /// Holds `local` until two values have come, and returns their sum.
  later<int> add_two([[maybe_unused]] std::shared_ptr<int> local) {
    const int first = co_await next_value();
    const int second = co_await next_value();
    co_return first + second;
  }
  /// Returns a pointer that expires when the coroutine is destroyed.
  std::weak_ptr<int> start_adding() {
    const auto local = std::make_shared<int>();
    start(add_two(local), [this](int sum) { sums.push_back(sum); });
    return local;
  }
  void answer(std::size_t call, int value) {
    const auto callback = callbacks.at(call); // the coroutine may add another one
    callback(value);
  }

  std::optional<async_scope> scope{std::in_place};
  std::vector<std::function<void(int)>> callbacks;
  std::vector<int> sums;
};

later<int> drop_callback() {
  return called_back<int>([](const auto&) {});
}

later<int> wait_together([[maybe_unused]] std::shared_ptr<int> local) {
  std::vector<later<int>> all;
  all.push_back(drop_callback());
  const auto values = co_await together(std::move(all));
  co_return values.front();
}

} // namespace

TEST_F(async_scope_test, resumes_with_the_first_call_of_each_callback) {
  const auto local = start_adding();
  answer(0, 1);
  answer(0, 10);
  EXPECT_TRUE(scope->is_waiting());
  EXPECT_FALSE(local.expired());
  answer(1, 2);
  EXPECT_THAT(sums, ElementsAre(3));
  EXPECT_FALSE(scope->is_waiting());
  EXPECT_TRUE(local.expired());
}

TEST_F(async_scope_test, accepts_a_callback_that_is_called_at_once) {
  start(scope->wait<int>([](const auto& done) { done(7); }),
        [this](int value) { sums.push_back(value); });
  EXPECT_THAT(sums, ElementsAre(7));
  EXPECT_FALSE(scope->is_waiting());
}

TEST_F(async_scope_test, destroys_cancelled_work_at_once_and_ignores_its_answers) {
  const auto superseded = start_adding();
  scope->cancel();
  EXPECT_TRUE(superseded.expired());
  start_adding();
  answer(0, 100);
  answer(1, 1);
  answer(2, 2);
  EXPECT_THAT(sums, ElementsAre(3));
}

TEST_F(async_scope_test, destroys_unanswered_work_with_itself) {
  const auto one = start_adding();
  const auto two = start_adding();
  scope.reset();
  EXPECT_TRUE(one.expired() && two.expired());
  answer(0, 1);
  EXPECT_THAT(sums, IsEmpty());
}

TEST_F(async_scope_test, does_not_swallow_exceptions) {
  start(next_value(), [](int) { throw std::runtime_error("from a library"); });
  EXPECT_THROW(answer(0, 1), std::runtime_error);
}

TEST(together_test, destroys_its_caller_when_work_is_dropped) {
  auto local = std::make_shared<int>();
  const std::weak_ptr<int> watched = local;
  start(wait_together(std::move(local)), [](int) { ADD_FAILURE(); });
  EXPECT_TRUE(watched.expired());
}

} // namespace custos
