#include "cluster/store/bootstrap.hpp"

#include "adapters/crypto/undated.hpp"
#include "cluster/config/config_storage.hpp"
#include "cluster/earlier/dated_certificates.hpp"
#include "cluster/replica/raft_store.hpp"
#include "tests/unit/adapters/rocksdb/temporary_directory.hpp"
#include "tests/unit/cluster/test_certificates.hpp"

#include <algorithm>
#include <gmock/gmock.h>
#include <sys/stat.h>

namespace custos::cluster::bootstrap_tests {

namespace {

using custos::test::temporary_directory;
using custos::test::write_file;
using test::now;
using testing::HasSubstr;

namespace fs = std::filesystem;

init_options options_in(const fs::path& data_dir) {
  init_options out;
  out.data_dir = data_dir;
  out.cluster_name = "lab";
  out.node_name = "n1";
  out.dns_names = {"n1.example.org"};
  out.ip_addresses = {"192.0.2.1"};
  return out;
}

std::shared_ptr<node_store> opened(const fs::path& data_dir) {
  auto node = node_store::open(data_dir);
  EXPECT_TRUE(node.ok()) << (node.ok() ? "" : node.failure().message);
  return node.ok() ? *node : nullptr;
}

error refused(const fs::path& data_dir) {
  auto node = node_store::open(data_dir);
  EXPECT_FALSE(node.ok());
  return node.ok() ? error{} : node.failure();
}

config_state state_of(const node_store& node) {
  return load_state(*node.store()).value();
}

/// A directory with a first node.
class first_node : public testing::Test {
protected:
  first_node() {
    auto done = init_cluster(options_in(data_dir()));
    EXPECT_TRUE(done.ok()) << (done.ok() ? "" : done.failure().message);
    if (done)
      made = std::move(*done);
  }
  fs::path data_dir() const { return directory.path() / "data"; }
  fs::path key_file() const { return data_dir() / "node" / "node.key"; }
  fs::path db() const { return data_dir() / "node" / "db"; }

  temporary_directory directory;
  initialized made;
};

} // namespace

TEST_F(first_node, opens_with_everything_in_place) {
  const auto node = opened(data_dir());
  ASSERT_TRUE(node);
  EXPECT_EQ(node->keys()->cluster_id, made.cluster_id);
  EXPECT_EQ(node->keys()->issuer, "https://n1.example.org");
  EXPECT_EQ(node->identity().name, "n1");
  const auto state = state_of(*node);
  EXPECT_EQ(state.revision(), 2U);
  EXPECT_FALSE(state.snapshot()->settings.open_enrolment);
  EXPECT_EQ(state.snapshot()->principals.at("admin").may, role::administrator);
  struct stat found {};
  ASSERT_EQ(::stat(key_file().c_str(), &found), 0);
  EXPECT_EQ(found.st_mode & 07777U, 0600U);
  ASSERT_EQ(::stat((data_dir() / "node").c_str(), &found), 0);
  EXPECT_EQ(found.st_mode & 07777U, 0700U);
}

TEST_F(first_node, gives_the_administrator_a_certificate) {
  const auto& admin = made.administrator;
  const auto cert = crypto::certificate_from_pem(as_bytes(admin.certificate_pem)).value();
  const auto ca = crypto::certificate_from_pem(as_bytes(admin.ca_pem)).value();
  const auto key = crypto::private_key_from_pem(admin.private_key_pem.reveal_secret());
  ASSERT_TRUE(key.ok()) << key.failure().message;
  EXPECT_TRUE(cert.public_key().same_public(*key));
  EXPECT_EQ(cert.common_name(), "admin");
  crypto::verify_options options;
  options.now = now;
  options.use = crypto::purpose::tls_client;
  EXPECT_TRUE(crypto::verify_chain(cert, {}, {ca}, options).ok());
  options.use = crypto::purpose::tls_server;
  EXPECT_FALSE(crypto::verify_chain(cert, {}, {ca}, options).ok());
}

TEST_F(first_node, is_made_once) {
  const auto again = init_cluster(options_in(data_dir()));
  ASSERT_FALSE(again.ok());
  EXPECT_EQ(again.failure().code, errc::already_exists);
  EXPECT_EQ(opened(data_dir())->keys()->cluster_id, made.cluster_id);
}

TEST_F(first_node, opens_in_one_process_only) {
  const auto node = opened(data_dir());
  EXPECT_EQ(refused(data_dir()).code, errc::unavailable);
}

TEST_F(first_node, votes_alone_in_a_cluster_of_its_own) {
  const auto node = opened(data_dir());
  const auto found = replica::load_replica(*node->store());
  ASSERT_TRUE(found.ok()) << found.failure().message;
  EXPECT_EQ(found->self, 1U);
  EXPECT_TRUE(found->entries.empty());
  EXPECT_EQ(state_of(*node).applied_index(), found->base.index);
  const auto& members = *found->base.members;
  ASSERT_EQ(members.size(), 1U);
  EXPECT_EQ(members.front().role, raft::member_role::voter);
  const auto info = replica::read_member_info(members.front().info);
  ASSERT_TRUE(info.ok()) << info.failure().message;
  EXPECT_EQ(info->name, "n1");
  EXPECT_EQ(info->host, "n1.example.org");
  const auto identity = node->identity();
  EXPECT_EQ(info->certificates, std::vector{identity.certificate.fingerprint()});
  EXPECT_EQ(info->public_key, identity.tls_key.spki_der());
}

TEST(init, takes_the_address_of_the_link) {
  const temporary_directory d;
  auto options = options_in(d.path());
  options.cluster_address = "[2001:db8::7]:9999";
  ASSERT_TRUE(init_cluster(options).ok());
  const auto found = replica::load_replica(*opened(d.path())->store()).value();
  const auto info = replica::read_member_info(found.base.members->front().info).value();
  EXPECT_EQ(info.host, "2001:db8::7");
  EXPECT_EQ(info.port, 9999);
  const temporary_directory other;
  options = options_in(other.path() / "data");
  options.cluster_address = "nowhere";
  EXPECT_EQ(init_cluster(options).failure().field, "cluster_address");
  EXPECT_FALSE(fs::exists(other.path() / "data"));
}

TEST_F(first_node, says_when_the_node_key_is_missing) {
  fs::remove(key_file());
  const auto e = refused(data_dir());
  EXPECT_EQ(e.code, errc::not_found);
  EXPECT_EQ(e.field, "node_key");
}

TEST_F(first_node, says_when_the_node_key_is_of_another_node) {
  fs::remove(key_file());
  ASSERT_TRUE(create_node_key_file(key_file()).ok());
  const auto e = refused(data_dir());
  EXPECT_EQ(e.code, errc::crypto_failure);
  EXPECT_EQ(e.field, "node_key");
}

TEST_F(first_node, says_when_others_can_read_the_node_key) {
  ASSERT_EQ(::chmod(key_file().c_str(), 0644), 0);
  EXPECT_EQ(refused(data_dir()).code, errc::forbidden);
}

TEST_F(first_node, says_when_the_format_is_of_another_version) {
  {
    const auto store = rocksdb::open_store(db());
    rocksdb::write_batch batch;
    batch.put("format", "custos-node-9");
    ASSERT_TRUE((*store)->write(batch).ok());
  }
  const auto e = refused(data_dir());
  EXPECT_EQ(e.code, errc::unsupported);
  EXPECT_THAT(e.message, HasSubstr("custos-node-9"));
  {
    const auto store = rocksdb::open_store(db());
    rocksdb::write_batch batch;
    batch.erase("format");
    ASSERT_TRUE((*store)->write(batch).ok());
  }
  EXPECT_EQ(refused(data_dir()).code, errc::corrupted);
}

TEST_F(first_node, says_when_the_store_is_gone) {
  fs::remove_all(db());
  EXPECT_EQ(refused(data_dir()).code, errc::corrupted);
}

TEST(init, refuses_bad_options_and_leaves_nothing) {
  const temporary_directory d;
  auto options = options_in(d.path() / "data");
  options.node_name = "n/1";
  EXPECT_EQ(init_cluster(options).failure().field, "node_name");
  options = options_in(d.path() / "data");
  options.dns_names.clear();
  options.ip_addresses.clear();
  EXPECT_EQ(init_cluster(options).failure().field, "dns_names");
  options = options_in(d.path() / "data");
  options.cluster_name.clear();
  EXPECT_EQ(init_cluster(options).failure().field, "cluster_name");
  options = options_in(d.path() / "data");
  options.issuer = "ftp://x";
  EXPECT_EQ(init_cluster(options).failure().field, "issuer");
  EXPECT_FALSE(fs::exists(d.path() / "data"));
  EXPECT_EQ(refused(d.path() / "data").code, errc::not_found);
}

TEST(init, sweeps_up_after_an_attempt_that_died) {
  const temporary_directory d;
  fs::create_directories(d.path() / ".node-dead01" / "db");
  write_file(d.path() / ".node-dead01" / "db" / "CURRENT", "MANIFEST-000001\n");
  write_file(d.path() / "audit.jsonl", "kept");
  EXPECT_EQ(refused(d.path()).code, errc::not_found); // half a node is no node
  ASSERT_TRUE(init_cluster(options_in(d.path())).ok());
  EXPECT_FALSE(fs::exists(d.path() / ".node-dead01"));
  EXPECT_TRUE(fs::exists(d.path() / "audit.jsonl"));
  EXPECT_TRUE(opened(d.path()));
}

TEST(init, takes_an_address_as_issuer) {
  const temporary_directory d;
  auto options = options_in(d.path());
  options.dns_names.clear();
  options.ip_addresses = {"2001:db8::1"};
  ASSERT_TRUE(init_cluster(options).ok());
  EXPECT_EQ(opened(d.path())->keys()->issuer, "https://[2001:db8::1]");
}

TEST_F(first_node, issues_client_certificates) {
  const auto node = opened(data_dir());
  const auto key = crypto::generate_p256().value();
  crypto::certificate_request subject;
  subject.common_name = "coordinator";
  client_request request{"coordinator", crypto::make_csr_pem(subject, key).value()};
  const auto issued = issue_client_certificate(*node->keys(), request);
  ASSERT_TRUE(issued.ok()) << issued.failure().message;
  EXPECT_TRUE(issued->private_key_pem.empty());
  const auto cert = crypto::certificate_from_pem(as_bytes(issued->certificate_pem)).value();
  EXPECT_TRUE(cert.public_key().same_public(key));
  EXPECT_EQ(cert.common_name(), "coordinator");
  EXPECT_EQ(cert.not_after(), crypto::no_expiry);

  request.name = "other";
  EXPECT_EQ(issue_client_certificate(*node->keys(), request).failure().field, "csr");
  EXPECT_EQ(issue_client_certificate(*node->keys(), {"x", "nonsense"}).failure().field, "csr");
  EXPECT_EQ(issue_client_certificate(*node->keys(), {"node:n1", {}}).failure().field, "name");
}

TEST_F(first_node, remembers_when_it_first_ran_without_dates) {
  EXPECT_EQ(undated_since(*opened(data_dir()), now).value(), now);
  EXPECT_EQ(undated_since(*opened(data_dir()), now + 60).value(), now);
}

TEST_F(first_node, renews_its_certificate) {
  node_identity next;
  {
    const auto node = opened(data_dir());
    const auto before = node->identity();
    next = renewed_identity(*node).value();
    EXPECT_EQ(node->identity().certificate.der(), before.certificate.der()) << "nothing is stored";
    EXPECT_EQ(next.name, "n1");
    EXPECT_EQ(next.certificate.dns_names(), before.certificate.dns_names());
    EXPECT_EQ(next.certificate.ip_addresses(), before.certificate.ip_addresses());
    EXPECT_FALSE(next.tls_key.same_public(before.tls_key));
    EXPECT_TRUE(next.certificate.public_key().same_public(next.tls_key));
    crypto::verify_options options;
    options.now = now + 60;
    options.use = crypto::purpose::tls_server;
    EXPECT_TRUE(
        crypto::verify_chain(next.certificate, {}, {node->keys()->ca_certificate}, options).ok());
    ASSERT_TRUE(node->replace_identity(next).ok());
    EXPECT_EQ(node->identity().certificate.der(), next.certificate.der());
  }
  const auto node = opened(data_dir());
  EXPECT_EQ(node->identity().certificate.der(), next.certificate.der());
  EXPECT_TRUE(node->identity().tls_key.same_public(next.tls_key));
}

// ---- commands that are left ---------------------------------------------------------------------

TEST_F(first_node, finds_the_commands_that_were_left_until_they_are_forgotten) {
  {
    const auto node = opened(data_dir());
    EXPECT_TRUE(left_commands(*node)->empty());
    ASSERT_TRUE(leave_command(*node, principal_command("eve", role::administrator, "cli")).ok());
    ASSERT_TRUE(leave_command(*node, principal_command("aud", role::auditor, "cli")).ok());
  }
  const auto node = opened(data_dir());
  const auto left = left_commands(*node).value();
  ASSERT_EQ(left.size(), 2U);
  EXPECT_NE(left[0].operation_id, left[1].operation_id);
  const auto eve = std::find_if(left.begin(), left.end(),
                                [](const config_command& c) { return c.name == "eve"; });
  ASSERT_NE(eve, left.end());
  EXPECT_EQ(eve->document, R"({"role":"administrator"})");
  EXPECT_EQ(eve->actor, "cli");
  EXPECT_TRUE(state_of(*node).apply(*eve).ok());
  EXPECT_EQ(state_of(*node).revision(), 2U) << "left is not applied";
  ASSERT_TRUE(forget_left_command(*node, eve->operation_id).ok());
  const auto rest = left_commands(*node).value();
  ASSERT_EQ(rest.size(), 1U);
  EXPECT_EQ(rest.front().name, "aud");
}

TEST_F(first_node, leaves_no_command_that_cannot_be_one) {
  const auto node = opened(data_dir());
  auto command = principal_command(std::string(300, 'a'), role::auditor, "cli");
  EXPECT_EQ(leave_command(*node, command).failure().field, "name");
  command = principal_command("aud", role::auditor, "cli");
  command.action = static_cast<config_action>(77);
  EXPECT_EQ(leave_command(*node, command).failure().field, "action");
  EXPECT_TRUE(left_commands(*node)->empty());
}

} // namespace custos::cluster::bootstrap_tests
