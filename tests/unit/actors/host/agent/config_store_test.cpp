#include "actors/host/agent/config_store.hpp"

#include "tests/unit/actors/host/used_services.hpp"

#include <boost/json.hpp>
#include <gtest/gtest.h>
#include <map>

namespace custos::host::config_store_tests {

namespace {

namespace bj = boost::json;
using test::applying;
using test::ca_of;
using test::used;

constexpr std::int64_t now = 1'800'000'000;

host_services first() {
  return {"c1", 7, {used("n1"), used("n2")}, {used("n1")}};
}
host_services second() {
  return {"c1", 8, {used("n2"), used("n3", 8443)}, {}};
}

/// The store as it is on disk, and what every write makes of it: a crash leaves one of these.
class recording_store final : public rocksdb::kv_store {
public:
  std::vector<std::vector<rocksdb::kv_entry>> states;
  bool broken = false;

  result<std::optional<bytes>> get(std::string_view key) const override {
    return broken ? failure() : kept_->get(key);
  }
  result<std::vector<rocksdb::kv_entry>> scan(std::string_view prefix) const override {
    if (broken)
      return failure();
    return kept_->scan(prefix);
  }
  result<void> write(const rocksdb::write_batch& batch, rocksdb::durability how) override {
    if (broken)
      return failure();
    EXPECT_EQ(how, rocksdb::durability::synced);
    auto done = kept_->write(batch, how);
    states.push_back(kept_->scan("").value());
    return done;
  }

private:
  static error failure() { return make_error(errc::storage_failure, "the disk is gone"); }
  std::shared_ptr<rocksdb::kv_store> kept_ = rocksdb::make_memory_store();
};

std::shared_ptr<rocksdb::kv_store> store_of(const std::vector<rocksdb::kv_entry>& entries) {
  auto out = rocksdb::make_memory_store();
  rocksdb::write_batch batch;
  for (const auto& e : entries)
    batch.put(e.key, e.value);
  EXPECT_TRUE(out->write(batch).ok());
  return out;
}

applied_services after(const applied_services& kept, const host_services& s) {
  auto to = application_of(kept, applying(s), now);
  EXPECT_TRUE(to.ok()) << to.failure().message;
  return to->next;
}

} // namespace

// ---- what is applied ----------------------------------------------------------------------------

TEST(host_config_application, changes_what_differs_and_counts_it) {
  const auto one = application_of({}, applying(first()), now);
  ASSERT_TRUE(one.ok());
  EXPECT_TRUE(one->changed);
  EXPECT_EQ(one->next.fingerprint, services_fingerprint(first()));
  EXPECT_EQ(one->next.since, now);
  EXPECT_EQ(one->next.applications, 1U);
  const auto two = application_of(one->next, applying(second()), now + 5);
  ASSERT_TRUE(two.ok());
  EXPECT_EQ(two->next.applications, 2U);
  EXPECT_EQ(two->next.services.attestation, second().attestation);
}

TEST(host_config_application, does_nothing_twice) {
  const auto kept = after({}, first());
  for (const std::uint64_t revision : {7U, 9U}) {
    auto again = first();
    again.revision = revision;
    const auto to = application_of(kept, applying(again), now + 5);
    ASSERT_TRUE(to.ok()) << revision;
    EXPECT_FALSE(to->changed);
    EXPECT_EQ(to->next.applications, 1U);
    EXPECT_EQ(to->next.since, now);
    EXPECT_EQ(to->next.services.revision, revision) << "but remembers what is the latest";
  }
}

TEST(host_config_application, leaves_a_revision_from_the_future_only_for_one_of_today) {
  constexpr std::uint64_t year_s = 31'536'000;
  auto services = first();
  services.revision = now + 2 * year_s;
  const auto kept = after({}, services);
  for (const std::uint64_t revision : {now - year_s, std::uint64_t{now}, now + year_s}) {
    services.revision = revision;
    EXPECT_EQ(application_of(kept, applying(services), now).ok(), revision == now) << revision;
  }
}

TEST(host_config_application, refuses_what_is_older) {
  const auto kept = after(after({}, first()), second());
  auto late = first();
  const auto old = application_of(kept, applying(late), now);
  ASSERT_FALSE(old.ok());
  EXPECT_EQ(old.failure().code, errc::revision_conflict);
  EXPECT_EQ(old.failure().check, "services-revision");
  EXPECT_NE(old.failure().message.find('8'), std::string::npos);
  late.revision = 8;
  EXPECT_FALSE(application_of(kept, applying(late), now).ok()) << "there is one of that number";
  late.revision = 9;
  EXPECT_TRUE(application_of(kept, applying(late), now).ok());
  late.revision = 1;
  late.coordinator = "c2";
  EXPECT_TRUE(application_of(kept, applying(late), now).ok()) << "another one counts for itself";
}

TEST(host_config_application, leaves_a_kind_alone_that_is_not_told) {
  const auto kept = after({}, first());
  const auto to =
      application_of(kept, {"c1", 8, std::nullopt, std::vector<used_service>{used("k9")}}, now);
  ASSERT_TRUE(to.ok());
  EXPECT_EQ(to->next.services.attestation, first().attestation);
  EXPECT_EQ(to->next.services.kms.at(0).hostname, "k9");
}

// ---- what is kept -------------------------------------------------------------------------------

TEST(host_config_store, begins_empty_and_keeps_what_was_applied) {
  const auto store = rocksdb::make_memory_store();
  const auto none = load_applied(*store);
  ASSERT_TRUE(none.ok());
  EXPECT_EQ(none->applications, 0U);
  EXPECT_EQ(none->fingerprint, services_fingerprint({}));
  const auto kept = after({}, first());
  ASSERT_TRUE(save_applied(*store, kept).ok());
  const auto loaded = load_applied(*store);
  ASSERT_TRUE(loaded.ok()) << loaded.failure().message;
  EXPECT_EQ(loaded->services.attestation, first().attestation);
  EXPECT_EQ(loaded->services.kms, first().kms);
  EXPECT_EQ(loaded->services.revision, 7U);
  EXPECT_EQ(loaded->fingerprint, kept.fingerprint);
  EXPECT_EQ(loaded->since, now);
  EXPECT_EQ(loaded->applications, 1U);
  EXPECT_EQ(store->scan("services/").value().size(), 4U) << "an entry an object";
  ASSERT_TRUE(erase_applied(*store).ok());
  EXPECT_TRUE(store->scan("").value().empty());
}

TEST(host_config_store, is_whole_whenever_the_host_dies) {
  recording_store store;
  auto kept = after({}, first());
  ASSERT_TRUE(save_applied(store, kept).ok());
  kept = after(kept, second());
  ASSERT_TRUE(save_applied(store, kept).ok());
  const auto nothing = after(kept, {"c1", 9, {}, {}});
  ASSERT_TRUE(save_applied(store, nothing).ok());
  ASSERT_EQ(store.states.size(), 3U) << "one write each: there is nothing between old and new";
  const std::vector<host_services> expected{first(), second(), {"c1", 9, {}, {}}};
  for (std::size_t i = 0; i < expected.size(); ++i) {
    const auto loaded = load_applied(*store_of(store.states[i]));
    ASSERT_TRUE(loaded.ok()) << loaded.failure().message;
    EXPECT_EQ(services_document(loaded->services), services_document(expected[i]));
  }
}

TEST(host_config_store, says_when_an_entry_is_damaged_or_gone) {
  const auto store = rocksdb::make_memory_store();
  ASSERT_TRUE(save_applied(*store, after({}, first())).ok());
  const auto entries = store->scan("").value();
  for (std::size_t i = 0; i < entries.size(); ++i)
    for (const auto* damage : {"", "{", "{}", "gone", "another group"}) {
      auto left = entries;
      if (std::string_view(damage) == "gone") {
        left.erase(left.begin() + static_cast<std::ptrdiff_t>(i));
      } else if (std::string_view(damage) == "another group") {
        auto text = std::string(as_text(left[i].value));
        const auto at = text.find("blue");
        if (at == std::string::npos)
          continue;
        left[i].value = to_bytes(text.replace(at, 4, "grey"));
      } else {
        left[i].value = to_bytes(damage);
      }
      const auto loaded = load_applied(*store_of(left));
      ASSERT_FALSE(loaded.ok()) << entries[i].key << " " << damage;
      EXPECT_EQ(loaded.failure().code, errc::corrupted);
    }
  auto more = entries;
  more.push_back({"services/other/x", to_bytes("{}")});
  EXPECT_FALSE(load_applied(*store_of(more)).ok()) << "of a later version, perhaps";
}

TEST(host_config_store, reads_the_form_before_and_replaces_it) {
  const auto store = rocksdb::make_memory_store();
  rocksdb::write_batch batch;
  batch.put("services",
            bj::serialize(bj::object{
                {"attestation", bj::array{"https://n1:443", "https://[2001:db8::1]:8443"}},
                {"keys", bj::array{"https://n1"}},
                {"trusted_ca", bj::string(ca_of("one") + ca_of("two"))},
                {"revision", 12}}));
  ASSERT_TRUE(store->write(batch).ok());
  const auto loaded = load_applied(*store);
  ASSERT_TRUE(loaded.ok()) << loaded.failure().message;
  ASSERT_EQ(loaded->services.attestation.size(), 2U);
  ASSERT_EQ(loaded->services.kms.size(), 1U);
  EXPECT_EQ(loaded->services.kms[0].hostname, "n1");
  EXPECT_EQ(loaded->services.kms[0].trusted_ca,
            (std::vector<std::string>{ca_of("one"), ca_of("two")}));
  EXPECT_EQ(loaded->services.revision, 12U);
  EXPECT_NE(loaded->applications, 0U);
  const auto next = application_of(*loaded, applying(first()), now);
  ASSERT_TRUE(next.ok()) << "its revisions were of nobody";
  ASSERT_TRUE(save_applied(*store, next->next).ok());
  EXPECT_FALSE(store->get("services").value().has_value());
  EXPECT_EQ(load_applied(*store).value().fingerprint, services_fingerprint(first()));
  for (const auto* damaged : {"", "{", "[]", "{\"attestation\":[]}"}) {
    EXPECT_EQ(load_applied(*store_of({{"services", to_bytes(damaged)}})).failure().code,
              errc::corrupted);
  }
}

TEST(host_config_store, passes_the_failure_of_the_disk_on) {
  recording_store store;
  store.broken = true;
  EXPECT_EQ(load_applied(store).failure().code, errc::storage_failure);
  EXPECT_EQ(save_applied(store, {}).failure().code, errc::storage_failure);
  EXPECT_EQ(erase_applied(store).failure().code, errc::storage_failure);
}

TEST(host_config_store, shows_a_document_that_can_be_applied) {
  const auto kept = after({}, first());
  const auto shown = shown_services(kept);
  EXPECT_EQ(shown.at("attestation").at(0).at("fingerprint").as_string(),
            fingerprint_of(used("n1")));
  const auto read = read_services(bj::serialize(shown));
  ASSERT_TRUE(read.ok()) << read.failure().field;
  EXPECT_EQ(services_document(*read), services_document(first()));
}

} // namespace custos::host::config_store_tests
