// A node starts with the cluster ID and features set by formatting, whether by `moldau storage format` or Apache Kafka
// 4.4.
#include <fstream>
#include <iterator>

#include "metadata/new_cluster.h"
#include "replicas/directories/directory_set.h"
#include "replicas/directories/log_directories_for_test.h"

namespace moldau::server {
namespace {

using replicas::Machine;
using runtime::FileSystem;
using runtime::task;
using Preparation = std::function<task<void>(runtime::Environment&)>;

const std::vector<std::string> one_directory = {"log.dirs=/data"};

void prepare(Machine& machine, const Preparation& preparation) {
  bool done = false;
  machine.world.boot(machine.node, [&](runtime::Environment& environment) -> task<void> {
    co_await preparation(environment);
    done = true;
  });
  EXPECT_TRUE(machine.world.run_until([&] { return done; }, 60'000'000));
}

const metadata::MetadataImage& image_of(TestBroker& broker) { return *broker.broker().replicas.first_shard().image; }

// --- formatted by Moldau ---

task<void> format(runtime::Environment& environment) {
  const auto levels = metadata::bootstrap_feature_levels({.release = "4.0", .overrides = {{"transaction.version", 1}}});
  const metadata::LoadedConfig config = test_config(one_directory);
  const auto directories = co_await replicas::DirectorySet::open(
      environment, config.node, {.cluster_id = "chosen", .bootstrap = metadata::bootstrap_records(*levels)});
  EXPECT_TRUE(directories) << directories.error();
  EXPECT_EQ((*directories)->new_directories(), std::vector<std::string>{"/data"});
  const auto formatted = co_await (*directories)->format();
  EXPECT_TRUE(formatted) << formatted.error();
  EXPECT_TRUE((*directories)->new_directories().empty());
}

TEST(FormattedStart, a_node_has_the_cluster_id_and_features_that_it_was_formatted_with) {
  Machine machine;
  prepare(machine, format);
  machine.run(
      [](TestBroker& broker) -> task<void> {
        EXPECT_EQ(broker.broker().cluster_id, "chosen");
        EXPECT_EQ(image_of(broker).feature_level("metadata.version"), 25);
        EXPECT_EQ(image_of(broker).feature_level("transaction.version"), 1);
        EXPECT_EQ(image_of(broker).feature_level("kraft.version"), 1);
        co_return;
      },
      one_directory);
}

TEST(FormattedStart, directory_from_another_cluster_is_not_reformatted) {
  Machine machine;
  prepare(machine, format);
  prepare(machine, [](runtime::Environment& environment) -> task<void> {
    const metadata::LoadedConfig config = test_config({"log.dirs=/data,/new"});
    const auto rejected = co_await replicas::DirectorySet::open(environment, config.node, {.cluster_id = "other"});
    EXPECT_FALSE(rejected);
    if (!rejected)
      EXPECT_EQ(rejected.error(),
                "/data belongs to cluster chosen, not to other: set log.dirs to a directory from cluster other or to "
                "an empty directory");
    EXPECT_FALSE(co_await environment.files().status("/new")) << "nothing was created";
  });
}

// --- formatted by Apache Kafka 4.4: tests/data/vectors/metadata/4.4 ---

task<void> copy(FileSystem& files, std::string name, std::string to) {
  std::ifstream in(std::string(MOLDAU_SOURCE_DIR) + "/tests/data/vectors/metadata/4.4/" + name, std::ios::binary);
  const std::string content{std::istreambuf_iterator<char>(in), {}};
  EXPECT_FALSE(content.empty()) << name;
  EXPECT_TRUE(co_await runtime::make_directories(files, to));
  EXPECT_TRUE(co_await runtime::write_file_atomically(files, to + "/" + name, to_bytes(content)));
}

constexpr const char* metadata_directory = "/data/__cluster_metadata-0";

task<void> copy_formatted(runtime::Environment& environment) {
  co_await copy(environment.files(), "00000000000000000000-0000000000.checkpoint", metadata_directory);
  co_await copy(environment.files(), "meta.properties", "/data");
}

task<void> copy_with_metadata_log(runtime::Environment& environment) {
  co_await copy_formatted(environment);
  co_await copy(environment.files(), "00000000000000000000.log", metadata_directory);
  co_await copy(environment.files(), "quorum-state", metadata_directory);
}

void expect_levels_of_4_4(const metadata::MetadataImage& image) {
  EXPECT_EQ(image.feature_level("metadata.version"), 33);
  EXPECT_EQ(image.feature_level("share.version"), 2);
  EXPECT_EQ(image.feature_level("transaction.version"), 2);
}

TEST(FormattedStart, keeps_feature_levels_of_directory_formatted_by_kafka_4_4) {
  Machine machine;
  prepare(machine, copy_formatted);
  for (int run = 0; run < 2; ++run)
    machine.run(
        [&](TestBroker& broker) -> task<void> {
          expect_levels_of_4_4(image_of(broker));
          if (run == 0) co_await replicas::create(broker, "t", 1);
          EXPECT_NE(image_of(broker).find_topic("t"), nullptr);
        },
        one_directory);
}

TEST(FormattedStart, continues_metadata_log_written_by_kafka_4_4) {
  Machine machine;
  prepare(machine, copy_with_metadata_log);
  machine.run(
      [](TestBroker& broker) -> task<void> {
        const metadata::MetadataImage& image = image_of(broker);
        expect_levels_of_4_4(image);
        EXPECT_EQ(image.controllers.size(), 1U) << "controller 2 was unregistered";
        EXPECT_EQ(image.acls.begin()->second.host, "10.1.0.0/16");
        EXPECT_EQ(image.find_topic("t")->partitions.at(0).leader, 1);
        co_return;
      },
      one_directory);
}

}  // namespace
}  // namespace moldau::server
