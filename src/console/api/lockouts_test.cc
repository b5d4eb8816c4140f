#include "console/api/lockouts.h"

#include <gmock/gmock.h>

#include "tooling/acl_options.h"

namespace moldau::console {
namespace {

using ::testing::Contains;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

const Insiders ann{
    .user = {.name = "ann"}, .user_host = "127.0.0.1", .nodes = {{.name = "node"}}, .node_host = "10.0.0.1"};

std::vector<client::Acl> acls_for(const tooling::AclOptions& options) { return tooling::acls_of(options).value(); }
const std::vector<client::Acl> ann_alters = acls_for({.principal = "ann", .operations = {"alter"}, .is_cluster = true});

TEST(Lockouts, removing_the_last_acl_that_allows_changes_cannot_be_undone) {
  EXPECT_THAT(acl_lockouts(ann, {}, ann_alters, AclChange::remove, ann_alters),
              ElementsAre("You would lose Alter, Describe on the cluster.", HasSubstr("could not undo")));
  EXPECT_THAT(acl_lockouts(ann, {.super_users = {"User:ann"}}, ann_alters, AclChange::remove, ann_alters), IsEmpty());
  auto both = acls_for({.principal = "*", .operations = {"all"}, .is_cluster = true});
  both.push_back(ann_alters.front());
  EXPECT_THAT(acl_lockouts(ann, {}, both, AclChange::remove, ann_alters), IsEmpty());
}

TEST(Lockouts, a_deny_counts_only_for_its_host) {
  tooling::AclOptions deny{.principal = "*", .operations = {"alter"}, .is_cluster = true, .is_deny = true};
  EXPECT_THAT(acl_lockouts(ann, {}, ann_alters, AclChange::add, acls_for(deny)), Contains(HasSubstr("could not undo")));
  deny.hosts = {"10.9.0.0/16"};
  EXPECT_THAT(acl_lockouts(ann, {}, ann_alters, AclChange::add, acls_for(deny)), IsEmpty());
}

TEST(Lockouts, the_first_acl_ends_the_access_of_everyone_else) {
  const metadata::AuthorizerConfig open{.allow_everyone_if_no_acl_found = true};
  EXPECT_THAT(acl_lockouts(ann, open, {}, AclChange::add, ann_alters), Contains(HasSubstr("as User:node")));
  const auto bob_reads = acls_for({.principal = "bob", .operations = {"read"}, .topics = {"a."}, .is_prefix = true});
  EXPECT_THAT(acl_lockouts(ann, open, {}, AclChange::add, bob_reads), ElementsAre(HasSubstr("on Topic a.*")));
}

TEST(Lockouts, a_user_who_cannot_change_acls_learns_nothing) {
  EXPECT_THAT(acl_lockouts(ann, {}, {}, AclChange::add, ann_alters), IsEmpty());
}

TEST(Lockouts, passwords_of_the_user_and_the_nodes) {
  EXPECT_THAT(password_lockouts(ann, "ann", PasswordChange::remove), ElementsAre(HasSubstr("could not log in again")));
  EXPECT_THAT(password_lockouts(ann, "node", PasswordChange::replace), ElementsAre(HasSubstr("nodes")));
  EXPECT_THAT(password_lockouts(ann, "bob", PasswordChange::remove), IsEmpty());
}

TEST(Lockouts, quotas_that_can_apply_to_the_console) {
  EXPECT_THAT(quota_lockouts(ann, {{"ip", std::nullopt}}, {{"connection_creation_rate", 0}}), SizeIs(1));
  EXPECT_THAT(quota_lockouts(ann, {{"user", "ann"}}, {{"request_percentage", 1}}), SizeIs(1));
  EXPECT_THAT(quota_lockouts(ann, {{"user", "ann"}, {"client-id", "app"}}, {{"request_percentage", 1}}), IsEmpty());
  EXPECT_THAT(quota_lockouts(ann, {{"user", "ann"}}, {{"request_percentage", std::nullopt}}), IsEmpty());
}

}  // namespace
}  // namespace moldau::console
