// AlterClientQuotas (KIP-546) and controller mutation quotas (KIP-599).
#include <gtest/gtest.h>

#include <cmath>

#include "controller/world_for_test.h"

namespace moldau::controller::test {
namespace {

using protocol::AlterClientQuotasRequest;
using protocol::ErrorCode;
using Entity = std::vector<std::pair<std::string, std::optional<std::string>>>;

const std::optional<std::string> default_entity;

AlterClientQuotasRequest::EntryData quota_change(const Entity& entity, std::string key, std::optional<double> value) {
  AlterClientQuotasRequest::EntryData entry;
  for (const auto& [type, name] : entity) entry.entity.push_back({.entity_type = type, .entity_name = name});
  entry.ops.push_back({.key = std::move(key), .value = value.value_or(0), .remove = !value});
  return entry;
}

// Returns the error message, or the record count on success.
std::string alter(World& world, const Entity& entity, const std::string& key, std::optional<double> value) {
  AlterClientQuotasRequest request;
  request.entries.push_back(quota_change(entity, key, value));
  const auto outcome = world.send(request);
  const auto& entry = outcome.response.entries.at(0);
  EXPECT_EQ(entry.error_code == ErrorCode::none, !entry.error_message.has_value());
  return entry.error_message.value_or(std::to_string(outcome.records.size()));
}

TEST(AlterClientQuotas, writes_records_only_for_actual_changes) {
  World world;
  EXPECT_EQ(alter(world, {{"user", "ann"}, {"client-id", default_entity}}, "producer_byte_rate", 1000), "1");
  EXPECT_EQ(alter(world, {{"user", "ann"}, {"client-id", default_entity}}, "producer_byte_rate", 1000), "0");
  EXPECT_EQ(alter(world, {{"ip", "10.0.0.1"}}, "connection_creation_rate", 5), "1");
  const auto* values = world.image().client_quotas.find(metadata::QuotaEntity{{"user", "ann"}, {"client-id", {}}});
  ASSERT_NE(values, nullptr);
  EXPECT_EQ(values->at("producer_byte_rate"), 1000);
  EXPECT_EQ(alter(world, {{"user", "ann"}, {"client-id", default_entity}}, "consumer_byte_rate", {}), "0");
  EXPECT_EQ(alter(world, {{"user", "ann"}, {"client-id", default_entity}}, "producer_byte_rate", {}), "1");
  EXPECT_EQ(world.image().client_quotas.size(), 1U);
}

TEST(AlterClientQuotas, rejects_invalid_entities_and_values) {
  World world;
  const Entity ann{{"user", "ann"}};
  EXPECT_EQ(alter(world, {}, "producer_byte_rate", 1), "Invalid empty client quota entity");
  EXPECT_EQ(alter(world, {{"group", "g"}}, "producer_byte_rate", 1), "Unhandled client quota entity type: group");
  EXPECT_EQ(alter(world, {{"user", ""}}, "producer_byte_rate", 1), "Empty user not supported");
  EXPECT_EQ(alter(world, {{"ip", "::1"}, {"user", "ann"}}, "connection_creation_rate", 1),
            "Invalid quota entity combination, IP entity should not be combined with User or ClientId");
  EXPECT_EQ(alter(world, {{"ip", "10.0.0.256"}}, "connection_creation_rate", 1),
            "10.0.0.256 is not a valid IP address. Specify an address instead of a host name.");
  EXPECT_EQ(alter(world, ann, "connection_creation_rate", 1), "Invalid configuration key connection_creation_rate");
  EXPECT_EQ(alter(world, ann, "producer_byte_rate", 0), "Quota producer_byte_rate must be greater than 0");
  EXPECT_EQ(alter(world, ann, "request_percentage", std::nan("")), "Quota request_percentage must be a finite number");
  EXPECT_EQ(alter(world, ann, "request_percentage", INFINITY), "Quota request_percentage must be a finite number");
  EXPECT_EQ(alter(world, ann, "producer_byte_rate", 1.5), "producer_byte_rate cannot be a fractional value.");
  EXPECT_EQ(alter(world, ann, "request_percentage", 1.5), "1");
  EXPECT_EQ(alter(world, {{"ip", default_entity}}, "connection_creation_rate", 3e9),
            "Proposed value for connection_creation_rate is too large for an INT.");

  AlterClientQuotasRequest duplicate_request;
  duplicate_request.entries = {quota_change(ann, "producer_byte_rate", 1), quota_change(ann, "consumer_byte_rate", 1)};
  const auto outcome = world.send(duplicate_request);
  EXPECT_EQ(outcome.records.size(), 1U);
  EXPECT_EQ(outcome.response.entries.at(1).error_code, ErrorCode::invalid_request);

  AlterClientQuotasRequest dry_run;
  dry_run.entries = {quota_change(ann, "producer_byte_rate", 7)};
  dry_run.validate_only = true;
  EXPECT_TRUE(world.send(dry_run).records.empty());
}

class MutationQuotaTest : public testing::Test {
 protected:
  MutationQuotaTest() { EXPECT_EQ(alter(world_, {{"user", "ann"}}, "controller_mutation_rate", 2), "1"); }

  protocol::CreateTopicsResponse create(const std::string& name, int32_t partitions, int16_t version,
                                        const Requester* requester) {
    protocol::CreateTopicsRequest request;
    request.topics.push_back({name, partitions, 1, {}, {}, {}});
    auto outcome = world_.controller().handle(
        request, {.version = version, .now_ms = world_.now_ms, .next_offset = world_.end(), .requester = requester});
    world_.append(outcome.records);
    return outcome.response;
  }

  World world_;
  const Requester ann_{"ann", "app"};
};

TEST_F(MutationQuotaTest, exceeding_the_quota_rejects_new_api_versions_and_throttles_old_versions) {
  // The burst is eleven seconds' worth of quota (22 partitions). The last accepted request may exceed the remaining
  // quota.
  EXPECT_EQ(create("a", 21, 7, &ann_).topics.at(0).error_code, ErrorCode::none);
  EXPECT_EQ(create("b", 5, 7, &ann_).throttle_time_ms, 0);
  const auto rejected = create("c", 1, 6, &ann_);
  EXPECT_EQ(rejected.topics.at(0).error_code, ErrorCode::throttling_quota_exceeded);
  EXPECT_EQ(rejected.throttle_time_ms, 2000);
  EXPECT_EQ(world_.image().find_topic("c"), nullptr);
  const auto delayed = create("c", 1, 5, &ann_);
  EXPECT_EQ(delayed.topics.at(0).error_code, ErrorCode::none);
  EXPECT_EQ(delayed.throttle_time_ms, 2500);
  world_.now_ms += 2500;
  EXPECT_EQ(create("d", 1, 7, &ann_).topics.at(0).error_code, ErrorCode::none);
}

TEST_F(MutationQuotaTest, counts_new_partitions_and_deleted_topics) {
  create("a", 22, 7, &ann_);
  const RequestContext context{.version = 6, .now_ms = world_.now_ms, .next_offset = world_.end(), .requester = &ann_};
  protocol::CreatePartitionsRequest add_partitions;
  add_partitions.topics.push_back({.name = "a", .count = 24, .assignments = std::nullopt});
  EXPECT_EQ(world_.controller().handle(add_partitions, context).response.results.at(0).error_code, ErrorCode::none);
  protocol::DeleteTopicsRequest deletion;
  deletion.topics.push_back({.name = "a", .topic_id = {}});
  const auto deleted = world_.controller().handle(deletion, context);
  EXPECT_TRUE(deleted.records.empty());
  EXPECT_EQ(deleted.response.responses.at(0).error_code, ErrorCode::throttling_quota_exceeded);
  EXPECT_EQ(deleted.response.throttle_time_ms, 1000);
}

TEST_F(MutationQuotaTest, does_not_apply_to_nodes_or_other_clients) {
  const Requester bob{"bob", "app"};
  create("a", 100, 7, &ann_);
  EXPECT_EQ(create("b", 100, 7, &bob).throttle_time_ms, 0);
  EXPECT_EQ(create("c", 100, 7, nullptr).topics.at(0).error_code, ErrorCode::none);
}

}  // namespace
}  // namespace moldau::controller::test
