#pragma once
// Answers of routes, from what a service says, and handlers that may fail: CUSTOS_TRY works in
// them, and what they fail with is answered as a problem.

#include "actors/gateway/serving/router.hpp"
#include "adapters/http/http.hpp"
#include "messages/error.hpp"

#include <boost/json.hpp>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

namespace custos::gateway {

inline http::response json_answer(const boost::json::value& body, unsigned status = 200) {
  http::response r;
  r.status = status;
  r.body = boost::json::serialize(body);
  return r;
}

inline http::response text_answer(std::string body) {
  http::response r;
  r.body = std::move(body);
  return r;
}

// Of whatever an encoder makes.
inline http::response response_of(http::response r) {
  return r;
}
inline http::response response_of(std::string json) {
  return text_answer(std::move(json));
}
inline http::response response_of(const boost::json::object& json) {
  return json_answer(json);
}

/// Turns an answer of a service into a response with the encoder, an error into a problem.
template <class T, class Encode>
std::function<void(result<T>)> answer_with(const http::responder& respond, Encode encode) {
  return [respond, encode = std::move(encode)](result<T> r) {
    respond(r ? response_of(encode(*r)) : http::problem(r.failure()));
  };
}

/// Of one of two functions:
///   (routed_request&) answers at once: with a response, a JSON object or text, or a result of one;
///   (routed_request&, const http::responder&) asks somebody, who then responds. If it returns a
///   result<void>, an error in it says that nobody was asked.
template <class Function>
route_handler handler_of(Function f) {
  return [f = std::move(f)](routed_request&& r, const http::responder& respond) {
    if constexpr (std::is_invocable_v<const Function&, routed_request&>) {
      auto answer = f(r);
      if constexpr (requires { answer.failure(); })
        respond(answer ? response_of(*std::move(answer)) : http::problem(answer.failure()));
      else
        respond(response_of(std::move(answer)));
    } else if constexpr (std::is_void_v<std::invoke_result_t<const Function&, routed_request&,
                                                             const http::responder&>>) {
      f(r, respond);
    } else if (const auto asked = f(r, respond); !asked) {
      respond(http::problem(asked.failure()));
    }
  };
}

} // namespace custos::gateway
