// Tests the last step of Kafka's upgrade guide on a directory formatted by Kafka 3: `kafka-features upgrade
// --release-version 4.3` upgrades all features in one request, including kraft.version.
#include "protocol/messages/update_features_request.h"
#include "protocol/messages/update_features_response.h"
#include "quorum/raft/format.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::quorum {

using namespace replicas;
using namespace server;

namespace {

const std::vector<std::string> static_voters = {"controller.quorum.voters=1@10.0.0.1:9093"};

// Mimics kafka-storage 3.6: no directory.id, no __cluster_metadata-0, and metadata.version as the only feature.
task<void> format_as_kafka_3_6(runtime::FileSystem& files) {
  EXPECT_TRUE(co_await runtime::make_directories(files, "/data"));
  protocol::FeatureLevelRecord version;
  version.name = metadata::metadata_version_feature;
  version.feature_level = 14;
  raft::Snapshot bootstrap;
  bootstrap.records.push_back(metadata::encode_record({std::move(version), 0}));
  EXPECT_TRUE(co_await runtime::write_file_atomically(files, "/data/bootstrap.checkpoint",
                                                      raft::write_snapshot(bootstrap, {}, 0)));
  EXPECT_TRUE(co_await runtime::write_file_atomically(
      files, "/data/meta.properties", to_bytes("#\nnode.id=1\nversion=1\ncluster.id=TW9sZGF1TW9sZGF1TW9sZA\n")));
}

task<std::string> upgrade(TestBroker& broker, std::vector<std::pair<std::string, int16_t>> levels,
                          bool validate_only = false) {
  protocol::UpdateFeaturesRequest request;
  request.timeout_ms = 10'000;
  request.validate_only = validate_only;
  for (const auto& [name, level] : levels) request.feature_updates.push_back({name, level, false, 1, {}});
  const auto response = co_await broker.send<protocol::UpdateFeaturesResponse>(std::move(request));
  co_return response.error_message.value_or("");
}

TEST(UpgradeFromKafka3, upgrades_all_features_in_one_request) {
  const std::vector<std::pair<std::string, int16_t>> release_4_3 = {{"eligible.leader.replicas.version", 1},
                                                                    {"group.version", 1},
                                                                    {"kraft.version", 1},
                                                                    {"metadata.version", 30},
                                                                    {"share.version", 1},
                                                                    {"streams.version", 1},
                                                                    {"transaction.version", 2}};
  Machine machine;
  bool is_formatted = false;
  machine.world.boot(machine.node, [&](runtime::Environment& environment) -> task<void> {
    co_await format_as_kafka_3_6(environment.files());
    is_formatted = true;
  });
  ASSERT_TRUE(machine.world.run_until([&] { return is_formatted; }, 60'000'000));

  const auto current_image = [](TestBroker& broker) { return broker.broker().replicas.first_shard().image; };
  Uuid directory_id;
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        directory_id = broker.broker().replicas.directories->metadata_directory().id;
        EXPECT_FALSE(directory_id.is_reserved_directory())
            << "the directory ID must be generated, since Kafka 3.6 did not write one";
        EXPECT_EQ(current_image(broker)->feature_level("metadata.version"), 14);
        EXPECT_EQ(current_image(broker)->feature_level("kraft.version"), 0);
        EXPECT_NE(co_await upgrade(broker, {{"eligible.leader.replicas.version", 1}}), "")
            << "ELR requires a newer metadata.version";
        EXPECT_EQ(co_await upgrade(broker, release_4_3, true), "");
        EXPECT_EQ(current_image(broker)->feature_level("kraft.version"), 0) << "validate_only must change nothing";
        EXPECT_EQ(co_await upgrade(broker, release_4_3), "");
        for (const auto& [name, level] : release_4_3)
          EXPECT_EQ(current_image(broker)->feature_level(name), level) << name;
        EXPECT_EQ(co_await upgrade(broker, release_4_3), "") << "the upgrade is idempotent";
        co_await create(broker, "t", 1);
      },
      static_voters);
  // The voter set is now in the log, so Kafka's guide removes controller.quorum.voters from the config.
  machine.run(
      [&](TestBroker& broker) -> task<void> {
        for (const auto& [name, level] : release_4_3)
          EXPECT_EQ(current_image(broker)->feature_level(name), level) << name;
        EXPECT_EQ(broker.broker().replicas.directories->metadata_directory().id, directory_id);
        EXPECT_NE(current_image(broker)->find_topic("t"), nullptr);
        co_return;
      },
      {});
}

}  // namespace
}  // namespace moldau::quorum
