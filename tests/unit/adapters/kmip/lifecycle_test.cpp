// Requests that create, find and activate keys, in the forms of KMIP 1.x and 2.x, against recorded
// sessions and the cases of OASIS.

#include "adapters/kmip/protocol.hpp"

#include "tests/unit/adapters/kmip/fake_server.hpp"
#include "tests/unit/adapters/kmip/vectors.hpp"
#include "tests/unit/adapters/kmip/written_again.hpp"

#include <gtest/gtest.h>
#include <map>

namespace custos::kmip::lifecycle_tests {
namespace {

message_options in(protocol_version version) {
  message_options options;
  options.version = version;
  return options;
}

/// Without what not every client sends in its header.
void write_core(ttlv_writer& w, const ttlv_item& item) {
  if (item.name() == tag::maximum_response_size || item.name() == tag::client_correlation_value)
    return;
  if (item.type() != item_type::structure)
    return write_item(w, item);
  const ttlv_scope scope(w, item.name());
  for (const ttlv_item child : item.children())
    write_core(w, child);
}

bytes core_of(byte_view message) {
  ttlv_writer w;
  write_core(w, parse_ttlv(message).value());
  const auto out = w.take();
  return {out.begin(), out.end()};
}

bytes core_of(const request& r, protocol_version version) {
  const auto built = build_request(r, in(version));
  EXPECT_TRUE(built.ok()) << built.failure().message;
  return core_of(*built);
}

ttlv_item payload_of(byte_view message) {
  return parse_ttlv(message)->child(tag::batch_item)->child(tag::request_payload).value();
}

/// First message of each label of a recorded session; requests as "> LABEL".
std::map<std::string, bytes> recorded_session(const std::string& version) {
  std::map<std::string, bytes> out;
  for (const auto& m :
       testing::messages(testing::data_path("pykmip-0.10.0-capture/kmip-" + version + ".ttlv")))
    out.try_emplace((m.is_request ? "> " : "< ") + m.label, m.message);
  return out;
}

std::vector<bytes> oasis_case(const std::string& name) {
  std::vector<bytes> out;
  for (auto& m : testing::messages(testing::data_path("oasis-ttlv/" + name + ".ttlv")))
    out.push_back(std::move(m.message));
  return out;
}

template <class T>
T answer_to(const request& r, protocol_version version, byte_view message) {
  auto got = parse_response(r, in(version), message);
  EXPECT_TRUE(got.outcome.ok()) << (got.outcome.ok() ? "" : got.outcome.failure().message);
  return got.outcome.ok() ? std::get<T>(*std::move(got.outcome)) : T{};
}

constexpr protocol_version v10{1, 0};
constexpr protocol_version v14{1, 4};
constexpr protocol_version v20{2, 0};
constexpr protocol_version v21{2, 1};

TEST(kmip_lifecycle, requests_of20_are_those_of_a_real_client) {
  auto session = recorded_session("2.0");
  EXPECT_EQ(core_of(create_symmetric_key{"kek-2.0", 256, 0x3C}, v20), session["> CREATE"]);
  EXPECT_EQ(core_of(activate{"11"}, v20), session["> ACTIVATE"]);
  EXPECT_EQ(core_of(get_key{"11"}, v20), session["> GET"]);
  EXPECT_EQ(core_of(discover_versions{{}}, v20), session["> DISCOVER_VERSIONS"]);
}

TEST(kmip_lifecycle, responses_of20_of_a_real_server) {
  auto session = recorded_session("2.0");
  EXPECT_EQ(answer_to<key_created>(create_symmetric_key{}, v20, session["< CREATE:SUCCESS"])
                .unique_identifier,
            "11");
  EXPECT_EQ(answer_to<key_state>(get_state{"11"}, v20, session["< GET_ATTRIBUTES:SUCCESS"]).state,
            "Pre-Active");
  EXPECT_EQ(
      answer_to<keys_found>(locate{"kek-2.0"}, v20, session["< LOCATE:SUCCESS"]).unique_identifiers,
      std::vector<std::string>{"11"});
  EXPECT_EQ(answer_to<key_material>(get_key{"11"}, v20, session["< GET:SUCCESS"]).key->size(), 32U);
  // Another object than was asked.
  EXPECT_TRUE(parse_response(activate{"12"}, in(v20), session["< ACTIVATE:SUCCESS"]).close);
  EXPECT_TRUE(parse_response(get_state{"12"}, in(v20), session["< GET_ATTRIBUTES:SUCCESS"]).close);
}

TEST(kmip_lifecycle, the_same_in_every_version_of1) {
  for (const std::uint32_t minor : {0U, 1U, 2U, 3U, 4U}) {
    const protocol_version v{1, minor};
    auto session = recorded_session(to_string(v));
    const auto id = answer_to<key_created>(create_symmetric_key{}, v, session["< CREATE:SUCCESS"])
                        .unique_identifier;
    EXPECT_EQ(core_of(activate{id}, v), session["> ACTIVATE"]);
    EXPECT_EQ(
        answer_to<keys_found>(locate{"any"}, v, session["< LOCATE:SUCCESS"]).unique_identifiers,
        std::vector{id});
    EXPECT_EQ(answer_to<key_state>(get_state{id}, v, session["< GET_ATTRIBUTES:SUCCESS"]).state,
              "Pre-Active");
  }
}

TEST(kmip_lifecycle, oasis_symmetric_key_lifecycle_of21) {
  const auto step = oasis_case("v2.1/SKLC-M-1-21");
  const std::string id = "fb4b5b9c-0000-4000-8000-000000000000";
  EXPECT_EQ(core_of(create_symmetric_key{"SKLC-M-1-21"}, v21), core_of(step.at(0)));
  EXPECT_EQ(answer_to<key_created>(create_symmetric_key{}, v21, step.at(1)).unique_identifier, id);
  EXPECT_EQ(answer_to<key_state>(get_state{id}, v21, step.at(3)).state, "Pre-Active");
}

TEST(kmip_lifecycle, locate_asks_for_symmetric_keys_of_the_name) {
  const auto old = build_request(locate{"disk"}, in(v10)).value();
  EXPECT_EQ(payload_of(old).child(tag::maximum_items)->as_integer().value(), located_max);
  std::vector<std::string> names;
  for (const ttlv_item a : payload_of(old).children())
    if (a.name() == tag::attribute)
      names.emplace_back(a.child(tag::attribute_name)->as_text().value());
  EXPECT_EQ(names, (std::vector<std::string>{"Object Type", "Name"}));
  const auto now = build_request(locate{"disk"}, in(v21)).value();
  EXPECT_EQ(payload_of(now)
                .child(tag::attributes)
                ->child(tag::name)
                ->child(tag::name_value)
                ->as_text()
                .value(),
            "disk");
  EXPECT_EQ(build_request(locate{""}, in(v21)).failure().code, errc::invalid_argument);
}

TEST(kmip_lifecycle, attributes_are_asked_for_by_name_or_by_tag) {
  const auto old = build_request(get_state{"k"}, in(v14)).value();
  EXPECT_EQ(payload_of(old).child(tag::attribute_name)->as_text().value(), "State");
  const auto now = build_request(get_state{"k", true}, in(v20)).value();
  std::vector<std::uint32_t> tags;
  for (const ttlv_item a : payload_of(now).children())
    if (a.name() == tag::attribute_reference)
      tags.push_back(a.as_enumeration().value());
  EXPECT_EQ(tags, (std::vector<std::uint32_t>{0x42008D, 0x420053}));
}

TEST(kmip_lifecycle, a_version_nobody_wrote_down_is_not_spoken) {
  for (const protocol_version v : {protocol_version{1, 5}, protocol_version{2, 2},
                                   protocol_version{3, 0}, protocol_version{0, 9}})
    EXPECT_EQ(build_request(get_key{"k"}, in(v)).failure().code, errc::unsupported);
}

TEST(kmip_lifecycle, an_answer_of_a_newer_major_version_is_refused) {
  testing::fake_server server;
  const auto as20 = server.answer(*build_request(activate{"k"}, in(v20)));
  EXPECT_TRUE(parse_response(activate{"k"}, in(v20), as20).outcome.ok());
  EXPECT_TRUE(parse_response(activate{"k"}, in(v14), as20).close);
  const auto as14 = server.answer(*build_request(activate{"k"}, in(v14)));
  EXPECT_TRUE(parse_response(activate{"k"}, in(v20), as14).outcome.ok()) << "older is fine";
}

TEST(kmip_lifecycle, the_finer_reasons_of2_are_understood) {
  testing::fake_server server;
  const auto refused = [&](result_reason reason) {
    server.failing[operation::get] = reason;
    return parse_response(get_key{"k"}, in(v20),
                          server.answer(*build_request(get_key{"k"}, in(v20))))
        .outcome.failure();
  };
  EXPECT_EQ(refused(result_reason::object_not_found).code, errc::not_found);
  EXPECT_EQ(refused(result_reason::object_destroyed).code, errc::not_found);
  EXPECT_EQ(refused(result_reason::non_unique_name_attribute).code, errc::already_exists);
  EXPECT_EQ(refused(result_reason::object_already_exists).code, errc::already_exists);
  EXPECT_EQ(refused(result_reason::key_wrap_type_not_supported).code, errc::unsupported);
  EXPECT_TRUE(refused(result_reason::server_limit_exceeded).retryable);
  const auto state = refused(result_reason::wrong_key_lifecycle_state);
  EXPECT_EQ(state.code, errc::kmip_failure);
  EXPECT_EQ(state.check, "kmip-wrong-key-lifecycle-state");
  EXPECT_FALSE(state.retryable);
  EXPECT_EQ(refused(static_cast<result_reason>(0x7777)).check, "kmip-0x00007777");
}

TEST(kmip_lifecycle, too_many_objects_are_refused) {
  ttlv_writer w;
  {
    const ttlv_scope message(w, tag::response_message);
    w.open(tag::response_header);
    w.open(tag::protocol_version);
    w.integer(tag::protocol_version_major, 1);
    w.integer(tag::protocol_version_minor, 4);
    w.close();
    w.integer(tag::batch_count, 1);
    w.close();
    const ttlv_scope item(w, tag::batch_item);
    w.enumeration(tag::operation, operation::locate);
    w.enumeration(tag::result_status, result_status::success);
    const ttlv_scope payload(w, tag::response_payload);
    for (std::size_t i = 0; i <= listed_max; ++i)
      w.text(tag::unique_identifier, std::to_string(i + 1));
  }
  EXPECT_TRUE(parse_response(locate{"n"}, in(v14), w.take()).close);
}

} // namespace
} // namespace custos::kmip::lifecycle_tests
