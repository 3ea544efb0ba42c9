#include "actors/coordinator/people/privileges.hpp"

#include <gmock/gmock.h>

namespace custos::coordinator {

TEST(privileges, have_names_that_lead_back) {
  for (std::size_t i = 0; i < privileges; ++i) {
    const auto one = static_cast<privilege>(i);
    EXPECT_EQ(privilege_of(to_string(one)), one) << i;
    EXPECT_TRUE(description_of(one).ends_with('.')) << i;
  }
  EXPECT_EQ(to_string(privilege::manage_kms_trust), "TrustedAdmin.ManageKMSTrust");
  EXPECT_EQ(to_string(privilege::unseal_tpm), "Host.Tpm.Unseal");
  EXPECT_EQ(to_string(privilege::back_up), "Custos.BackUp");
  EXPECT_EQ(privilege_of("TrustedAdmin.Everything"), std::nullopt);
  EXPECT_EQ(privilege_of(""), std::nullopt);
}

TEST(roles, differ_in_what_they_may) {
  const auto admin = *built_in_privileges("TrustedAdmin");
  const auto workloads = *built_in_privileges("NoTrustedAdmin");
  const auto auditor = *built_in_privileges("Auditor");
  EXPECT_EQ(admin.list().size(), privileges);
  for (const auto p : auditor.list())
    EXPECT_THAT(std::string(to_string(p)),
                testing::AnyOf(testing::HasSubstr("Read"), testing::HasSubstr("Retrieve")));
  EXPECT_FALSE(auditor.has(privilege::unseal_tpm));
  for (const auto p : {privilege::manage_kms_trust, privilege::configure_host_certificates,
                       privilege::configure_host_metadata, privilege::manage_attesting_sso,
                       privilege::manage_trusted_hosts, privilege::manage_users,
                       privilege::unseal_tpm, privilege::back_up})
    EXPECT_FALSE(workloads.has(p)) << to_string(p);
  EXPECT_TRUE(workloads.has(privilege::manage_inventory));
  EXPECT_EQ(built_in_privileges("Other"), std::nullopt);
}

} // namespace custos::coordinator
