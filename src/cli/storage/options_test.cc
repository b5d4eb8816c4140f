#include "cli/storage/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/finalized_levels.h"

namespace moldau::cli {
namespace {

using ::testing::HasSubstr;

constexpr const char* directory_one = "JEXY6aqzQY-32P5TStzaFg";
constexpr const char* directory_two = "MvDxzVmcRsaTz33bUuRU6A";

metadata::LoadedConfig config_of(bool is_controller, const std::string& static_voters = "") {
  metadata::LoadedConfig config;
  config.node.is_controller = is_controller;
  config.static_config["controller.quorum.voters"] = static_voters;
  config.node.quorum.controller_listener_names = {"CONTROLLER"};
  return config;
}

const metadata::LoadedConfig combined_node = config_of(true);
const metadata::LoadedConfig broker_only = config_of(false);
const metadata::LoadedConfig static_quorum = config_of(true, "1@a:9093");

std::string error_of(const StorageOptions& options, const metadata::LoadedConfig& config = combined_node) {
  const auto format = storage_format_of(options, config);
  return format ? "" : format.error();
}

TEST(StorageOptions, a_standalone_controller_is_the_only_voter) {
  const auto format = storage_format_of({.cluster_id = "c", .is_standalone = true}, combined_node);
  ASSERT_TRUE(format) << format.error();
  EXPECT_EQ(format->cluster_id, "c");
  EXPECT_FALSE(format->voters);
  EXPECT_EQ(metadata::finalized_by(format->bootstrap).size(), 6U);
}

TEST(StorageOptions, initial_controllers_become_voters_on_the_controller_listener) {
  const std::string list = fmt::format("1@a:9093:{},2@[::1]:9094:{}", directory_one, directory_two);
  const auto format = storage_format_of({.cluster_id = "c", .initial_controllers = list}, combined_node);
  ASSERT_TRUE(format) << format.error();
  EXPECT_EQ(format->voters,
            (std::vector<raft::Voter>{{1, Uuid::parse(directory_one).value(), {{"CONTROLLER", "a", 9093}}},
                                      {2, Uuid::parse(directory_two).value(), {{"CONTROLLER", "::1", 9094}}}}));
}

TEST(StorageOptions, joining_node_has_no_initial_voters) {
  const std::vector<raft::Voter> no_voters;
  EXPECT_EQ(storage_format_of({.cluster_id = "c"}, broker_only)->voters, no_voters);
  EXPECT_EQ(storage_format_of({.cluster_id = "c", .has_no_initial_controllers = true}, combined_node)->voters,
            no_voters);
  EXPECT_EQ(storage_format_of({.cluster_id = "c"}, static_quorum)->voters, no_voters);
}

TEST(StorageOptions, release_and_feature_overrides_determine_the_bootstrap_records) {
  const auto format = storage_format_of(
      {.cluster_id = "c", .release = "4.4", .features = {"share.version=1", "group.version=0"}, .is_standalone = true},
      combined_node);
  ASSERT_TRUE(format) << format.error();
  const metadata::FeatureLevels levels = metadata::finalized_by(format->bootstrap);
  EXPECT_EQ(*levels.find("metadata.version"), 33);
  EXPECT_EQ(*levels.find("share.version"), 1);
  EXPECT_FALSE(levels.contains("group.version"));
}

TEST(StorageOptions, dedicated_controller_starts_with_the_release_features) {
  metadata::LoadedConfig dedicated = config_of(true);
  dedicated.node.is_broker = false;
  dedicated.node.network.controller_listeners = {{"CONTROLLER", "", 9093}};
  const auto format = storage_format_of({.cluster_id = "c", .release = "", .is_standalone = true}, dedicated);
  EXPECT_TRUE(metadata::finalized_by(format->bootstrap).contains("streams.version"));
}

TEST(StorageOptions, invalid_options_get_actionable_errors) {
  EXPECT_THAT(error_of({}), HasSubstr("storage random-uuid"));
  EXPECT_THAT(error_of({.cluster_id = "c"}), HasSubstr("add --standalone"));
  EXPECT_THAT(error_of({.cluster_id = "c", .is_standalone = true, .has_no_initial_controllers = true}),
              HasSubstr("only one of"));
  EXPECT_THAT(error_of({.cluster_id = "c", .is_standalone = true}, broker_only), HasSubstr("omit the option"));
  EXPECT_THAT(error_of({.cluster_id = "c", .is_standalone = true}, static_quorum),
              HasSubstr("controller.quorum.voters"));
  EXPECT_THAT(error_of({.cluster_id = "c", .is_standalone = true, .scram_users = {"SCRAM-SHA-256=[name=a]"}}),
              HasSubstr("--add-scram"));
  for (const char* invalid_input :
       {"1@a:9093", "a:9093:JEXY6aqzQY-32P5TStzaFg", "1@a:9093:AAAAAAAAAAAAAAAAAAAAAA", "1"})
    EXPECT_THAT(error_of({.cluster_id = "c", .initial_controllers = invalid_input}),
                HasSubstr("ID@HOST:PORT:DIRECTORY_ID"));
  for (const char* invalid_input :
       {"group.version", "group.version=", "group.version=one", "group.version=1x", "=", ""})
    EXPECT_THAT(error_of({.cluster_id = "c", .features = {invalid_input}, .is_standalone = true}),
                HasSubstr("NAME=LEVEL"));
  EXPECT_THAT(error_of({.cluster_id = "c", .features = {"rocket.version=1"}, .is_standalone = true}),
              HasSubstr("unknown feature rocket.version"));
}

}  // namespace
}  // namespace moldau::cli
