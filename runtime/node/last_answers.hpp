#pragma once
// What others know, for metrics: a scrape is told the last answers and waits for nobody. It asks
// anew at the same time, for the next one. Thread-safe.

#include "messages/error.hpp"

#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace custos::runtime {

template <class Answer>
class last_answers {
public:
  using callback = std::function<void(result<Answer>)>;

  /// The last answer about something; null: none yet, or it was an error. `ask` is called unless an
  /// answer is awaited; its callback may run on any thread, and when this is gone.
  std::shared_ptr<const Answer> about(const std::string& what,
                                      const std::function<void(callback)>& ask) {
    std::shared_ptr<const Answer> last;
    {
      const std::lock_guard guard(state_->mutex);
      auto& known = state_->known[what];
      last = known.last;
      if (std::exchange(known.asked, true))
        return last;
    }
    ask([state = state_, what](result<Answer> answer) {
      const std::lock_guard guard(state->mutex);
      state->known[what] = {false,
                            answer ? std::make_shared<const Answer>(*std::move(answer)) : nullptr};
    });
    return last;
  }

private:
  struct entry {
    bool asked = false;
    std::shared_ptr<const Answer> last;
  };
  struct shared_state {
    std::mutex mutex;
    std::map<std::string, entry> known;
  };
  std::shared_ptr<shared_state> state_ = std::make_shared<shared_state>();
};

} // namespace custos::runtime
