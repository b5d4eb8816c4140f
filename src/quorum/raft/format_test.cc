#include "quorum/raft/format.h"

#include <gtest/gtest.h>

#include "quorum/raft/kafka_metadata_for_test.h"

namespace moldau::raft {
namespace {

// Compares the files with Kafka's, ignoring batch timestamps.
void expect_matches_kafka(const std::vector<FileToWrite>& files, const std::string& directory) {
  for (const FileToWrite& file : files) {
    const std::string name = file.path.substr(file.path.rfind('/') + 1);
    const std::string expected = read_test_vector(directory + name);
    if (name == "meta.properties") {
      EXPECT_EQ(as_text(file.content), expected);
      continue;
    }
    EXPECT_EQ(file.content.size(), expected.size()) << name;
    const auto ours = read_snapshot(file.content);
    const auto theirs = read_snapshot(as_bytes(expected));
    ASSERT_TRUE(ours && theirs) << name;
    EXPECT_EQ(ours->records, theirs->records);
    EXPECT_EQ(ours->voters, theirs->voters);
    EXPECT_EQ(ours->kraft_version, theirs->kraft_version);
    EXPECT_EQ(ours->last_contained_log_timestamp_ms, theirs->last_contained_log_timestamp_ms);
  }
}

TEST(Format, writes_the_same_files_as_kafka_4_3) {
  const Snapshot bootstrap = snapshot_of("restarted/bootstrap.checkpoint");
  const Snapshot initial_snapshot = snapshot_of(std::string("restarted/") + bootstrap_snapshot_name);
  FormatRequest request;
  request.has_bootstrap_file = true;
  request.cluster_id = "TW9sZGF1TW9sZGF1TW9sZA";
  request.directories = {"/d"};
  request.metadata_directory = "/d";
  request.directory_ids["/d"] = id("TW9sZGF1RGlyZWN0b3JAAA");
  request.voters = {{1, id("TW9sZGF1RGlyZWN0b3JAAA"), {{"CONTROLLER", "127.0.0.1", 31100}}}};
  request.bootstrap_records = bootstrap.records;
  request.now_ms = initial_snapshot.last_contained_log_timestamp_ms;
  request.date = "Sun Nov 22 16:32:39 UTC 2026";
  const auto files = make_format_files(request);
  ASSERT_EQ(files.size(), 3U);
  expect_matches_kafka(files, "restarted/");
  EXPECT_EQ(files.back().path, "meta.properties");

  request.voters.clear();  // --no-initial-controllers
  for (const FileToWrite& file : make_format_files(request))
    EXPECT_FALSE(file.path.starts_with("__cluster_metadata-0"));
}

TEST(Format, writes_the_same_files_as_kafka_4_4) {
  const Snapshot initial_snapshot = snapshot_of(std::string("4.4/") + bootstrap_snapshot_name);
  FormatRequest request;
  request.cluster_id = "TW9sZGF1TW9sZGF1TW9sZA";
  request.directories = {"/d"};
  request.metadata_directory = "/d";
  request.directory_ids["/d"] = id("4wf8snKcRHa3jz68s7W34Q");
  request.voters = initial_snapshot.voters.value();
  request.bootstrap_records = initial_snapshot.records;
  request.now_ms = initial_snapshot.last_contained_log_timestamp_ms;
  request.date = "Fri Dec 18 17:14:29 UTC 2026";
  auto files = make_format_files(request);
  ASSERT_EQ(files.size(), 2U);
  expect_matches_kafka(files, "4.4/");

  request.voters.clear();  // a static quorum: controller.quorum.voters
  request.kraft_version = 0;
  files = make_format_files(request);
  ASSERT_EQ(files.size(), 2U);
  EXPECT_EQ(read_snapshot(files.front().content)->records, initial_snapshot.records);

  request.is_controller = false;
  files = make_format_files(request);
  ASSERT_EQ(files.size(), 1U);
  EXPECT_EQ(files.front().path, "meta.properties");
}

DirectoryContents formatted(std::string directory, int32_t node, std::string_view directory_id,
                            std::string cluster = "c") {
  DirectoryContents found;
  found.directory = std::move(directory);
  found.meta_properties = write_meta_properties({1, std::move(cluster), node, id(directory_id)}, "");
  found.entries = {"meta.properties", "topic-0"};
  return found;
}
DirectoryContents empty_directory(std::string directory) {
  DirectoryContents found;
  found.directory = std::move(directory);
  found.entries = {"lost+found"};
  return found;
}

TEST(Directories, recognizes_empty_and_formatted_directories) {
  auto state = classify_directories({empty_directory("/a"), empty_directory("/b")}, 1, std::nullopt);
  ASSERT_TRUE(state);
  EXPECT_EQ(state->kind, DirectoriesState::Kind::unformatted);
  EXPECT_EQ(state->to_format, (std::vector<std::string>{"/a", "/b"}));

  state =
      classify_directories({formatted("/a", 1, directory_id_1), formatted("/b", 1, directory_id_2)}, 1, std::nullopt);
  ASSERT_TRUE(state);
  EXPECT_EQ(state->kind, DirectoriesState::Kind::formatted);
  EXPECT_EQ(state->cluster_id, "c");
  EXPECT_EQ(state->directory_ids.at("/b"), id(directory_id_2));

  state = classify_directories({formatted("/a", 1, directory_id_1), empty_directory("/b")}, 1, std::nullopt);
  ASSERT_TRUE(state);
  EXPECT_EQ(state->kind, DirectoriesState::Kind::incomplete);
  EXPECT_EQ(state->to_format, (std::vector<std::string>{"/b"}));
}

TEST(Directories, rejects_foreign_directories_with_advice) {
  const auto error_of = [](const std::vector<DirectoryContents>& found, const std::optional<std::string>& cluster) {
    const auto state = classify_directories(found, 1, cluster);
    return state ? std::string() : state.error();
  };
  EXPECT_NE(error_of({formatted("/a", 2, directory_id_1)}, {}).find("set node.id=2"), std::string::npos);
  EXPECT_NE(error_of({formatted("/a", 1, directory_id_1)}, "other").find("cluster c"), std::string::npos);
  EXPECT_NE(
      error_of({formatted("/a", 1, directory_id_1), formatted("/b", 1, directory_id_2, "d")}, {}).find("cluster d"),
      std::string::npos);
  EXPECT_NE(error_of({formatted("/a", 1, directory_id_1), formatted("/b", 1, directory_id_1)}, {}).find("copy"),
            std::string::npos);
  DirectoryContents with_data = empty_directory("/a");
  with_data.entries.push_back("topic-0");
  EXPECT_NE(error_of({with_data}, {}).find("topic-0"), std::string::npos);
  DirectoryContents with_log = empty_directory("/a");
  with_log.has_metadata_log = true;
  EXPECT_NE(error_of({with_log}, {}).find("metadata log"), std::string::npos);
}

TEST(Directories, formatting_new_directory_leaves_metadata_directory_unchanged) {
  FormatRequest request;
  request.cluster_id = "c";
  request.directories = {"/b"};
  request.metadata_directory = "/a";
  request.directory_ids = {{"/a", id(directory_id_1)}, {"/b", id(directory_id_2)}};
  const auto files = make_format_files(request);
  ASSERT_EQ(files.size(), 1U);
  for (const FileToWrite& file : files) EXPECT_EQ(file.directory, "/b") << file.path;
}

TEST(Directories, does_not_format_an_empty_metadata_directory_if_others_hold_data) {
  const auto problem = [](const DirectoryContents& other, bool can_fetch_log = false) {
    const std::vector<DirectoryContents> found = {empty_directory("/meta"), other};
    const auto state = classify_directories(found, 1, std::nullopt);
    EXPECT_TRUE(state);
    const auto checked = check_metadata_directory(found, *state, "/meta", can_fetch_log);
    return checked ? std::string() : checked.error();
  };
  DirectoryContents other = formatted("/data", 1, directory_id_1);
  EXPECT_NE(problem(other).find("/data holds partitions"), std::string::npos) << problem(other);
  EXPECT_EQ(problem(other, true), "");
  other.has_metadata_log = true;
  EXPECT_NE(problem(other, true).find("metadata.log.dir=/data"), std::string::npos) << problem(other);
  other = formatted("/data", 1, directory_id_1);
  other.entries = {"meta.properties",
                   "bootstrap.checkpoint"};  // formatting was interrupted before the metadata directory
  EXPECT_EQ(problem(other), "");
  EXPECT_EQ(problem(empty_directory("/data")), "");
}

TEST(Directories, restarts_an_interrupted_format) {
  DirectoryContents partial = empty_directory("/a");
  partial.entries = {"bootstrap.checkpoint", "__cluster_metadata-0", "meta.properties.tmp"};
  const auto state = classify_directories({partial}, 1, std::nullopt);
  ASSERT_TRUE(state) << state.error();
  EXPECT_EQ(state->kind, DirectoriesState::Kind::unformatted);
}

}  // namespace
}  // namespace moldau::raft
