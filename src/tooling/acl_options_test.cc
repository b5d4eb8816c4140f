#include "tooling/acl_options.h"

#include <gmock/gmock.h>

#include "tooling/acl_output.h"

namespace moldau::tooling {
namespace {

using ::testing::HasSubstr;

std::string table_of(const AclOptions& options) {
  const auto acls = acls_of(options);
  return acls ? acls_table(*acls) : acls.error().message + ". " + acls.error().advice;
}

TEST(AclOptions, expands_producer_and_consumer_shortcuts) {
  EXPECT_EQ(table_of({.principal = "ann", .topics = {"t"}, .transactional_ids = {"x"}, .is_producer = true}),
            "RESOURCE         NAME  PATTERN  PRINCIPAL  PERMISSION  OPERATION  HOST\n"
            "Topic            t     literal  User:ann   allow       Write      *\n"
            "Topic            t     literal  User:ann   allow       Create     *\n"
            "Topic            t     literal  User:ann   allow       Describe   *\n"
            "TransactionalId  x     literal  User:ann   allow       Write      *\n"
            "TransactionalId  x     literal  User:ann   allow       Describe   *\n");
  EXPECT_EQ(table_of({.principal = "*", .topics = {"t"}, .groups = {"g"}, .is_prefix = true, .is_consumer = true}),
            "RESOURCE  NAME  PATTERN  PRINCIPAL  PERMISSION  OPERATION  HOST\n"
            "Topic     t     prefix   User:*     allow       Read       *\n"
            "Topic     t     prefix   User:*     allow       Describe   *\n"
            "Group     g     prefix   User:*     allow       Read       *\n");
}

TEST(AclOptions, reports_invalid_options) {
  EXPECT_THAT(
      table_of({.principal = "ann", .operations = {"write"}, .groups = {"g"}}),
      HasSubstr("invalid operation 'write' for resource type Group. Specify All, or any of: Read, Delete, Describe"));
  EXPECT_THAT(table_of({.principal = "ann", .operations = {"read"}}), HasSubstr("Add --topic"));
  EXPECT_THAT(table_of({.principal = "ann", .topics = {"t"}}), HasSubstr("no operation specified"));
  EXPECT_THAT(table_of({.principal = "ann", .topics = {"t"}, .is_consumer = true}), HasSubstr("needs a group"));
  EXPECT_THAT(table_of({.principal = "ann", .topics = {"t"}, .groups = {"g"}, .is_producer = true}),
              HasSubstr("does not apply to resource type Group"));
  EXPECT_THAT(table_of({.principal = "ann", .operations = {"read"}, .topics = {"t"}, .hosts = {"db.example.com"}}),
              HasSubstr("match clients by IP address"));
}

TEST(AclOptions, rejects_invalid_resource_names) {
  const auto table_for_topic = [](std::string name, bool is_prefix = false) {
    return table_of({.principal = "ann", .operations = {"read"}, .topics = {std::move(name)}, .is_prefix = is_prefix});
  };
  EXPECT_THAT(table_for_topic("a b"), HasSubstr("invalid topic name 'a b'"));
  EXPECT_THAT(table_for_topic("orders*"), HasSubstr("--prefix"));
  EXPECT_THAT(table_for_topic(""), HasSubstr("is empty"));
  EXPECT_THAT(table_for_topic("*", true), HasSubstr("Omit --prefix"));
  for (const char* valid_name : {"a-b_c.D9", "*"})
    EXPECT_THAT(table_for_topic(valid_name), HasSubstr("literal")) << valid_name;
  EXPECT_THAT(table_for_topic(".", true), HasSubstr("prefix"));
  EXPECT_THAT(table_of({.principal = "ann", .operations = {"read"}, .groups = {"a b"}}), HasSubstr("literal"));
  EXPECT_TRUE(filters_of({.principal = "ann", .topics = {"a b"}}))
      << "ACLs with invalid resource names must still be removable";
}

TEST(AclOptions, unspecified_filter_fields_match_anything) {
  const auto filters = filters_of({.principal = "Group:ops", .topics = {"t"}});
  ASSERT_TRUE(filters);
  EXPECT_EQ(filters->size(), 1U);
  EXPECT_EQ(filters->front().principal_filter, "Group:ops");
  EXPECT_EQ(filters->front().operation, 1);
  EXPECT_EQ(filters->front().permission_type, 1);
  EXPECT_EQ(filters->front().host_filter, std::nullopt);
}

}  // namespace
}  // namespace moldau::tooling
