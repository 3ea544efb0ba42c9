// Who may call with a certificate: given, listed and taken away at coordinator and nodes.

#include "actors/coordinator/rounds.hpp"
#include "messages/protocol/key_list.hpp"
#include "tests/actors/coordinator/fixture.hpp"

#include <algorithm>

namespace custos::test {

namespace {

const std::string administrators = "/custos/v1/administrators";

class administrator_test : public coordinator_fixture {
protected:
  administrator_test() {
    for (const auto& id : nodes()) {
      at(id).objects["principals/alice"] = R"({"role":"administrator"})";
      at(id).objects["principals/coordinator"] = R"({"role":"administrator"})";
    }
    answer_with(ann);
  }
  void answer_with(const crypto::certificate& issued) {
    at("n1").instead["POST /cluster/v1/certificates"] =
        json_answer(bj::serialize(bj::object{{"certificate", issued.pem()}}), 201);
  }
  http::response add_person(const std::string& name, const std::string& role) {
    return send("POST", administrators,
                bj::serialize(bj::object{{"name", name}, {"role", role}, {"csr", "CSR"}}), of_ta);
  }
  http::response remove(const std::string& name, bool force = false) {
    auto query = of_ta;
    if (force)
      query["force"] = "true";
    return send_confirmed("DELETE", administrators + "/" + name, "", query);
  }
  bj::object listed(const std::string& name) {
    const auto all = value_of(send("GET", administrators, "", of_ta));
    for (const auto& one : all.as_array())
      if (one.at("name").as_string() == name)
        return one.as_object();
    return {};
  }
  unsigned status_for(const crypto::certificate& who) {
    return send("GET", "/custos/v1/users", "", {}, who).status;
  }

  const std::map<std::string, std::string, std::less<>> of_ta{{"cluster", "ta"}};
  crypto::certificate ann =
      certificates().make("ann", false, crypto::generate_p256().value(), &certificates().ca);
};

} // namespace

TEST_F(administrator_test, are_accepted_at_once_and_after_a_restart) {
  EXPECT_EQ(status_for(ann), 403U);
  const auto made = add_person("ann", "auditor");
  ASSERT_EQ(made.status, 201U) << made.body;
  EXPECT_TRUE(object_of(made).at("accepted_by_coordinator").as_bool());
  EXPECT_EQ(object_of(made).at("certificate").as_string(), ann.pem());
  EXPECT_EQ(at("n2").objects.at("principals/ann"), R"({"role":"auditor"})");
  EXPECT_EQ(status_for(ann), 200U);
  EXPECT_EQ(send("PUT", "/custos/v1/roles/own", R"({"privileges":[]})", {}, ann).status, 403U);
  restart();
  EXPECT_EQ(status_for(ann), 200U);
  const auto about = listed("ann");
  EXPECT_EQ(about.at("role").as_string(), "auditor");
  EXPECT_EQ(about.at("source").as_string(), "added");
  EXPECT_TRUE(about.contains("since") && about.contains("certificate_expires"));
  expect_error(add_person("ann", "administrator"), 400, "ALREADY_EXISTS", "/name");
}

TEST_F(administrator_test, lose_their_access_at_coordinator_and_nodes) {
  ASSERT_EQ(add_person("ann", "administrator").status, 201U);
  EXPECT_EQ(remove("ann").status, 204U);
  EXPECT_EQ(status_for(ann), 403U);
  EXPECT_FALSE(at("n1").objects.contains("principals/ann"));
  EXPECT_EQ(send("DELETE", administrators + "/ann", "", of_ta).status, 204U) << "it is done";
  expect_error(remove("anne"), 404, "NOT_FOUND", "name");
  EXPECT_EQ(remove("audrey").status, 204U) << "whom the options name";
  EXPECT_EQ(status_for(certificates().auditor), 403U);
  EXPECT_EQ(listed("audrey").at("role").as_string(), "none");
}

TEST_F(administrator_test, are_not_taken_away_by_mistake) {
  expect_error(remove("alice"), 400, "INVALID_ARGUMENT", "", "it is who asks");
  ASSERT_EQ(add_person("ann", "administrator").status, 201U);
  const auto by_ann = [&](const std::string& name) {
    return send_confirmed("DELETE", administrators + "/" + name, "", of_ta, ann);
  };
  EXPECT_EQ(by_ann("alice").status, 204U);
  EXPECT_EQ(remove("ann").status, 403U) << "alice is nobody any more";
  expect_error(by_ann("coordinator"), 403, "UNAUTHORIZED", "name", "it calls the nodes");
  expect_error(by_ann("ann"), 400, "INVALID_ARGUMENT", "");
}

TEST_F(administrator_test, are_refused_by_the_coordinator_while_no_node_answers) {
  ASSERT_EQ(add_person("ann", "administrator").status, 201U);
  for (const auto& id : nodes())
    at(id).away = true;
  EXPECT_EQ(status_for(ann), 200U);
  EXPECT_EQ(listed("ann").at("role_at_nodes").as_string(), "unknown");
  const auto asked = send("DELETE", administrators + "/ann", "", of_ta);
  EXPECT_THAT(message_of(asked), testing::HasSubstr("only the coordinator"));
  EXPECT_EQ(status_for(ann), 200U);
  const auto half = remove("ann");
  EXPECT_EQ(half.status, 503U);
  EXPECT_THAT(message_of(half), testing::HasSubstr("repeat"));
  EXPECT_EQ(status_for(ann), 403U);
  for (const auto& id : nodes())
    at(id).away = false;
  EXPECT_EQ(remove("ann").status, 204U);
  EXPECT_FALSE(at("n1").objects.contains("principals/ann"));
}

TEST_F(administrator_test, of_another_authority_are_said_not_to_be_accepted) {
  const auto other_key = crypto::generate_p256().value();
  const auto other_ca = certificates().make("other", true, other_key, nullptr);
  answer_with(other_ca);
  const auto made = add_person("max", "administrator");
  ASSERT_EQ(made.status, 201U) << made.body;
  EXPECT_FALSE(object_of(made).at("accepted_by_coordinator").as_bool());
  EXPECT_EQ(listed("max").at("role_at_coordinator").as_string(), "none");
  EXPECT_EQ(listed("max").at("role_at_nodes").as_string(), "administrator");
}

TEST_F(administrator_test, tell_nodes_who_asked) {
  ASSERT_EQ(add_person("ann", "auditor").status, 201U);
  const auto& calls = at("n1").calls;
  const auto put =
      std::find_if(calls.begin(), calls.end(), [](const auto& c) { return c.method == "PUT"; });
  ASSERT_NE(put, calls.end());
  const auto value = [&](const std::string& name) {
    for (const auto& [key, text] : put->headers)
      if (key == name)
        return text;
    return std::string();
  };
  EXPECT_EQ(value("Custos-On-Behalf-Of"), crypto::base64url(as_bytes("alice")));
  ASSERT_FALSE(audit.empty());
  EXPECT_EQ(audit.back().action, "custos:Administrators.create");
  EXPECT_EQ(audit.back().object, "ann");
  const auto details = audit::config_change_of(audit.back().detail);
  EXPECT_EQ(details.task, value("Custos-Task"));
  ASSERT_EQ(details.members.size(), 2U);
  EXPECT_EQ(details.members.front().to, "auditor");
  EXPECT_EQ(details.members.back().member, "key_id");
}

TEST_F(administrator_test, a_withdrawal_that_cannot_be_repeated_gets_one_record_per_outage) {
  withdrawal ended;
  ended.name = api->context().own->connection_name;
  ended.keys = {std::string(64, 'a')};
  ASSERT_TRUE(certified->withdraw(ended));
  coordinator::rounds periodic(api->context());
  const auto records_after_round = [&](bool are_nodes_away) {
    for (const auto& id : nodes())
      at(id).away = are_nodes_away;
    periodic.run();
    run();
    return std::ranges::count(audit, "custos:Coordinators.repeatWithdrawal", &audit_record::action);
  };
  EXPECT_EQ(records_after_round(true), 1);
  EXPECT_EQ(records_after_round(true), 1);
  EXPECT_EQ(records_after_round(false), 1);
  EXPECT_EQ(records_after_round(true), 2);
}

TEST_F(administrator_test, a_persons_key_that_the_nodes_do_not_withdraw_gets_one_record) {
  const std::string key_id(64, 'a');
  withdrawal ended;
  ended.name = "alice";
  ended.keys = {key_id};
  ASSERT_TRUE(certified->withdraw(ended));
  protocol::key_list list{.is_kept = true};
  list.keys.push_back({protocol::accepted_key_name("alice", key_id), "alice", key_id});
  for (const auto& id : nodes()) {
    at(id).instead[std::string("GET ") + protocol::key_list_path] =
        json_answer(bj::serialize(protocol::encode(list)));
    at(id).instead["PUT /config/v1/withdrawals/alice"] = json_answer("{}", 503);
  }
  coordinator::rounds periodic(api->context());
  for (int round = 0; round < 2; ++round) {
    periodic.run();
    run();
  }
  EXPECT_EQ(std::ranges::count_if(audit,
                                  [](const audit_record& one) {
                                    return one.action == "custos:Coordinators.repeatWithdrawal" &&
                                           one.object == "alice";
                                  }),
            1);
}

} // namespace custos::test
