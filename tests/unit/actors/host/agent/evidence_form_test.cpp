#include "actors/host/agent/evidence_form.hpp"

#include <gtest/gtest.h>

namespace custos::host {
namespace {

evidence some_evidence() {
  evidence e;
  e.ak_certificate = {1};
  e.transport_key = {2};
  e.pcrs = {{0x000B, 10, bytes(32, 3)}};
  return e;
}

TEST(evidence_form, a_renewal_follows_a_grant_for_a_short_form) {
  form_chooser forms;
  const auto e = some_evidence();
  EXPECT_EQ(forms.shortest_for(e), evidence_form::by_digest);
  forms.granted(e, evidence_form::by_digest);
  EXPECT_EQ(forms.shortest_for(e), evidence_form::renewal);
  forms.granted(e, evidence_form::renewal);
  EXPECT_EQ(forms.shortest_for(e), evidence_form::renewal);
  forms.granted(e, evidence_form::whole);
  EXPECT_EQ(forms.shortest_for(e), evidence_form::by_digest);
}

TEST(evidence_form, what_has_changed_is_sent) {
  form_chooser forms;
  forms.granted(some_evidence(), evidence_form::by_digest);
  const auto form_after = [&forms](auto change) {
    auto e = some_evidence();
    change(e);
    return forms.shortest_for(e);
  };
  EXPECT_EQ(form_after([](evidence& e) { e.quote = {9}; }), evidence_form::renewal);
  EXPECT_EQ(form_after([](evidence& e) { e.ak_certificate = {9}; }), evidence_form::by_digest);
  EXPECT_EQ(form_after([](evidence& e) { e.transport_key = {9}; }), evidence_form::by_digest);
  EXPECT_EQ(form_after([](evidence& e) { e.pcrs[0].value[0] = 9; }), evidence_form::by_digest);
  EXPECT_EQ(form_after([](evidence& e) { e.next_boot.emplace(); }), evidence_form::whole);
  EXPECT_EQ(form_after([](evidence& e) { e.ima_first = 1; }), evidence_form::whole);
}

} // namespace
} // namespace custos::host
