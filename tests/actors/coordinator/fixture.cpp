#include "tests/actors/coordinator/fixture.hpp"

#include "actors/coordinator/fan_out/fan_out_actor.hpp"
#include "cluster/config/image_file.hpp"
#include "messages/configuration/config_codec.hpp"
#include "messages/protocol/impact/consent.hpp"
#include "tests/actors/coordinator/released_privileges.hpp"

#include <utility>

namespace custos::coordinator {

std::optional<requirement> needed_for(const std::string& method, const std::string& pattern,
                                      const std::string& action) {
  static const rooms empty{coordinator_ports()};
  static const auto table = all_operations(empty);
  if (auto released = released_requirement(method, pattern, action))
    return released;
  const auto* const found = table.find(method, pattern, action);
  return found == nullptr ? std::nullopt : std::optional(found->needed);
}

} // namespace custos::coordinator

namespace custos::test {

namespace {

/// How a double is called. What it answers arrives as a step of its own: in between a test may kill
/// the coordinator.
coordinator::member_client client_of(caf::actor_system& system,
                                     std::shared_ptr<member_double> member,
                                     const std::string& url) {
  return [&system, member = std::move(member), url](http::call call,
                                                    const http::client::callback& done) {
    proxied_call asked{call.method, call.url, std::move(call.body), {}, call.timeout};
    for (auto& h : call.headers)
      asked.headers.emplace_back(std::move(h.name), std::move(h.value));
    member->calls.push_back(asked);
    if (member->silent)
      return;
    auto answer = member->away || (!member->only_at.empty() && member->only_at != url)
                      ? result<http::response>(make_error(errc::unavailable, "cannot be reached"))
                      : member->answer(asked);
    // The answer is an argument: CAF 0.17.6 looks into nothing where a function takes none.
    system.spawn(
        [](const http::client::callback& then, const result<http::response>& with) { then(with); },
        done, std::move(answer));
  };
}

std::shared_ptr<rocksdb::kv_store> copy_of(const rocksdb::kv_store& from) {
  auto out = rocksdb::make_memory_store();
  rocksdb::write_batch all;
  const auto entries = from.scan("").value();
  for (const auto& entry : entries)
    all.put(entry.key, entry.value);
  EXPECT_TRUE(out->write(all).ok());
  return out;
}

} // namespace

http::response member_double::answer(const proxied_call& c) {
  const auto id = std::find_if(c.headers.begin(), c.headers.end(),
                               [](const auto& h) { return h.first == "Custos-Operation-Id"; });
  if (id == c.headers.end() || c.path.rfind("/config/v1/", 0) != 0)
    return first_answer(c);
  if (const auto known = operations.find(id->second); known != operations.end())
    return known->second;
  auto r = first_answer(c);
  changes += r.status < 300 ? 1 : 0;
  for (auto* const node : cluster)
    if (r.status < 500) // The trouble of one node does not reach the replicated log.
      node->operations[id->second] = r;
  return r;
}

http::response member_double::first_answer(const proxied_call& c) {
  const auto path = c.path.substr(0, c.path.find('?'));
  for (const auto& asked : {c.path, path})
    if (const auto given = instead.find(c.method + " " + asked); given != instead.end())
      return given->second;
  if (auto of_host = host.answer(c))
    return *std::move(of_host);
  if (path == "/keys/v1/admin/impact")
    return json_answer(R"({"bound":0})");
  const std::string config = "/config/v1/";
  if (c.path.rfind(config, 0) != 0)
    return json_answer("{}");
  const auto name = path.substr(config.size());
  if (name.find('/') == std::string::npos)
    return json_answer(list(name, c.path.substr(path.size())));
  const auto found = objects.find(name);
  if (c.method == "PUT") {
    const auto create = std::pair<std::string, std::string>("If-None-Match", "*");
    if (found != objects.end() &&
        std::find(c.headers.begin(), c.headers.end(), create) != c.headers.end())
      return http::problem(make_error(errc::already_exists, "there is one of that name"));
    for (auto* const node : cluster)
      node->objects[name] = c.body;
    return json_answer(R"({"revision":1})");
  }
  if (found == objects.end())
    return http::problem(make_error(errc::not_found, "there is none of that name"));
  if (c.method == "DELETE") {
    for (auto* const node : cluster)
      node->objects.erase(name);
    return json_answer(R"({"revision":2})");
  }
  return json_answer("{\"object\":" + found->second + ",\"revision\":1}");
}

std::string member_double::list(const std::string& kind, const std::string& query) const {
  const std::string limit_is = "?limit=";
  const std::string after_is = "&after=";
  const auto behind = query.find(after_is);
  const auto after = behind == std::string::npos ? "" : query.substr(behind + after_is.size());
  const auto limit = query.empty() ? objects.size() : std::stoul(query.substr(limit_is.size()));
  constexpr std::size_t page_bytes_max = std::size_t{4} << 20;
  std::size_t size = 0;
  bj::array out;
  bj::object answer;
  for (const auto& [path, document] : objects) {
    if (path.rfind(kind + "/", 0) != 0)
      continue;
    const auto name = path.substr(kind.size() + 1);
    if (name <= after)
      continue;
    size += document.size();
    if (out.size() == limit || (size > page_bytes_max && !out.empty() && !query.empty())) {
      answer["next"] = out.back().at("name");
      break;
    }
    out.push_back(bj::object{{"name", bj::string(name)}, {"object", bj::parse(document)}});
  }
  answer["objects"] = std::move(out);
  return bj::serialize(answer);
}

coordinator_fixture::coordinator_fixture() {
  EXPECT_TRUE(known->add_cluster({"ta", coordinator::cluster_type::trust_authority}).ok());
  EXPECT_TRUE(known->add_cluster({"prod", coordinator::cluster_type::trusted}).ok());
  EXPECT_TRUE(known->add_cluster({"empty", coordinator::cluster_type::trust_authority}).ok());
  for (const auto* node : {"n1", "n2", "n3"}) {
    add("ta", node);
    for (const auto* peer : {"n1", "n2", "n3"})
      at(node).cluster.push_back(&at(peer));
  }
  for (const auto* host : {"h1", "h2", "h3"})
    add("prod", host);
  api = std::make_unique<coordinator::coordinator_api>(ports());
}

coordinator_fixture::~coordinator_fixture() = default;

void coordinator_fixture::add(const std::string& cluster, const std::string& id) {
  EXPECT_TRUE(known->add_member({id, cluster, "https://" + id + ":443", "PEM"}).ok());
}

void coordinator_fixture::restart() {
  tasks->close(); // the old one asks nobody any more
  gone_.push_back(std::move(api));
  store = disk.store(copy_of(*store));
  task_store = disk.store(copy_of(*task_store));
  known = coordinator::inventory::open(store).value();
  certified = coordinator::administrators::open(store, certified->configured()).value();
  tasks = coordinator::task_book::open(task_store, [] { return now; }).value();
  api = std::make_unique<coordinator::coordinator_api>(ports());
  api->resume();
}

coordinator_fixture::answers coordinator_fixture::start(
    const std::string& method, const std::string& path, const std::string& body,
    std::map<std::string, std::string, std::less<>> query, const crypto::certificate& peer) {
  http::request r;
  r.method = method;
  r.path = "/api" + path;
  r.body = body;
  r.query = std::move(query);
  r.peer = peer;
  if (confirms)
    r.headers.push_back({protocol::confirm_header, "yes"});
  r.remote = "192.0.2.7:40000";
  auto out = std::make_shared<std::vector<http::response>>();
  disk.beside([&] {
    api->handle(std::move(r), [out](http::response a) { out->push_back(std::move(a)); });
  });
  return out;
}

http::response coordinator_fixture::send(const std::string& method, const std::string& path,
                                         const std::string& body,
                                         std::map<std::string, std::string, std::less<>> query,
                                         const crypto::certificate& peer) {
  const auto out = start(method, path, body, std::move(query), peer);
  run();
  EXPECT_EQ(out->size(), 1U) << method << " " << path;
  return out->empty() ? http::response{} : out->front();
}

http::response coordinator_fixture::send_confirmed(
    const std::string& method, const std::string& path, const std::string& body,
    std::map<std::string, std::string, std::less<>> query, const crypto::certificate& peer) {
  const bool before = std::exchange(confirms, true);
  auto answer = send(method, path, body, std::move(query), peer);
  confirms = before;
  return answer;
}

std::string coordinator_fixture::send_task(const std::string& method, const std::string& path,
                                           const std::string& body) {
  const auto a = send(method, path, body, {{"vmw-task", "true"}});
  EXPECT_EQ(a.status, 202U) << a.body;
  const auto id = bj::parse(a.body);
  return id.is_string() ? std::string(id.as_string()) : std::string();
}

bj::value coordinator_fixture::value_of(const http::response& r) {
  auto parsed = json::parse_any(r.body);
  EXPECT_TRUE(parsed.ok()) << r.status << " " << r.body;
  return parsed.ok() ? *parsed : bj::value();
}

bj::object coordinator_fixture::object_of(const http::response& r) {
  const auto v = value_of(r);
  EXPECT_TRUE(v.is_object()) << r.body;
  return v.is_object() ? v.as_object() : bj::object{};
}

std::string coordinator_fixture::message_of(const http::response& r) {
  const auto o = object_of(r);
  return o.contains("messages")
             ? std::string(o.at("messages").at(0).at("default_message").as_string())
             : std::string();
}

crypto::certificate
coordinator_fixture::made_certificates::make(const std::string& name, bool is_ca,
                                             const crypto::key& key,
                                             const crypto::certificate* issuer) const {
  crypto::certificate_request r;
  r.common_name = name;
  r.is_ca = is_ca;
  r.client_auth = !is_ca;
  r.not_before = now - 60;
  r.not_after = now + 3600;
  return crypto::issue_certificate(r, key, ca_key, issuer).value();
}

const coordinator_fixture::made_certificates& coordinator_fixture::certificates() {
  static const made_certificates instance;
  return instance;
}

const std::shared_ptr<const coordinator::own_principal>& coordinator_fixture::own_principal() {
  static const auto instance = [] {
    const auto key = crypto::generate_p256().value();
    crypto::certificate_request r;
    r.common_name = "coordinator";
    r.not_before = now - 60;
    r.not_after = now + 3600;
    const auto signing = crypto::issue_certificate(r, key, key, nullptr).value();
    return std::make_shared<const coordinator::own_principal>(
        coordinator::principal_of("coordinator", {signing.pem(), key}, signing).value());
  }();
  return instance;
}

coordinator::coordinator_ports coordinator_fixture::ports() {
  coordinator::coordinator_ports p;
  p.known = known;
  p.tasks = tasks;
  p.fan_out = [this](coordinator::fan_out_order order,
                     std::function<void(coordinator::target_outcomes)> done) {
    coordinator::fan_out_call f;
    f.targets = targets_of(order.to);
    extra_times[order.call->url] = order.extra_time;
    f.call = std::move(order.call);
    f.limits.insists = order.insists && insists;
    f.run = std::move(order.run);
    f.settled = [this, settled = std::move(order.settled)](const coordinator::target_outcome& o) {
      disk.beside([&] { settled(o); });
    };
    coordinator::spawn_fan_out(system, std::move(f),
                               [this, done = std::move(done)](coordinator::target_outcomes o) {
                                 disk.beside([&] { done(std::move(o)); });
                               });
  };
  p.read_image = [](byte_view file) -> result<coordinator::image_document> {
    CUSTOS_TRY(const auto read, cluster::read_image_file(file));
    return coordinator::image_document{read.image.name, read.image.version,
                                       cluster::write_object(read.image)};
  };
  p.joining = joining;
  p.audit = [this](audit_record r) { audit.push_back(std::move(r)); };
  p.audit_log.records = [](const audit::record_query&, const auto& done) {
    done(std::string("{}"));
  };
  p.audit_log.state = [](const auto& done) { done(std::string("{}")); };
  p.events = events;
  p.access.certified = certified;
  p.principals = [this] { return certified->principals(); };
  p.anchors = {certificates().ca};
  p.access.users = users;
  p.access.sessions = sessions;
  p.access.attempts = std::make_shared<coordinator::login_attempts>();
  p.access.issuers = issuers;
  p.access.compute = [](const std::function<void()>& work) {
    work();
    return true;
  };
  p.actor = disk.port();
  p.resume_read = [this](const coordinator::job& work) { disk.beside(work); };
  p.own = own_principal();
  p.now = [] { return now; };
  return p;
}

std::vector<coordinator::fan_out_call::target>
coordinator_fixture::targets_of(const std::vector<coordinator::member>& members) {
  std::vector<coordinator::fan_out_call::target> out;
  out.reserve(members.size());
  for (const auto& m : members)
    out.push_back({m.id, client_of(system, state_of(m.id), m.url)});
  return out;
}

std::shared_ptr<member_double> coordinator_fixture::state_of(const std::string& id) {
  auto& slot = members_[id];
  if (!slot)
    slot = std::make_shared<member_double>();
  return slot;
}

void coordinator_fixture::expect_error(const http::response& r, unsigned status,
                                       const std::string& type, const std::string& field,
                                       const std::string& what) {
  EXPECT_EQ(r.status, status) << what << r.body;
  const auto o = object_of(r);
  ASSERT_TRUE(o.contains("error_type") && o.contains("messages")) << what << r.body;
  EXPECT_EQ(o.at("error_type").as_string(), type) << what << r.body;
  const auto& message = o.at("messages").at(0).as_object();
  const auto& args = message.at("args").as_array();
  EXPECT_EQ(args.empty() ? std::string() : std::string(args.at(0).as_string()), field)
      << what << r.body;
  EXPECT_FALSE(message.at("default_message").as_string().empty()) << what;
}

} // namespace custos::test
