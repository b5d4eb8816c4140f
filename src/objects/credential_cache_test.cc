#include "objects/credential_cache.h"

#include "objects/contract_for_test.h"
#include "objects/test_machine.h"
#include "objects/test_transfers.h"
#include "objects/time_formats.h"

namespace moldau::objects {
namespace {

using runtime::Environment;
using runtime::task;
using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;

struct CredentialChain : testing::Test, TestMachine {
  // Returns "ID SECRET TOKEN", or the error.
  static task<std::string> text_from(CredentialCache& cache) {
    const auto found = co_await cache.get();
    co_return found ? found->access_key_id + " " + found->secret_access_key + " " + found->session_token
                    : found.error().message;
  }
  static task<void> expect(CredentialCache& cache, std::string text) {
    const std::string found = co_await text_from(cache);
    EXPECT_THAT(found, HasSubstr(text));
  }
  std::string find() {
    std::string text;
    run([&](Environment& environment) -> task<void> {
      for (const auto& [path, contents] : files) {
        (void)co_await runtime::make_directories(environment.files(), path.substr(0, path.rfind('/')));
        (void)co_await runtime::write_file_atomically(environment.files(), path, to_bytes(contents));
      }
      CredentialCache cache({environment, transfers, config, "eu-west-1"});
      text = co_await text_from(cache);
    });
    return text;
  }
  void respond_with_keys(std::string_view id, int64_t expires_ms = 7'000'000'000'000) {
    const std::string time = to_basic_time(expires_ms);
    transfers.respond(
        200,
        fmt::format(R"({{"AccessKeyId":"{0}","SecretAccessKey":"s","Token":"{0}","Expiration":"{1}-{2}-{3}:{4}:{5}"}})",
                    id, time.substr(0, 4), time.substr(4, 2), time.substr(6, 5), time.substr(11, 2), time.substr(13)));
  }

  ScriptedTransfers transfers;
  metadata::RemoteStoreConfig config;
  std::map<std::string, std::string> files;
};

TEST_F(CredentialChain, EachSourceOverridesTheLaterOnes) {
  EXPECT_THAT(find(), AllOf(HasSubstr("set moldau.remote.store.access.key.id"), HasSubstr("connection refused")));

  transfers.requests.clear();
  transfers.respond(200, "session==");
  transfers.respond(200, "role\n");
  respond_with_keys("instance");
  EXPECT_EQ(find(), "instance s instance");
  EXPECT_THAT(transfers.requests,
              ElementsAre(HasSubstr("PUT http://169.254.169.254/latest/api/token"), HasSubstr("token: session==\n"),
                          HasSubstr("/iam/security-credentials/role\n")));

  transfers.variables["AWS_CONTAINER_CREDENTIALS_FULL_URI"] = "http://169.254.170.23/v1";
  transfers.variables["AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE"] = "/run/pod";
  files["/run/pod"] = "pod-token\n";
  respond_with_keys("container");
  EXPECT_EQ(find(), "container s container");
  EXPECT_EQ(transfers.requests.back(), "GET http://169.254.170.23/v1\nAuthorization: pod-token\n");

  transfers.variables["HOME"] = "/home";
  files["/home/.aws/credentials"] =
      "[default]\r\n# a = b\r\naws_access_key_id = profile\r\naws_secret_access_key=s=\r\n[other]\naws_access_key_id=x";
  EXPECT_EQ(find(), "profile s= ");

  transfers.variables["AWS_WEB_IDENTITY_TOKEN_FILE"] = "/run/jwt";
  transfers.variables["AWS_ROLE_ARN"] = "arn:role/r";
  files["/run/jwt"] = "a.b.c";
  transfers.respond(200,
                    "<AssumeRoleWithWebIdentityResponse><AssumeRoleWithWebIdentityResult><Credentials>"
                    "<AccessKeyId>web</AccessKeyId><SecretAccessKey>s</SecretAccessKey><SessionToken>t</SessionToken>"
                    "</Credentials></AssumeRoleWithWebIdentityResult></AssumeRoleWithWebIdentityResponse>");
  EXPECT_EQ(find(), "web s t");
  EXPECT_THAT(transfers.requests.back(),
              AllOf(HasSubstr("POST https://sts.eu-west-1.amazonaws.com/"), HasSubstr("RoleArn=arn%3Arole%2Fr"),
                    HasSubstr("WebIdentityToken=a.b.c")));

  transfers.variables["AWS_ACCESS_KEY_ID"] = "variable";
  transfers.variables["AWS_SECRET_ACCESS_KEY"] = "s\n";
  EXPECT_EQ(find(), "variable s ");

  config = {.access_key_id = "setting", .secret_access_key = "s"};
  EXPECT_EQ(find(), "setting s ");
}

TEST_F(CredentialChain, ABrokenSourceDoesNotFallBackToAnotherIdentity) {
  transfers.variables["AWS_PROFILE"] = "absent";
  EXPECT_THAT(find(), HasSubstr("the profile 'absent'"));
  transfers.variables = {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/run/jwt"}, {"AWS_ROLE_ARN", "r"}};
  files["/run/jwt"] = "a.b.c";
  transfers.respond(403,
                    "<ErrorResponse><Error><Code>AccessDenied</Code><Message>a.b.c</Message></Error></ErrorResponse>");
  EXPECT_THAT(find(), testing::EndsWith("HTTP status 403 AccessDenied"));
  EXPECT_EQ(transfers.requests.size(), 1);
}

TEST_F(CredentialChain, RenewsOnceAndEarlyAndKeepsValidKeysThroughAnOutage) {
  transfers.variables["AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"] = "/keys";
  run([&](Environment& environment) -> task<void> {
    CredentialCache cache({environment, transfers});
    respond_with_keys("first", environment.wall_clock_ms() + 3'600'000);
    runtime::Scope scope;
    for (runtime::Shard* shard : environment.shards())
      for (int i = 0; i < 5; ++i) scope.spawn(runtime::call_on(*shard, [&] { return expect(cache, "first"); }));
    co_await scope.join();
    co_await runtime::sleep_ms(3'000'000);
    co_await expect(cache, "first");
    EXPECT_EQ(transfers.requests.size(), 1);

    co_await runtime::sleep_ms(400'000);
    co_await expect(cache, "first");
    co_await expect(cache, "first");
    EXPECT_EQ(transfers.requests.size(), 2);

    co_await runtime::sleep_ms(200'000);
    co_await expect(cache, "connection refused");
    respond_with_keys("second");
    co_await runtime::sleep_ms(10'000);
    co_await expect(cache, "second");
    cache.discard({.session_token = "first"});
    co_await expect(cache, "second");
    respond_with_keys("third");
    cache.discard({.session_token = "second"});
    co_await expect(cache, "third");
  });
}

}  // namespace
}  // namespace moldau::objects
