// Base images in the contract's own words; they are those of os/linux/base-images.

#include "tests/actors/coordinator/fixture.hpp"

namespace custos::coordinator::esx_image_tests {

namespace {

namespace bj = boost::json;

const std::string images =
    "/vcenter/trusted-infrastructure/trust-authority-clusters/ta/attestation/os/esx/base-images";

class esx_image_test : public test::coordinator_fixture {
protected:
  static std::string blob(const std::string& file) {
    return bj::serialize(bj::string(crypto::base64(as_bytes(file))));
  }
  static std::string image(const std::string& name, const std::string& version) {
    return R"({"name":")" + name + R"(","version":")" + version +
           R"(","pcrs":[{"pcr":0,"form":"exact","values":[")" + std::string(64, 'a') + "\"]}]}";
  }
  http::response import(const std::string& body, const std::string& action = "import-from-imgdb") {
    return send("POST", images, body, {{"action", action}});
  }
};

} // namespace

TEST_F(esx_image_test, are_imported_version_by_version) {
  const auto first = import(blob(image("web", "12.8")));
  ASSERT_EQ(first.status, 201U) << first.body;
  EXPECT_EQ(value_of(first).as_string(), "web-12.8");
  EXPECT_EQ(value_of(import(blob(image("web", "12.9")))).as_string(), "web-12.9");
  EXPECT_EQ(value_of(import(blob(image("db-1", "1")))).as_string(), "db-1");
  for (const auto& id : nodes())
    EXPECT_EQ(bj::parse(at(id).objects["base-images/web-12.8"]).at("version"), "12.8") << id;
  EXPECT_EQ(bj::parse(at("n1").objects["base-images/web-12.9"]).at("version_of"), "web");
  EXPECT_FALSE(bj::parse(at("n1").objects["base-images/db-1"]).as_object().contains("version_of"));
  expect_error(import(blob(image("web", "12.8"))), 400, "ALREADY_EXISTS", "name");
  EXPECT_EQ(value_of(send("GET", images)),
            bj::parse(R"([{"version":"db-1","display_name":"db 1","health":"OK"},
                          {"version":"web-12.8","display_name":"web 12.8","health":"OK"},
                          {"version":"web-12.9","display_name":"web 12.9","health":"OK"}])"));
}

TEST_F(esx_image_test, are_refused_when_they_are_no_image_file) {
  for (const auto& body : std::vector<std::string>{
           "", "{}", "7", "\"not base64!\"", blob("no image"), blob(""), blob(image("a/b", "1")),
           blob(image(std::string(100, 'n'), std::string(100, 'v')))})
    expect_error(import(body), 400, "INVALID_ARGUMENT", "imgdb", body.substr(0, 60));
  expect_error(import(blob(image("web", "1")), "import"), 400, "INVALID_ARGUMENT", "action");
  expect_error(send("POST", images, blob(image("web", "1"))), 400, "INVALID_ARGUMENT", "action");
  EXPECT_EQ(at("n1").count("PUT"), 0U);
}

TEST_F(esx_image_test, are_listed_by_what_is_asked_for) {
  for (const auto& id : nodes()) {
    at(id).objects["base-images/web"] = R"({"version":"12","pcrs":[]})";
    at(id).objects["base-images/odd"] = R"({"version":7})";
  }
  at("n3").objects["base-images/web"] = R"({"version":"13","pcrs":[]})";
  const auto names = [&](std::map<std::string, std::string, std::less<>> filter) {
    std::string out;
    const auto found = value_of(send("GET", images, "", std::move(filter)));
    for (const auto& one : found.as_array())
      out += std::string(one.at("version").as_string()) + " ";
    return out;
  };
  EXPECT_EQ(names({}), "odd web ");
  EXPECT_EQ(names({{"health", "ERROR\nWARNING"}}), "web ");
  EXPECT_EQ(names({{"display_name", "web 12"}}), "web ");
  EXPECT_EQ(names({{"version", "odd\nnothing"}}), "odd ");
  expect_error(send("GET", images, "", {{"health", "GOOD"}}), 400, "INVALID_ARGUMENT", "health");
  expect_error(send("GET", images, "", {{"versions", "odd"}}), 400, "INVALID_ARGUMENT", "versions");
}

TEST_F(esx_image_test, are_shown_and_removed) {
  for (const auto& id : nodes())
    at(id).objects["base-images/web"] = R"({"version":"12","pcrs":[]})";
  EXPECT_EQ(value_of(send("GET", images + "/web")),
            bj::parse(R"({"display_name":"web 12","health":"OK","details":[]})"));
  at("n2").instead["GET /attestation/v1/images"] =
      test::json_answer(R"([{"name":"web","last_attested":1750000000}])");
  EXPECT_EQ(object_of(send("GET", images + "/web")).at("last_attested_time"),
            "2025-06-15T15:06:40Z");
  const auto shown = task(send_task("GET", images + "/web"));
  EXPECT_EQ(shown.at("result").at("display_name").as_string(), "web 12");
  EXPECT_EQ(send("DELETE", images + "/web").status, 204U);
  expect_error(send("GET", images + "/web"), 404, "NOT_FOUND", "version");
  EXPECT_EQ(send("DELETE", images + "/web").status, 404U);
  expect_error(send("DELETE", images + "/.."), 400, "INVALID_ARGUMENT", "version");
}

} // namespace custos::coordinator::esx_image_tests
