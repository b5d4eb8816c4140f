// A rejected startup leaves every directory byte-for-byte unchanged, or still absent, so that Apache Kafka or a node
// with a corrected config can still open it.
#include <map>

#include "base/crc32c.h"
#include "quorum/raft/format.h"
#include "quorum/raft/snapshot_file.h"
#include "server/node_for_test.h"

namespace moldau::server {
namespace {

using runtime::FileSystem;
using runtime::task;
using Tree = std::map<std::string, Bytes>;  // a directory's path ends with a slash

task<void> read_tree(FileSystem& files, std::string path, Tree& tree) {
  const auto entries = co_await files.list(path);
  if (!entries) co_return;
  tree[path + "/"] = {};
  for (const runtime::DirectoryEntry& entry : *entries) {
    const std::string child = path + "/" + entry.name;
    if (entry.is_directory) {
      co_await read_tree(files, child, tree);
    } else {
      const auto bytes = co_await runtime::read_file(files, child);
      EXPECT_TRUE(bytes) << child;
      if (bytes) tree[child] = *bytes;
    }
  }
}

task<Tree> read_all_directories(FileSystem& files) {
  Tree tree;
  for (const char* directory : {"/data", "/b", "/new"}) co_await read_tree(files, directory, tree);
  co_return tree;
}

// Lists the paths that differ between the two trees. File contents are omitted because they are too long to print.
std::vector<std::string> differences(const Tree& before, const Tree& after) {
  std::vector<std::string> names;
  for (const auto& [name, bytes] : before)
    if (const auto found = after.find(name); found == after.end())
      names.push_back("lost " + name);
    else if (found->second != bytes)
      names.push_back("changed " + name);
  for (const auto& [name, bytes] : after)
    if (!before.contains(name)) names.push_back("new " + name);
  return names;
}

task<void> replace(FileSystem& files, std::string path, Bytes bytes) {
  EXPECT_TRUE(co_await runtime::make_directories(files, path.substr(0, path.rfind('/'))));
  EXPECT_TRUE(co_await runtime::write_file_atomically(files, path, std::move(bytes)));
}

constexpr std::string_view log_file = "/data/__cluster_metadata-0/00000000000000000000.log";

Bytes bootstrap_with(std::string feature, int16_t level) {
  protocol::FeatureLevelRecord record;
  record.name = std::move(feature);
  record.feature_level = level;
  raft::Snapshot snapshot;
  snapshot.records.push_back(metadata::encode_record({std::move(record), 0}));
  return raft::write_snapshot(snapshot, {}, 0);
}

struct RejectionCase {
  std::string name;
  std::string expected_error;                            // a substring of the error
  std::vector<std::string> overrides;                    // configs for the rejected startup
  std::function<task<void>(FileSystem&, Tree)> prepare;  // receives the files left by the last run
  bool has_run_before = true;
  std::string locked;          // a file locked by another process
  uint16_t occupied_port = 0;  // a port in use by another process
};

std::vector<RejectionCase> rejection_cases() {
  const std::vector<std::string> with_new = {"log.dirs=/data,/new/disk"};
  std::vector<RejectionCase> all;
  all.push_back(
      {.name = "port_in_use", .expected_error = "another port", .overrides = with_new, .occupied_port = 9092});
  all.push_back({.name = "controller_port_in_use",
                 .expected_error = "another port",
                 .overrides = with_new,
                 .occupied_port = 9093});
  all.push_back({.name = "port_in_use_at_the_first_start",
                 .expected_error = "another port",
                 .overrides = {},
                 .has_run_before = false,
                 .occupied_port = 9092});
  all.push_back({.name = "another_node_id",
                 .expected_error = "belongs to node 1",
                 .overrides = {"node.id=7", "log.dirs=/data,/new/disk"}});
  all.push_back({.name = "directory_in_use",
                 .expected_error = "in use by another process",
                 .overrides = {"log.dirs=/data,/b,/new/disk"},
                 .prepare = [](FileSystem& files, Tree) { return replace(files, "/b/.lock", {}); },
                 .locked = "/b/.lock"});
  all.push_back({.name = "corrupt_metadata_log",
                 .expected_error = "not a torn tail",
                 .overrides = with_new,
                 .prepare = [](FileSystem& files, Tree tree) {
                   Bytes log = tree.at(std::string(log_file));
                   log[100] ^= std::byte{1};
                   return replace(files, std::string(log_file), log);
                 }});
  for (const auto& [name, path] : {std::pair("newer_seal", "/data/.moldau_seal"),
                                   {"newer_voter_seal", "/data/.moldau_voter"},
                                   {"newer_manifest", "/data/orders-0/moldau.manifest"}})
    all.push_back({.name = name,
                   .expected_error = fmt::format("{} was written by a newer release", path),
                   .overrides = with_new,
                   .prepare = [path](FileSystem& files, Tree) {
                     const std::string text = "moldau any 99 99\n";
                     return replace(files, path,
                                    to_bytes(fmt::format("{}crc32c={:08x}\n", text, crc32c(as_bytes(text)))));
                   }});
  all.push_back({.name = "unreadable_quorum_state",
                 .expected_error = "quorum-state",
                 .overrides = with_new,
                 .prepare = [](FileSystem& files, Tree) -> task<void> {
                   for (const char* path : {"/data/__cluster_metadata-0/quorum-state", "/data/.moldau_voter"})
                     co_await replace(files, path, to_bytes("nonsense"));
                 }});
  all.push_back({.name = "metadata_in_another_directory",
                 .expected_error = "set metadata.log.dir=/data",
                 .overrides = {"log.dirs=/b,/data,/new/disk"},
                 .prepare = [](FileSystem& files, Tree tree) -> task<void> {
                   const auto found = raft::read_meta_properties(as_text(tree.at("/data/meta.properties")));
                   EXPECT_TRUE(found);
                   raft::MetaProperties properties = *found;
                   properties.directory_id = Uuid{1, 2};
                   co_await replace(files, "/b/meta.properties", to_bytes(raft::write_meta_properties(properties, "")));
                   co_await replace(files, "/b/t-0/partition.metadata", to_bytes("x"));
                 }});
  all.push_back({.name = "lost_metadata_log",
                 .expected_error = "the metadata log in",
                 .overrides = with_new,
                 .prepare = [](FileSystem& files, Tree) -> task<void> {
                   EXPECT_TRUE(co_await runtime::remove_tree(files, "/data/__cluster_metadata-0"));
                   EXPECT_TRUE(co_await runtime::make_directories(files, "/data/t-0"));
                 }});
  all.push_back({.name = "features_of_a_newer_kafka",
                 .expected_error = "metadata.version is finalized at 99",
                 .overrides = with_new,
                 .prepare = [](FileSystem& files, Tree tree) -> task<void> {
                   EXPECT_TRUE(co_await runtime::remove_tree(files, "/data"));
                   co_await replace(files, "/data/meta.properties", tree.at("/data/meta.properties"));
                   co_await replace(files, "/data/bootstrap.checkpoint", bootstrap_with("metadata.version", 99));
                 }});
  all.push_back({.name = "features_of_a_newer_kafka_in_the_first_snapshot",  // as formatted by Kafka 4.4
                 .expected_error = "share.version is finalized at 98",
                 .overrides = with_new,
                 .prepare = [](FileSystem& files, Tree tree) -> task<void> {
                   EXPECT_TRUE(co_await runtime::remove_tree(files, "/data"));
                   co_await replace(files, "/data/meta.properties", tree.at("/data/meta.properties"));
                   co_await replace(files, "/data/__cluster_metadata-0/00000000000000000000-0000000000.checkpoint",
                                    bootstrap_with("share.version", 98));
                 }});
  const std::string plain_login =
      "sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=\"a\" password=\"a\" "
      "user_a=\"a\";";
  all.push_back({.name = "brokers_cannot_log_in",
                 .expected_error = "sasl.mechanism.inter.broker.protocol: ",
                 .overrides = {"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
                               "sasl.enabled.mechanisms=SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=PLAIN",
                               "listener.name.plaintext.plain." + plain_login}});
  all.push_back({.name = "controllers_cannot_log_in",
                 .expected_error = "sasl.mechanism.controller.protocol: ",
                 .overrides = {"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
                               "sasl.enabled.mechanisms=PLAIN", "sasl.mechanism.controller.protocol=SCRAM-SHA-512",
                               "listener.name.controller.plain." + plain_login,
                               "listener.name.controller.scram-sha-512." + plain_login}});
  return all;
}

class RejectedStartup : public testing::TestWithParam<RejectionCase> {};

task<void> start_and_stop(runtime::Environment& environment, std::vector<std::string> overrides) {
  Node node(environment, test_config(overrides));
  const auto started = co_await node.start();
  EXPECT_TRUE(started) << (started ? "" : started.error());
  co_await node.stop();
}

task<void> expect_startup_rejected(runtime::Environment& environment, const RejectionCase& test_case) {
  FileSystem& files = environment.files();
  std::unique_ptr<runtime::FileLock> lock;
  if (!test_case.locked.empty()) lock = std::move(*co_await files.lock(test_case.locked));
  std::unique_ptr<runtime::Listener> listener;
  if (test_case.occupied_port != 0)
    listener = std::move(*environment.network().listen({"10.0.0.1", test_case.occupied_port},
                                                       [](std::unique_ptr<runtime::Connection>) {}));
  const Tree before = co_await read_all_directories(files);
  Node node(environment, test_config(test_case.overrides));
  const auto started = co_await node.start();
  EXPECT_FALSE(started);
  if (!started) EXPECT_NE(started.error().find(test_case.expected_error), std::string::npos) << started.error();
  co_await node.stop();
  EXPECT_EQ(differences(before, co_await read_all_directories(files)), std::vector<std::string>{});
  if (listener) listener->close();
}

TEST_P(RejectedStartup, leaves_directories_unchanged) {
  runtime::simulated::World world(1);
  runtime::simulated::Node& server = world.add_node("10.0.0.1", 1);
  bool done = false;
  world.boot(server, [&](runtime::Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    if (GetParam().has_run_before) co_await start_and_stop(environment, {});
    const Tree good = co_await read_all_directories(files);
    if (GetParam().prepare) co_await GetParam().prepare(files, good);
    co_await expect_startup_rejected(environment, GetParam());
    // Undo the injected fault.
    if (GetParam().prepare) {
      EXPECT_TRUE(co_await runtime::remove_tree(files, "/data"));
      for (const auto& [path, bytes] : good)
        if (!path.ends_with('/')) co_await replace(files, path, bytes);
    }
    co_await start_and_stop(environment, {});
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 600'000'000));
}

INSTANTIATE_TEST_SUITE_P(For, RejectedStartup, testing::ValuesIn(rejection_cases()),
                         [](const auto& test_case) { return test_case.param.name; });

}  // namespace
}  // namespace moldau::server
