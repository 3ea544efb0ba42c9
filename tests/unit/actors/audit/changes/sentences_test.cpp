#include "actors/audit/changes/sentences.hpp"

#include "actors/audit/changes/reversal.hpp"

#include <gtest/gtest.h>

namespace custos::audit {

namespace {

logged_change recorded_change(const std::string& node, const std::string& action,
                              const std::string& object, const std::string& detail) {
  const auto* const actor = action.starts_with("host.") ? "coordinator" : "ann";
  return change_of(node, {1, "2026-12-21T13:00:00Z", {actor, "", action, object, "ok", detail}});
}

logged_change configured(const std::string& object, const std::string& changes) {
  return recorded_change("n1", "config.put", object, R"(revision 2 {"changes":)" + changes + "}");
}

std::string images_restored_to(const std::string& from) {
  return reverse_command(
      configured("key-providers/disk", R"({"access.images":{"to":["x"],"from":)" + from + "}}"));
}

} // namespace

TEST(sentences, name_the_host_and_the_boot_of_an_approval_once) {
  const auto at_node = recorded_change("n1", "host.approve", "web-1",
                                       R"(aa of web: kernel 1 -> 3 {"for":"bob","task":"2:"})");
  const auto at_coordinator =
      recorded_change("", "custos:Hosts.approve", "prod/web-1",
                      R"(task 2: {"changes":{"change":{"from":null,"to":"kernel 1 -> 3"}}})");
  EXPECT_EQ(sentence_of(at_node), "bob approved web-1: kernel 1 -> 3");
  EXPECT_EQ(sentence_of(at_coordinator), "ann approved web-1: kernel 1 -> 3");
  EXPECT_EQ(distinct_changes({at_node, at_coordinator}).size(), 1U);
  EXPECT_EQ(distinct_changes({at_node}).size(), 1U);
}

TEST(sentences, name_the_reason_of_a_rejection_and_who_is_overruled) {
  EXPECT_EQ(sentence_of(recorded_change("n1", "host.reject", "web-1",
                                        R"(aa: odd {"for":"eve"} {"for":"bob"})")),
            R"(bob rejected a boot of web-1: odd {"for":"eve"})");
  EXPECT_EQ(sentence_of(recorded_change("", "custos:Hosts.approve", "prod/web-1",
                                        R"(task 2: {"changes":{"gains":{"from":null,"to":["lab"]},)"
                                        R"("rejected_by":{"from":"bob","to":null}}})")),
            "ann approved web-1 (overruling bob; it gains lab)");
}

TEST(sentences, give_the_outcome_of_a_backup_and_of_a_rehearsal) {
  const auto ended = [](const char* action, const char* member, bool value, const char* problem) {
    record_details details;
    details.add(member, nullptr, value);
    if (problem != nullptr)
      details.add("problem", nullptr, problem);
    return recorded_change("", action, "", details.text());
  };
  const auto failed = ended("coordinator.backup_night", "is_stored", false, "disk full");
  EXPECT_EQ(sentence_of(failed), "ann could not store the daily backup: disk full");
  EXPECT_FALSE(is_routine(failed));
  const auto stored = ended("coordinator.backup_night", "is_stored", true, nullptr);
  EXPECT_EQ(sentence_of(stored), "ann stored the daily backup");
  EXPECT_TRUE(is_routine(stored));
  EXPECT_EQ(sentence_of(ended("coordinator.rehearsed_backup", "has_passed", false, nullptr)),
            "ann rehearsed a restore, which failed");
  EXPECT_EQ(sentence_of(recorded_change("", "coordinator.daily_backup", "", "for x")),
            "ann began an automatic backup");
}

TEST(sentences, claim_no_quarantine_for_a_call_that_has_changed_nothing) {
  EXPECT_EQ(sentence_of(recorded_change("", "custos:Hosts.quarantine", "prod/web-1", "task 2:")),
            "ann asked to change the quarantine of web-1");
}

TEST(sentences, name_the_tpm_that_was_replaced) {
  const auto change = recorded_change(
      "", "custos:Hosts.replaceTpm", "prod/web-1",
      R"(task 2: {"changes":{"ek_spki_sha256":{"from":"0123456789abcdef01","to":"fedcba9876543210fe"}}})");
  EXPECT_EQ(sentence_of(change),
            "ann replaced the TPM of web-1: ek_spki_sha256: 01234567... -> fedcba98...");
  EXPECT_EQ(host_of(change), "web-1");
  EXPECT_EQ(reverse_command(change), "");
}

TEST(sentences, do_not_take_a_person_from_the_text_of_a_refusal) {
  const audit_record refusal{"eve", "", "user.add", "x\x1b", "forbidden", R"({"for":"ann"})"};
  EXPECT_EQ(sentence_of(change_of("", {1, "", refusal}), refusal),
            R"(eve could not add user x\x1b: {"for":"ann"})");
}

TEST(sentences, prefer_the_id_of_a_key_to_the_digest_of_its_ciphertext) {
  const std::string digest(32, 'a');
  const std::string id(32, 'b');
  EXPECT_EQ(key_id_in("key=" + digest + " primary-key=1"), digest);
  EXPECT_EQ(key_id_in("key=" + digest + " primary-key=1 key-id=" + id), id);
  EXPECT_EQ(key_id_in("key-revoked: the key " + id + " is revoked"), id);
  EXPECT_EQ(key_id_in("reported by the host: at=1 key-id=" + id + " key=" + digest), id);
  EXPECT_EQ(key_id_in("reported by the host: at=1 key=" + digest + " key-id=" + id), "");
  EXPECT_EQ(key_id_in("reported by the host: at=1"), "");
  EXPECT_EQ(key_id_in("there is no provider key-id=" + id), "");
}

TEST(reverse_commands, quote_their_values) {
  EXPECT_EQ(images_restored_to("[]"), "custos provider set disk --images none");
  EXPECT_EQ(images_restored_to(R"(["a","b"])"), "custos provider set disk --images a,b");
  EXPECT_EQ(images_restored_to(R"(["web-*"])"), "custos provider set disk --images 'web-*'");
}

TEST(reverse_commands, are_not_made_from_values_that_would_be_read_differently) {
  for (const auto* const from : {R"("12 entries")", R"(["cut..."])", R"(["none"])", R"(["a,b"])",
                                 R"(["--yes"])", R"(["[a]"])", "[1]"})
    EXPECT_EQ(images_restored_to(from), "") << from;
}

TEST(reverse_commands, remove_an_endorsement_key_and_not_a_ca_of_its_name) {
  EXPECT_EQ(reverse_command(recorded_change("n1", "config.create", "endorsement-keys/a",
                                            R"(revision 2 {"created":true})")),
            "custos trust remove a --kind ek");
}

TEST(reverse_commands, restore_all_of_a_change_or_nothing) {
  const std::string images = R"({"access.images":{"from":[],"to":["x"]})";
  EXPECT_EQ(reverse_command(configured("key-providers/disk", images + R"(},"left_out":1)")), "");
  EXPECT_EQ(reverse_command(configured("key-providers/disk",
                                       images + R"(,"access.claims.ima":{"from":[],"to":["1"]}})")),
            "");
}

TEST(reverse_commands, edit_a_long_host_group_by_its_difference) {
  EXPECT_EQ(reverse_command(configured("host-groups/web",
                                       R"({"hosts":{"from":"20 entries","to":"20 entries"},)"
                                       R"("hosts.added":{"from":null,"to":["a"]},)"
                                       R"("hosts.removed":{"from":["b"],"to":null}})")),
            "custos host-group set web --remove a --add b");
}

TEST(reverse_commands, give_back_keys_and_names) {
  EXPECT_EQ(reverse_command(recorded_change("", "custos:Hosts.giveKeys", "prod/b",
                                            R"({"changes":{"keys_from":{"from":null,"to":"a"}}})")),
            "custos host give-keys a b --undo");
  EXPECT_EQ(reverse_command(recorded_change("", "custos:Hosts.rename", "fleet/a",
                                            R"({"changes":{"id":{"from":"a","to":"b"}}})")),
            "custos host rename b a");
}

} // namespace custos::audit
