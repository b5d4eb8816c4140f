#include "cli/scram_user.h"

#include <gmock/gmock.h>

#include "base/base64.h"
#include "security/sasl/scram.h"

namespace moldau::cli {
namespace {

using testing::AllOf;
using testing::HasSubstr;
using testing::Not;

protocol::UserScramCredentialRecord user_of(const std::string& text) {
  const auto record = parse_scram_user(text);
  EXPECT_TRUE(record) << record.error();
  return std::get<protocol::UserScramCredentialRecord>(record->message);
}

TEST(ParseScramUser, accepts_a_password_or_a_salted_password) {
  const auto user = user_of("SCRAM-SHA-256=[name=alice,iterations=8192,salt=\"YWJj\",password=\"se=cret\"]");
  EXPECT_EQ(user.name, "alice");
  EXPECT_EQ(user.mechanism, 1);
  EXPECT_EQ(user.iterations, 8192);
  const Bytes salted = sasl::salt_password(sasl::ScramMechanism::sha256, "se=cret", to_bytes("abc"), 8192);
  const auto from_salted =
      user_of("SCRAM-SHA-256=[name=alice,iterations=8192,salt=YWJj,saltedpassword=" + to_base64(salted) + "]");
  EXPECT_EQ(user, from_salted);
  EXPECT_EQ(user_of("SCRAM-SHA-512=[name=bob,password=x]").iterations, 4096);
}

TEST(ParseScramUser, errors_do_not_leak_secrets) {
  const auto error = [](const std::string& text) {
    const auto record = parse_scram_user(text);
    return record ? std::string() : record.error();
  };
  EXPECT_THAT(error("PLAIN=[name=a,password=hush]"), AllOf(HasSubstr("mechanism"), Not(HasSubstr("hush"))));
  EXPECT_THAT(error("SCRAM-SHA-256=name=a,password=hush"), AllOf(HasSubstr("brackets"), Not(HasSubstr("hush"))));
  EXPECT_THAT(error("SCRAM-SHA-256=[name=a,hush]"), AllOf(HasSubstr("KEY=VALUE"), Not(HasSubstr("hush"))));
  EXPECT_THAT(error("SCRAM-SHA-256=[password=hush]"), HasSubstr("name is missing"));
  EXPECT_THAT(error("SCRAM-SHA-256=[name=a]"), HasSubstr("password is missing"));
  EXPECT_THAT(error("SCRAM-SHA-256=[name=a,password=b,iterations=1]"), HasSubstr("from 4096 to 16384"));
  EXPECT_THAT(error("SCRAM-SHA-256=[name=a,saltedpassword=YWJj]"), HasSubstr("salt"));
}

}  // namespace
}  // namespace moldau::cli
