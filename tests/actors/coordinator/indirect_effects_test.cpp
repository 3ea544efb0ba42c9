// Calls that need more than the privilege of their row, because of what they cause.

#include "tests/actors/coordinator/authority_fixture.hpp"

namespace custos::test {

namespace {

using coordinator::privilege;
using testing::HasSubstr;

class indirect_effects_test : public authority_fixture {
protected:
  indirect_effects_test() {
    EXPECT_TRUE(users->put_role("tested", *coordinator::built_in_privileges("NoTrustedAdmin")));
    EXPECT_TRUE(users->add({"ann", {"tested"}, coordinator::dummy_password_record(), now, now}));
    auto given = ports();
    given.client_certificate = certificates().administrator; // any certificate of the cluster's CA
    api = std::make_unique<coordinator::coordinator_api>(std::move(given));
  }
  void grant(privilege more) {
    auto may = users->may({"tested"});
    may.add(more);
    EXPECT_TRUE(users->put_role("tested", may));
  }
  http::response ask(const std::string& method, const std::string& path, const bj::object& body) {
    http::request r;
    r.method = method;
    r.path = "/api/custos/v1" + path;
    r.body = bj::serialize(body);
    r.headers.push_back({"Vmware-Api-Session-Id", sessions->open("ann", now).value()});
    if (confirms)
      r.headers.push_back({"Custos-Confirm", "yes"});
    http::response out;
    out.status = 0;
    disk.beside(
        [&] { api->handle(std::move(r), [&out](http::response a) { out = std::move(a); }); });
    run();
    return out;
  }
  /// Expects that the call is refused and audited, and that it succeeds with `missing`.
  void expect_needs(privilege missing, const std::string& method, const std::string& path,
                    const bj::object& body = {}) {
    const auto before = users->may({"tested"});
    const auto refused = ask(method, path, body);
    EXPECT_EQ(refused.status, 403U) << path << refused.body;
    EXPECT_THAT(refused.body, HasSubstr(std::string(to_string(missing)))) << path;
    EXPECT_EQ(audit.back().actor + " " + audit.back().outcome, "ann forbidden") << path;
    grant(missing);
    const auto allowed = ask(method, path, body);
    EXPECT_EQ(allowed.status / 100, 2U) << path << allowed.body;
    EXPECT_TRUE(users->put_role("tested", before));
  }
  static bj::object place(const std::string& url, const crypto::certificate& certificate,
                          const std::string& id = {}) {
    bj::object out{{"url", bj::string(url)}, {"certificate", bj::string(certificate.pem())}};
    if (!id.empty())
      out["id"] = id;
    return out;
  }
  void store_at_nodes(const std::string& name, const std::string& document) {
    for (const auto& id : nodes())
      at(id).objects[name] = document;
  }

  static constexpr auto hosts = privilege::manage_trusted_hosts;
  const crypto::certificate& ca = certificates().ca;
  const crypto::certificate& own = certificates().stranger;
};

} // namespace

TEST_F(indirect_effects_test, nodes_and_their_clusters_are_not_ordinary_inventory) {
  expect_needs(hosts, "POST", "/clusters", {{"id", "other"}, {"type", "trust-authority"}});
  expect_needs(hosts, "POST", "/clusters/other/members", place("https://m1", ca, "m1"));
  expect_needs(hosts, "PUT", "/clusters/ta/configuration/members/n1", place("https://x", ca));
  expect_needs(hosts, "DELETE", "/clusters/ta/members/n2");
}

TEST_F(indirect_effects_test, a_node_outside_the_clusters_ca_needs_every_privilege_over_trust) {
  grant(hosts);
  auto bundle = place("https://x", ca, "a0");
  bundle["certificate"] = ca.pem() + own.pem();
  EXPECT_EQ(ask("POST", "/clusters/ta/members", {{"members", bj::array{bundle}}}).status, 403U);
  grant(privilege::configure_host_certificates);
  grant(privilege::configure_host_metadata);
  expect_needs(privilege::manage_kms_trust, "PUT", "/clusters/ta/configuration/members/n1",
               place("https://x", own));
}

TEST_F(indirect_effects_test, hosts_are_added_and_moved_freely_while_enrolment_is_open) {
  EXPECT_EQ(ask("POST", "/clusters", {{"id", "lab"}, {"type", "trusted"}}).status, 201U);
  EXPECT_EQ(ask("POST", "/clusters/lab/members", place("https://h9", own, "h9")).status, 201U);
  EXPECT_EQ(ask("PUT", "/clusters/lab/configuration/members/h9", place("https://x", own)).status,
            204U);
  EXPECT_EQ(ask("POST", "/clusters/lab/join-tokens", {{"url", "https://c"}}).status, 201U);
}

TEST_F(indirect_effects_test, closed_enrolment_guards_new_hosts_and_join_tokens) {
  store_at_nodes("settings/settings", R"({"open_enrolment": false})");
  confirms = true;
  expect_needs(hosts, "POST", "/clusters/prod/members", place("https://h9", own, "h9"));
  expect_needs(hosts, "POST", "/clusters/prod/join-tokens", {{"url", "https://c"}});
}

TEST_F(indirect_effects_test, no_host_is_added_while_the_enrolment_setting_cannot_be_read) {
  at("n1").away = at("n2").away = at("n3").away = true;
  EXPECT_GE(ask("POST", "/clusters/prod/members", place("https://h9", own, "h9")).status, 500U);
  EXPECT_EQ(known->members("prod").size(), 3U);
}

TEST_F(indirect_effects_test, no_other_machine_takes_the_place_of_a_host) {
  ASSERT_TRUE(known->add_cluster({"lab", coordinator::cluster_type::trusted}));
  expect_needs(hosts, "POST", "/clusters/lab/members", place("https://x", ca, "h1"));
  expect_needs(hosts, "PUT", "/clusters/prod/configuration/members/h2", place("https://h2", own));
  expect_needs(hosts, "POST", "/clusters/lab/members", place("https://alias", own, "h9"));
  expect_needs(hosts, "PUT", "/clusters/lab/configuration/members/h1", place("https://y", ca));
  expect_needs(hosts, "DELETE", "/clusters/prod/members/h3");
}

TEST_F(indirect_effects_test, a_rename_across_a_pattern_changes_access_to_keys) {
  store_at_nodes("key-providers/disk",
                 R"({"access": {"hosts": ["h1"], "host_patterns": ["db-*"]}})");
  store_at_nodes("host-groups/web", R"({"hosts": ["web-*"]})");
  expect_needs(hosts, "POST", "/clusters/prod/members/h1/rename", {{"id", "db-1"}});
  grant(hosts);
  const auto keys = privilege::manage_kms_trust;
  expect_needs(keys, "POST", "/clusters/prod/members/h2/rename", {{"id", "db-2"}});
  expect_needs(keys, "POST", "/clusters/prod/members/h3/rename", {{"id", "web-3"}});
  expect_needs(keys, "POST", "/clusters/prod/members/web-3/rename", {{"id", "h3"}});
}

TEST_F(indirect_effects_test, settings_neither_enable_a_cluster_nor_open_its_enrolment) {
  grant(privilege::configure_host_certificates);
  const std::string some = "/trust-authority-clusters/ta/attestation/settings";
  const std::string whole = "/trust-authority-clusters/ta/configuration/settings/settings";
  for (const std::string name : {"services_enabled", "open_enrolment"}) {
    const auto off = "{\"" + name + "\": false}";
    store_at_nodes("settings/settings", off);
    EXPECT_EQ(ask("PATCH", some, {{"require_crls", true}}).status, 204U);
    expect_needs(hosts, "PATCH", some, {{name, true}});
    store_at_nodes("settings/settings", off);
    EXPECT_EQ(ask("PUT", whole, {{"require_crls", true}}).status, 204U);
    EXPECT_EQ(boost::json::parse(at("n1").objects["settings/settings"]).at(name), false);
    expect_needs(hosts, "PUT", whole, {{name, true}});
    store_at_nodes("settings/settings", off);
    expect_needs(hosts, "DELETE", whole);
  }
}

} // namespace custos::test
