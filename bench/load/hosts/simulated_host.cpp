#include "bench/load/hosts/simulated_host.hpp"

#include "actors/host/tpm/logs.hpp"
#include "messages/protocol/host_report.hpp"
#include "tests/unit/adapters/tpm/ek_certificate_maker.hpp"
#include "tests/unit/adapters/tpm/tpm_bytes.hpp"

#include <boost/json.hpp>

namespace custos::host_fleet {

namespace bj = boost::json;

namespace {

constexpr std::int64_t life_s = 10LL * 365 * 24 * 3600;
constexpr std::int64_t skew_s = 300;
constexpr std::int64_t token_life_s = 3600;

http::response json_answer(const bj::object& o) {
  http::response r;
  r.body = bj::serialize(o);
  return r;
}

} // namespace

result<simulated_host> simulated_host::create(std::string name, std::string address,
                                              std::int64_t now) {
  simulated_host out;
  CUSTOS_TRY(out.key_, crypto::generate_p256());
  crypto::certificate_request request;
  request.common_name = name;
  request.server_auth = true;
  request.ip_addresses = {address};
  request.not_before = now - skew_s;
  request.not_after = now + life_s;
  CUSTOS_TRY(out.certificate_, crypto::issue_certificate(request, out.key_, out.key_, nullptr));
  out.name_ = std::move(name);
  out.address_ = std::move(address);
  return out;
}

behaviour simulated_host::next(const std::string& method) {
  if (!behaviour_.on.empty() && behaviour_.on != method)
    return {};
  if (behaviour_.times_left && *behaviour_.times_left == 0)
    return {};
  if (behaviour_.times_left)
    --*behaviour_.times_left;
  return behaviour_;
}

http::response simulated_host::applied(std::int64_t now_ms, bool changed) {
  applied_.push_back({now_ms, kept_.services.revision, kept_.fingerprint, !changed});
  return json_answer({{"revision", kept_.services.revision},
                      {"fingerprint", kept_.fingerprint},
                      {"changed", changed}});
}

http::response simulated_host::put_services(const std::string& body, std::int64_t now_ms,
                                            machines& all) {
  if (body != all.change_text) {
    auto asked = host::read_apply(body);
    if (!asked)
      return http::problem(asked.failure());
    all.change = *std::move(asked);
    all.change_text = body;
  }
  auto to = host::application_of(kept_, all.change, now_ms / 1000);
  if (!to)
    return http::problem(to.failure());
  kept_ = std::move(to->next);
  return applied(now_ms, to->changed);
}

host_status simulated_host::status(std::int64_t now_s) const {
  host_status s;
  s.host = name_;
  s.services_revision = kept_.services.revision;
  s.services_fingerprint = kept_.fingerprint;
  s.state = kept_.services.attestation.empty() ? "unconfigured" : "attested";
  if (s.state == "attested") {
    s.last_attested = now_s;
    s.token_expires = now_s + token_life_s;
  }
  return s;
}

result<bj::object> simulated_host::tpm(const machines& all) {
  CUSTOS_TRY(const auto ek, crypto::generate_p256());
  CUSTOS_TRY(const auto ak, crypto::generate_p256());
  CUSTOS_TRY(const auto area, tpm::parse_public(tpm::test::ecc_public(ak, {})));
  const auto certificate = tpm::test::make_ek_certificate(ek, all.maker_key, all.maker);
  return bj::object{
      {"ek_certificate", certificate.pem()},
      {"ek_intermediates", bj::array{}},
      {"ek_public", crypto::base64url(tpm::test::ecc_public(ek, tpm::test::ek_template()))},
      {"ak_name", crypto::hex(area.name)}};
}

http::response simulated_host::answer(const std::string& method, const std::string& path,
                                      const std::string& body, std::int64_t now_ms, machines& all) {
  const auto asked = method + " " + path;
  ++requests_[asked];
  if (asked == "PUT /host/v1/services")
    return put_services(body, now_ms, all);
  if (asked == "DELETE /host/v1/services") {
    const bool changed = kept_.fingerprint != host::applied_services{}.fingerprint;
    wipe();
    return applied(now_ms, changed);
  }
  if (asked == "GET /host/v1/services")
    return json_answer(host::shown_services(kept_));
  if (asked == "GET /host/v1/status" || asked == "POST /host/v1/attest")
    return json_answer(protocol::encode(protocol::report_of(status(now_ms / 1000))));
  if (asked == "GET /host/v1/tpm") {
    if (tpm_.empty()) {
      const auto made = tpm(all);
      if (!made)
        return http::problem(made.failure());
      tpm_ = bj::serialize(*made);
    }
    http::response out;
    out.body = tpm_;
    return out;
  }
  if (asked == "GET /host/v1/event-log") {
    const auto log = host::read_event_log(all.event_log);
    return log ? json_answer({{"event_log", crypto::base64url(*log)}})
               : http::problem(log.failure());
  }
  return http::problem(make_error(errc::not_found, "there is no such resource"));
}

bj::object simulated_host::report() const {
  bj::array done;
  for (const auto& a : applied_)
    done.push_back(bj::object{{"at_ms", a.at_ms},
                              {"revision", a.revision},
                              {"fingerprint", a.fingerprint},
                              {"repeated", a.repeated}});
  bj::object asked;
  for (const auto& [what, count] : requests_)
    asked[what] = count;
  return {{"host", name_},
          {"behaviour", to_string(behaviour_)},
          {"revision", kept_.services.revision},
          {"fingerprint", kept_.fingerprint},
          {"applied", std::move(done)},
          {"requests", std::move(asked)},
          {"refused", refused_},
          {"connections", connections_}};
}

void simulated_host::forget() {
  applied_.clear();
  requests_.clear();
  refused_ = 0;
  connections_ = 0;
}

} // namespace custos::host_fleet
