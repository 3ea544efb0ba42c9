#include "runtime/host/local_api.hpp"

#include "adapters/crypto/crypto.hpp"
#include "messages/protocol/gateway/next_boot_wire.hpp"
#include "tests/actors/deterministic.hpp"

#include <boost/json.hpp>
#include <unistd.h>

namespace custos::runtime {

namespace {

namespace bj = boost::json;

struct announced {
  std::vector<predicted_boot> boots;
  next_boot_answer answer{true, "kernel 6.1.0-1 -> 6.1.0-2"};
};

class agent_double : public host_agent_api::base {
public:
  agent_double(caf::actor_config& config, std::shared_ptr<announced> seen)
      : host_agent_api::base(config), seen_(std::move(seen)) {
    set_default_handler(caf::drop);
  }
  host_agent_api::behavior_type make_behavior() override {
    const auto none = [] { return to_caf(make_error(errc::internal, "not asked here")); };
    return {[none](const apply_host_services&) -> caf::result<services_applied> { return none(); },
            [none](const clear_host_services&) -> caf::result<services_applied> { return none(); },
            [none](const get_host_status&) -> caf::result<host_status> { return none(); },
            [none](const attest_now&) -> caf::result<host_status> { return none(); },
            [this](const announce_boot& a) -> caf::result<next_boot_answer> {
              seen_->boots.push_back(a.next);
              return seen_->answer;
            },
            [none](const request_key&) -> caf::result<key_ready> { return none(); },
            [none](const call_key_service&) -> caf::result<key_service_answer> { return none(); },
            [](const tick&) {},
            [](const deferred_call&) {}};
  }

private:
  std::shared_ptr<announced> seen_;
};

class local_api_test : public test::deterministic {
protected:
  ~local_api_test() override { calls.stop(); }
  bj::object ask(const std::string& line, unsigned uid = ::geteuid()) {
    std::string out = "{}";
    api.answer(line, uid,
               [&out](const crypto::secret_bytes& told) { out = as_text(told.reveal_secret()); });
    run();
    return bj::parse(out).as_object();
  }

  std::shared_ptr<announced> seen = std::make_shared<announced>();
  bridge calls{system, 1};
  local_api api{calls, own(host_agent_api(system.spawn<agent_double>(seen))), host_keys_api(),
                kept_keys_api(), nullptr};
};

std::string line_of(const predicted_boot& boot) {
  auto o = gateway::json_of(boot);
  o["op"] = "announce";
  return bj::serialize(o);
}

} // namespace

TEST_F(local_api_test, passes_on_what_a_host_boots_next) {
  predicted_boot next;
  for (int i = 0; i < 200; ++i)
    next.events.push_back({8, 13, bytes(32, 7), "grub_cmd: set x=" + std::to_string(i)});
  next.events.push_back({9, 13, bytes(32, 8), std::string(100000, 'm')}); // the whole menu
  next.signatures.emplace_back(3000, std::uint8_t{1});
  const auto line = line_of(next);
  ASSERT_LT(line.size(), owner_line_bytes_max);
  EXPECT_EQ(ask(line),
            bj::parse(R"({"accepted":true,"detail":"kernel 6.1.0-1 -> 6.1.0-2"})").as_object());
  ASSERT_EQ(seen->boots.size(), 1U);
  ASSERT_EQ(seen->boots[0].events.size(), 201U);
  EXPECT_EQ(seen->boots[0].events[200].text.size(), 100000U);
  EXPECT_EQ(seen->boots[0].signatures, next.signatures);
}

TEST_F(local_api_test, takes_announcements_of_owners_only) {
  const auto line = line_of({{{4, 5, bytes(32, 1), "shim"}}, {}});
  const auto refused = ask(line, ::geteuid() + 1);
  EXPECT_EQ(refused.at("error"), "forbidden");
  EXPECT_NE(refused.at("message").as_string().find("announce"), std::string::npos);
  EXPECT_TRUE(ask(line, 0).contains("accepted"));
  EXPECT_EQ(seen->boots.size(), 1U);
}

TEST_F(local_api_test, names_what_is_wrong_with_an_announcement) {
  const auto refused =
      ask(R"({"op":"announce","events":[{"pcr":99,"type":1,"digest":""}],"signatures":[]})");
  EXPECT_EQ(refused.at("field"), "/events/0/pcr");
  EXPECT_EQ(ask(R"({"op":"announce","events":[],"signatures":[],"x":1})").at("field"), "/x");
  EXPECT_TRUE(seen->boots.empty());
}

} // namespace custos::runtime
