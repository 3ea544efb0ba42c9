// Which group a server and a client agree on, asked with OpenSSL.

#include "adapters/tls/groups.hpp"
#include "adapters/tls/transport.hpp"
#include "tests/unit/adapters/http/fixture.hpp"

namespace custos::http {
namespace {

class tls_groups : public test::http_test {
protected:
  ~tls_groups() override { EXPECT_TRUE(tls::choose_groups("")); }

  /// With a client of ours, or one that offers these groups. NID_undef: it was refused.
  static int agreed(const server& s, const char* offered = nullptr) {
    const test::raw_connection line(s.port());
    const auto context = tls::new_context(TLS_client_method(), TLS1_3_VERSION);
    EXPECT_TRUE(offered == nullptr || SSL_CTX_set1_groups_list(context.get(), offered) == 1);
    const tls::ssl_ptr connection(SSL_new(context.get()));
    SSL_set_fd(connection.get(), line.descriptor());
    const bool connected = SSL_connect(connection.get()) == 1;
    ERR_clear_error();
    return connected ? static_cast<int>(SSL_get_negotiated_group(connection.get())) : NID_undef;
  }
  static void answer(request&& r, const responder& respond) { respond(test::echo(r)); }
};

TEST_F(tls_groups, of_a_client_begin_with_the_first) {
  ASSERT_TRUE(tls::choose_groups("X25519:P-256"));
  const auto s = serve(answer);
  EXPECT_EQ(agreed(*s), NID_X25519);
  ASSERT_TRUE(tls::choose_groups("P-256:X25519"));
  EXPECT_EQ(agreed(*s), NID_X9_62_prime256v1);
}

TEST_F(tls_groups, of_a_server_are_all_that_it_takes) {
  ASSERT_TRUE(tls::choose_groups("X25519:P-256"));
  const auto s = serve(answer);
  EXPECT_EQ(agreed(*s, "P-384:X25519"), NID_X25519);
  EXPECT_EQ(agreed(*s, "P-384"), NID_undef);
}

TEST_F(tls_groups, stay_if_others_are_wrong) {
  ASSERT_TRUE(tls::choose_groups("P-256"));
  for (const char* const wrong : {"P-255", "X25519,P-256", ":", "X25519:X25519"})
    EXPECT_FALSE(tls::choose_groups(wrong)) << wrong;
  EXPECT_EQ(agreed(*serve(answer)), NID_X9_62_prime256v1);
}

TEST_F(tls_groups, are_called_slow_only_if_nobody_chose_them) {
  const int of_system = agreed(*serve(answer));
  const bool fast = of_system == NID_X25519 || of_system == NID_X9_62_prime256v1;
  EXPECT_EQ(tls::slow_group_of_system(), fast ? "" : OBJ_nid2sn(of_system));
  ASSERT_TRUE(tls::choose_groups("P-384"));
  EXPECT_EQ(tls::slow_group_of_system(), "");
}

} // namespace
} // namespace custos::http
