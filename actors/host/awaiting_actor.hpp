#pragma once
// Connects the coroutines of the host's actors to CAF's requests and responses.

#include "adapters/async/scope.hpp"
#include "messages/caf_error.hpp"

namespace custos::host {

/// Sends a request from `self` and returns the response, or errc::timeout. The coroutine continues
/// in the context of `self`. If that actor exits first, the coroutine is destroyed.
template <class Answer, class Actor, class Target, class Message>
async<Answer> ask(Actor* self, Target target, std::chrono::seconds timeout, Message message) {
  return called_back<result<Answer>>(
      [self, target, timeout, message = std::move(message)](auto done) mutable {
        self->request(target, timeout, std::move(message))
            .then([done](Answer& answer) { done(std::move(answer)); },
                  [done](const caf::error& e) { done(from_caf(e)); });
      });
}

/// Answers the request that `self` is handling with the result of `work`.
template <class Actor, class T>
caf::result<T> respond(Actor* self, async<T> work) {
  auto promise = self->template make_response_promise<T>();
  start(std::move(work), deliver_to(promise));
  return promise;
}

} // namespace custos::host
