// Checks that client quotas and SCRAM credentials in the metadata are described as Apache Kafka describes them.
#include <gtest/gtest.h>

#include "metadata/delta.h"
#include "metadata/describe_client_quotas.h"
#include "metadata/describe_scram_credentials.h"
#include "protocol/error_code.h"

namespace moldau::metadata {
namespace {

using protocol::ErrorCode;
using Component = protocol::DescribeClientQuotasRequest::ComponentData;

constexpr int8_t exact = 0, default_entity = 1, any = 2;

MetadataRecord quota(std::vector<std::pair<std::string, std::optional<std::string>>> entity, std::string key,
                     double value) {
  protocol::ClientQuotaRecord record;
  for (auto& [type, name] : entity) record.entity.push_back({.entity_type = type, .entity_name = name});
  record.key = std::move(key);
  record.value = value;
  return {std::move(record), 0};
}

MetadataImagePtr image_of(const MetadataRecords& records) {
  MetadataDelta delta(std::make_shared<MetadataImage>());
  for (const MetadataRecord& record : records) EXPECT_TRUE(delta.apply(record));
  return delta.finish(Offset(0), LeaderEpoch(1), 0);
}

// Returns the entities that match a filter, as TYPE=NAME,... with * for the default entity, or else the error name.
std::vector<std::string> matching_entities(const MetadataImage& image, std::vector<Component> components,
                                           bool strict = false) {
  protocol::DescribeClientQuotasRequest request;
  request.components = std::move(components);
  request.strict = strict;
  const auto response = describe_client_quotas(request, image);
  if (response.error_code != ErrorCode::none) return {std::string(error_name(response.error_code))};
  std::vector<std::string> entities;
  for (const auto& entry : *response.entries) {
    std::string text;
    for (const auto& part : entry.entity)
      text += (text.empty() ? "" : ",") + part.entity_type + "=" + part.entity_name.value_or("*");
    entities.push_back(text);
  }
  std::ranges::sort(entities);
  return entities;
}

TEST(DescribeClientQuotas, finds_entities_by_exact_default_and_any_name) {
  using Entities = std::vector<std::string>;
  const auto image = image_of({quota({{"user", "ann"}}, "producer_byte_rate", 1000),
                               quota({{"user", std::nullopt}}, "producer_byte_rate", 2000),
                               quota({{"user", "ann"}, {"client-id", "app"}}, "request_percentage", 50)});
  EXPECT_EQ(matching_entities(*image, {}), (Entities{"client-id=app,user=ann", "user=*", "user=ann"}));
  EXPECT_EQ(matching_entities(*image, {{"user", exact, "ann"}}), (Entities{"client-id=app,user=ann", "user=ann"}));
  EXPECT_EQ(matching_entities(*image, {{"user", exact, "ann"}}, true), (Entities{"user=ann"}));
  EXPECT_EQ(matching_entities(*image, {{"user", default_entity, std::nullopt}}), (Entities{"user=*"}));
  EXPECT_EQ(matching_entities(*image, {{"client-id", any, std::nullopt}}), (Entities{"client-id=app,user=ann"}));
  EXPECT_EQ(matching_entities(*image, {{"ip", any, std::nullopt}}), Entities{});
}

TEST(DescribeClientQuotas, rejects_invalid_filters) {
  const std::vector<std::string> invalid{"INVALID_REQUEST"};
  const MetadataImage image;
  EXPECT_EQ(matching_entities(image, {{"user", any, std::nullopt}, {"user", any, std::nullopt}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"", any, std::nullopt}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"user", exact, std::nullopt}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"user", default_entity, "ann"}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"user", 9, std::nullopt}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"user", any, std::nullopt}, {"ip", any, std::nullopt}}), invalid);
  EXPECT_EQ(matching_entities(image, {{"planet", any, std::nullopt}}), std::vector<std::string>{"UNSUPPORTED_VERSION"});
}

TEST(DescribeScramCredentials, describes_mechanisms_and_iterations_of_all_or_listed_users) {
  protocol::UserScramCredentialRecord record;
  record.name = "ann";
  record.mechanism = 2;
  record.iterations = 8192;
  const auto image = image_of({{record, 0}});
  protocol::DescribeUserScramCredentialsRequest request;
  const auto all = describe_scram_credentials(request, *image);
  ASSERT_EQ(all.results.size(), 1U);
  ASSERT_EQ(all.results[0].credential_infos.size(), 1U);
  EXPECT_EQ(all.results[0].user, "ann");
  EXPECT_EQ(all.results[0].credential_infos[0].mechanism, 2);
  EXPECT_EQ(all.results[0].credential_infos[0].iterations, 8192);

  request.users->push_back({.name = "bob"});
  request.users->push_back({.name = "ann"});
  request.users->push_back({.name = "ann"});
  const auto by_name = describe_scram_credentials(request, *image);
  ASSERT_EQ(by_name.results.size(), 2U);
  EXPECT_EQ(by_name.results[0].error_code, ErrorCode::duplicate_resource);
  EXPECT_EQ(by_name.results[1].error_code, ErrorCode::resource_not_found);
}

}  // namespace
}  // namespace moldau::metadata
