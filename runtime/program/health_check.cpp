#include "runtime/program/health_check.hpp"

namespace custos::runtime {

http::handler with_health_check(std::function<bool()> serves, http::handler rest) {
  return [serves = std::move(serves), rest = std::move(rest)](http::request&& request,
                                                              const http::responder& respond) {
    if (request.path != "/healthz" || (request.method != "GET" && request.method != "HEAD"))
      return rest(std::move(request), respond);
    const bool well = serves();
    http::response r;
    r.status = well ? 200 : 503;
    r.body = well ? R"({"status":"ok"})" : R"({"status":"unavailable"})";
    respond(std::move(r));
  };
}

} // namespace custos::runtime
