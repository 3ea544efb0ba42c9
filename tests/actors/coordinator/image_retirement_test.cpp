// Versions of an image retire by themselves, and hosts never lose the one that they run.

#include "actors/coordinator/rounds.hpp"
#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::image_retirement_tests {

namespace {

namespace bj = boost::json;

constexpr std::int64_t day = 86400;
const std::string images = "/vcenter/trusted-infrastructure/trust-authority-clusters/ta/"
                           "attestation/os/linux/base-images";

class image_retirement_test : public test::coordinator_fixture {
protected:
  image_retirement_test() {
    for (const auto& id : nodes()) {
      at(id).objects["base-images/web"] = R"({"version":"9"})";
      at(id).objects["base-images/web-10"] = R"({"version":"10","version_of":"web"})";
      at(id).instead["GET /attestation/v1/hosts"] = test::json_answer(R"({"hosts":[]})");
      reports(id, now - 30 * day);
    }
  }
  /// The newest version has not been used for even longer than the old one.
  void reports(const std::string& node, std::int64_t old_used, bool newest_is_enforced = true) {
    at(node).instead["GET /attestation/v1/images"] = test::json_answer(
        bj::serialize(bj::array{bj::object{{"name", "web"},
                                           {"version", "9"},
                                           {"retire_after_days", 30},
                                           {"last_attested", old_used}},
                                bj::object{{"name", "web-10"},
                                           {"version", "10"},
                                           {"version_of", "web"},
                                           {"audit_only", !newest_is_enforced},
                                           {"retire_after_days", 30},
                                           {"last_attested", now - 90 * day}}}));
  }
  bool old_version_stays() {
    coordinator::retire_images(api->context());
    run();
    EXPECT_TRUE(at("n1").objects.contains("base-images/web-10"));
    return at("n1").objects.contains("base-images/web");
  }
  bj::object patched(const std::string& change) {
    EXPECT_LT(send("PATCH", images + "/web-10", change).status, 300U);
    return bj::parse(at("n1").objects["base-images/web-10"]).as_object();
  }
};

} // namespace

TEST_F(image_retirement_test, an_unused_version_is_deleted_and_audited) {
  EXPECT_FALSE(old_version_stays());
  EXPECT_EQ(audit.back().action, "custos:BaseImages.retire");
  EXPECT_EQ(audit.back().object, "ta/web");
}

TEST_F(image_retirement_test, the_latest_use_at_any_node_counts) {
  reports("n3", now - 30 * day + 1);
  EXPECT_TRUE(old_version_stays());
}

TEST_F(image_retirement_test, nothing_is_deleted_on_incomplete_knowledge) {
  at("n3").away = true;
  EXPECT_TRUE(old_version_stays());
  at("n3").away = false;
  for (const auto& id : nodes())
    reports(id, 0);
  EXPECT_TRUE(old_version_stays());
}

TEST_F(image_retirement_test, a_host_keeps_its_last_version_whatever_its_state) {
  at("n2").instead["POST /keys/v1/admin/impact"] =
      test::json_answer(R"({"bound":1,"groups":[{"effect":{"ran_image":true},"hosts":["h1"]}]})");
  EXPECT_TRUE(old_version_stays());
}

TEST_F(image_retirement_test, an_audit_only_version_replaces_nothing) {
  for (const auto& id : nodes())
    reports(id, now - 60 * day, false);
  EXPECT_TRUE(old_version_stays());
}

TEST_F(image_retirement_test, only_a_newer_version_inherits_the_setting) {
  EXPECT_EQ(patched(R"({"retire_after_days":30})").at("retire_after_days"), 30);
  for (const std::string version : {"8", "11"}) {
    send("POST", images,
         R"({"name":"web","version":")" + version +
             R"(","pcrs":[{"pcr":0,"form":"exact","values":[")" + std::string(64, 'a') + "\"]}]}",
         {{"action", "import"}});
    const auto stored = bj::parse(at("n1").objects.at("base-images/web-" + version));
    EXPECT_EQ(stored.as_object().contains("retire_after_days"), version == "11");
  }
  EXPECT_FALSE(patched(R"({"retire_after_days":null})").contains("retire_after_days"));
}

TEST_F(image_retirement_test, approvals_of_secure_boot_updates_add_up) {
  patched(R"({"secure_boot_updates":{"certificates":["A"],"revocations":true}})");
  EXPECT_EQ(patched(R"({"secure_boot_updates":{"certificates":["B","A"],"revocations":false}})")
                .at("secure_boot_updates"),
            bj::parse(R"({"certificates":["A","B"],"revocations":true})"));
  EXPECT_FALSE(patched(R"({"secure_boot_updates":null})").contains("secure_boot_updates"));
}

} // namespace custos::coordinator::image_retirement_tests
