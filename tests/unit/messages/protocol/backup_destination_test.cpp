#include "messages/protocol/backup_destination.hpp"

#include <gtest/gtest.h>

using namespace custos::protocol;

TEST(backup_destination, a_url_is_taken_apart) {
  const auto sftp = parse_store_url("sftp://ann@vault.example.org/srv/my backups").value();
  EXPECT_EQ(std::tie(sftp.user, sftp.host, sftp.port, sftp.path),
            std::tuple("ann", "vault.example.org", 22, "/srv/my backups/"));
  EXPECT_EQ(parse_store_url("sftp://ann@[2001:db8::1]/a").value().port, 22);
  EXPECT_EQ(parse_store_url("sftp://ann@[2001:db8::1]:2222/a").value().port, 2222);
  EXPECT_EQ(parse_store_url("s3://bucket").value().path, "bucket/");
}

TEST(backup_destination, a_wrong_url_is_refused_without_its_password) {
  for (const auto* const url : {"ftp://a/b", "s3://", "s3:///a", "s3://id:hunter2@bucket",
                                "sftp://host/a", "sftp://@host/a", "sftp://ann@host",
                                "sftp://ann:hunter2@host/a", "sftp://ann@/a", "s3://a/b\nc"}) {
    const auto parsed = parse_store_url(url);
    ASSERT_FALSE(parsed.ok()) << url;
    EXPECT_EQ(parsed.failure().message.find("hunter2"), std::string::npos);
  }
}
