#include "runtime/host/host_join.hpp"

#include "actors/protocol/contract_error.hpp"
#include "actors/protocol/join_token.hpp"
#include "adapters/crypto/secret_encoding.hpp"
#include "runtime/program/log.hpp"

#include <boost/json.hpp>

namespace custos::runtime {

namespace bj = boost::json;

namespace {

const std::string hosts = "/api/custos/v1/hosts";
constexpr std::chrono::milliseconds join_timeout{10000};
/// The coordinator configures the host before it answers.
constexpr std::chrono::milliseconds configure_timeout{45000};

using finished = std::function<void(result<host_membership>)>;

result<host_membership> read_answer(const std::string& body, std::string coordinator) {
  CUSTOS_TRY(auto o, json::parse_object(body));
  host_membership m;
  m.coordinator = std::move(coordinator);
  CUSTOS_TRY(m.cluster, o.string("cluster", membership_text_bytes_max));
  CUSTOS_TRY(m.management_ca, o.string("management_ca", membership_pem_bytes_max));
  CUSTOS_TRY(m.manager, o.string("manager", membership_text_bytes_max));
  return m;
}

/// Now that the coordinator is obeyed, it can do its part.
void ask_for_configuration(const std::shared_ptr<http::client>& client, const std::string& name,
                           const host_membership& m, const finished& done) {
  http::call call("POST", m.coordinator + hosts + "/" + name + "/configuration");
  call.timeout = configure_timeout;
  client->send(std::move(call), [client, m, done](const result<http::response>& answer) {
    if (answer && answer->status < 300)
      return done(m);
    auto why = answer ? protocol::error_of_contract(*answer) : answer.failure();
    why.message = "the host is a member of " + m.cluster +
                  " now, but the coordinator has not configured it; `custos services remediate` "
                  "does: " +
                  why.message;
    done(std::move(why));
  });
}

} // namespace

void join_coordinator(http::io_pool& pool, host_managers& managers, const joining_host& host,
                      std::string_view token, finished done) {
  const auto parsed = protocol::parse_join_token(token);
  if (!parsed)
    return done(parsed.failure());
  if (auto may = managers.may_join(parsed->url); !may)
    return done(may.failure());
  http::client_options o;
  o.pinned = {parsed->ca_fingerprint};
  o.identity = host.identity;
  auto made = http::client::create(pool, std::move(o));
  if (!made)
    return done(made.failure());
  const auto client = *std::move(made);
  http::call call("POST", parsed->url + hosts);
  call.timeout = join_timeout;
  // Built piece by piece: a JSON value would leave the secret behind.
  const auto secret = crypto::base64url_of(parsed->secret);
  call.body.append(R"({"secret":")").append(as_text(secret.reveal_secret())).append(R"(","host":)");
  call.body.append(bj::serialize(bj::string(host.name))).append(R"(,"url":)");
  call.body.append(bj::serialize(bj::string(host.url))).append("}");
  client->send(std::move(call), [client, &managers, name = host.name, url = parsed->url,
                                 done = std::move(done)](const result<http::response>& answer) {
    if (!answer)
      return done(answer.failure());
    if (answer->status >= 300)
      return done(protocol::error_of_contract(*answer));
    auto m = read_answer(answer->body, url);
    if (m)
      if (auto joined = managers.join(*m); !joined)
        m = joined.failure();
    if (!m)
      return done(m.failure());
    ask_for_configuration(client, name, *m, done);
  });
}

std::string host_url(const std::string& address, std::uint16_t port) {
  const bool v6 = address.find(':') != std::string::npos;
  return "https://" + (v6 ? "[" + address + "]" : address) + ":" + std::to_string(port);
}

void answer_join(http::io_pool& pool, host_managers& managers, joining_host self,
                 json::object& asked, const local_responder& respond) {
  const auto token = asked.secret_string("token", membership_text_bytes_max);
  if (!token)
    return respond(error_line(token.failure()));
  auto url = asked.optional_string("url", membership_text_bytes_max);
  if (url)
    if (auto all = asked.finish(); !all)
      url = all.failure();
  if (!url)
    return respond(error_line(url.failure()));
  if (*url)
    self.url = **url;
  join_coordinator(
      pool, managers, self, as_text(token->reveal_secret()),
      [respond](const result<host_membership>& m) {
        if (!m) {
          log_warning("host.join_failed", {{"detail", m.failure().message}});
          return respond(error_line(m.failure()));
        }
        log_info("host.joined", {{"cluster", m->cluster}, {"coordinator", m->coordinator}});
        const bj::object told{{"cluster", m->cluster}, {"coordinator", m->coordinator}};
        respond(crypto::secret_bytes(as_bytes(bj::serialize(told))));
      });
}

} // namespace custos::runtime
