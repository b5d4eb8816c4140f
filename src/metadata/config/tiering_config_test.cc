#include "metadata/config/tiering_config.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "metadata/config/describe_configs.h"
#include "metadata/config/load_node_config.h"

namespace moldau::metadata {
namespace {

using ::testing::HasSubstr;
using ::testing::Not;

const std::string plugin_lines =
    "remote.log.storage.system.enable=true\n"
    "remote.log.storage.manager.class.name=io.aiven.kafka.tieredstorage.RemoteStorageManager\n"
    "remote.log.storage.manager.class.path=/opt/plugin/*\n"
    "remote.log.metadata.manager.listener.name=PLAINTEXT\n";
const std::string s3_plugin_lines =
    plugin_lines +
    "rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.s3.S3Storage\n"
    "rsm.config.storage.s3.bucket.name=logs\n"
    "rsm.config.storage.s3.region=eu-west-1\n"
    "rsm.config.storage.s3.endpoint.url=http://minio:9000/\n"
    "rsm.config.storage.s3.path.style.access.enabled=TRUE\n"
    "rsm.config.storage.aws.access.key.id=key\n"
    "rsm.config.storage.aws.secret.access.key=hunter2\n"
    "rsm.config.key.prefix=a/\n";
const std::string directory_backend_line =
    "storage.backend.class=io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage\n";

result<LoadedConfig, ConfigErrors> load_strictly(const std::string& lines) {
  const std::string text = "process.roles=broker,controller\nnode.id=1\n" + lines;
  return load_node_config({.file_name = "f", .file_bytes = text, .strict = true});
}

std::string tiering_errors(const std::string& lines) {
  const auto loaded = load_strictly(lines);
  return loaded ? "" : fmt::format("{}", fmt::join(loaded.error(), "\n"));
}

TieringConfig tiering_of(const std::string& lines) {
  const auto loaded = load_strictly(lines);
  EXPECT_TRUE(loaded) << tiering_errors(lines);
  return loaded ? tiering_config(loaded->static_config).value() : TieringConfig{};
}

TEST(TieringConfig, is_off_by_default) {
  const TieringConfig config = tiering_of("");
  EXPECT_FALSE(config.store);
  EXPECT_EQ(config.cache_bytes, TieringConfig{}.cache_bytes);
  EXPECT_EQ(config.backup_interval_ms, TieringConfig{}.backup_interval_ms);
  EXPECT_EQ(config.task_interval_ms, TieringConfig{}.task_interval_ms);
  EXPECT_FALSE(tiering_of(s3_plugin_lines + "remote.log.storage.system.enable=false\n").store);
  EXPECT_THAT(load_strictly("moldau.remote.store.region=r\n")->warnings,
              ::testing::Contains(HasSubstr("moldau.remote.store is not set")));
}

TEST(TieringConfig, parses_locations) {
  EXPECT_EQ(parse_store_location("s3://b").value(), (RemoteStoreConfig{.bucket = "b"}));
  EXPECT_EQ(parse_store_location("s3://b/").value(), (RemoteStoreConfig{.bucket = "b"}));
  EXPECT_EQ(parse_store_location("s3://b/x/y").value(), (RemoteStoreConfig{.bucket = "b", .prefix = "x/y/"}));
  EXPECT_EQ(parse_store_location("/mnt/tier/").value(), (RemoteStoreConfig{.directory = "/mnt/tier"}));
  for (const char* invalid : {"", "s3://", "s3:///x", "s3:/b", "gs://b", "https://host/b", "s3://host:9000/b",
                              "s3://b//x", "s3://b/../x", "s3://b/x?region=r"})
    EXPECT_FALSE(parse_store_location(invalid)) << invalid;
}

TEST(TieringConfig, reads_the_keys_of_moldau) {
  const TieringConfig config = tiering_of(
      "moldau.remote.store=s3://logs/a\nmoldau.remote.store.endpoint=https://[::1]:9000/\n"
      "moldau.remote.store.region=r\nmoldau.remote.store.path.style=false\nmoldau.remote.store.access.key.id=k\n"
      "moldau.remote.store.secret.access.key=s\nmoldau.remote.store.trusted.certificates=ca.pem\n"
      "moldau.remote.read.only=true\nmoldau.remote.cache.bytes=33554432\nmoldau.remote.backup.interval.ms=0\n"
      "remote.log.manager.task.interval.ms=7\n");
  EXPECT_EQ(config.store, (RemoteStoreConfig{"", "logs", "a/", "https://[::1]:9000", "r", false, "k", "s", "ca.pem"}));
  EXPECT_TRUE(config.is_read_only);
  EXPECT_EQ(config.cache_bytes, 32 << 20);
  EXPECT_EQ(config.backup_interval_ms, 0);
  EXPECT_EQ(config.task_interval_ms, 7);
}

TEST(TieringConfig, reads_a_file_of_apache_kafka) {
  const TieringConfig config =
      tiering_of(s3_plugin_lines +
                 "rsm.config.chunk.size=4194304\nrsm.config.fetch.chunk.cache.size=1\nrsm.config.key.prefix.mask=true\n"
                 "rsm.config.compression.enabled=false\nrsm.config.segment.format=kafka\n"
                 "rsm.config.storage.aws.credentials.provider.class="
                 "software.amazon.awssdk.auth.credentials.DefaultCredentialsProvider\n"
                 "rlmm.config.remote.log.metadata.common.client.security.protocol=SSL\n"
                 "rlmm.config.remote.log.metadata.topic.num.partitions=5\n"
                 "rlmm.config.remote.log.metadata.topic.replication.factor=2\n"
                 "rlmm.config.remote.log.metadata.topic.min.isr=1\n");
  EXPECT_EQ(config.store,
            (RemoteStoreConfig{"", "logs", "a/", "http://minio:9000", "eu-west-1", true, "key", "hunter2", ""}));
  EXPECT_EQ(config.metadata_partitions, 5);
  EXPECT_EQ(config.metadata_replication_factor, 2);
  EXPECT_EQ(config.metadata_min_isr, 1);
}

TEST(TieringConfig, honors_other_key_prefixes_and_keeps_the_object_prefix_as_it_is) {
  const TieringConfig config = tiering_of(
      plugin_lines + "remote.log.storage.manager.impl.prefix=s.\nremote.log.metadata.manager.impl.prefix=m.\ns." +
      directory_backend_line +
      "s.storage.root=/tier\ns.key.prefix=one-\nm.remote.log.metadata.topic.num.partitions=3\n");
  EXPECT_EQ(config.store, (RemoteStoreConfig{.directory = "/tier", .prefix = "one-"}));
  EXPECT_EQ(config.metadata_partitions, 3);
}

TEST(TieringConfig, accepts_both_styles_if_they_agree) {
  EXPECT_EQ(tiering_of(s3_plugin_lines + "moldau.remote.store=s3://logs/a\n").store, tiering_of(s3_plugin_lines).store);
  EXPECT_EQ(tiering_errors(plugin_lines + "rsm.config." + directory_backend_line +
                           "rsm.config.storage.root=/tier/\nrsm.config.key.prefix=a/\nmoldau.remote.store=/tier/a\n"),
            "");
}

TEST(TieringConfig, names_each_key_that_it_refuses_and_quotes_no_secret) {
  for (const std::string line : {"remote.log.storage.manager.class.name=com.example.Store",
                                 "rsm.config.storage.backend.class=io.aiven.kafka.tieredstorage.storage.gcs.GcsStorage",
                                 "rsm.config.storage.backend.class=",
                                 "rsm.config.compression.enabled=true",
                                 "rsm.config.compression.enabled=hunter2",
                                 "rsm.config.encryption.enabled=true",
                                 "rsm.config.segment.format=iceberg",
                                 "rsm.config.key.prefix=../",
                                 "rsm.config.key.prefx=a/",
                                 "rsm.config.storage.s3.bucket.name=",
                                 "rsm.config.storage.s3.bucket.name=a/b",
                                 "rsm.config.storage.s3.region=a b",
                                 "rsm.config.storage.s3.endpoint.url=https://user:hunter2@host",
                                 "rsm.config.storage.s3.endpoint.url=host:9000",
                                 "rsm.config.storage.aws.session.token=hunter2",
                                 "rsm.config.storage.aws.credentials.file=/credentials",
                                 "rsm.config.storage.aws.credentials.provider.class=com.example.Vault",
                                 "rsm.config.storage.aws.certificate.check.enabled=false",
                                 "rlmm.config.remote.log.metadata.topic.num.partitions=0",
                                 "moldau.remote.store=s3://user:hunter2@logs/",
                                 "moldau.remote.store=s3://logs/b/",
                                 "moldau.remote.store.endpoint=http://other",
                                 "moldau.remote.store.region=other",
                                 "moldau.remote.store.path.style=false",
                                 "moldau.remote.store.secret.access.key=hunter22",
                                 "moldau.remote.cache.bytes=33554431",
                                 "log.local.retention.ms=-1"}) {
    const std::string errors = tiering_errors(s3_plugin_lines + line);
    EXPECT_THAT(errors, HasSubstr(line.substr(0, line.find('='))));
    EXPECT_THAT(errors, Not(HasSubstr("hunter2")));
  }
}

TEST(TieringConfig, refuses_incomplete_settings) {
  EXPECT_THAT(tiering_errors("remote.log.storage.system.enable=true"), HasSubstr("there is no store"));
  EXPECT_THAT(tiering_errors("moldau.remote.store=/tier\nremote.log.storage.system.enable=false"),
              HasSubstr("remove one of them"));
  EXPECT_THAT(tiering_errors("moldau.remote.store=s3://b\nmoldau.remote.store.access.key.id=k"), HasSubstr("together"));
  EXPECT_THAT(tiering_errors("moldau.remote.store=b/x\nmoldau.remote.store.endpoint=http://h"),
              HasSubstr("is a directory"));
}

TEST(TieringConfig, dedicated_controller_needs_no_store) {
  const auto config = tiering_config({{"process.roles", "controller"}, {"remote.log.storage.system.enable", "true"}});
  ASSERT_TRUE(config);
  EXPECT_FALSE(config->store);
}

TEST(TieringConfig, is_described_as_enabled_and_without_secrets) {
  for (const std::string& lines :
       {s3_plugin_lines, std::string("moldau.remote.store=s3://b\nmoldau.remote.store.access.key.id=k\n"
                                     "moldau.remote.store.secret.access.key=hunter2\n")}) {
    const auto loaded = load_strictly(lines);
    ASSERT_TRUE(loaded);
    protocol::DescribeConfigsRequest request;
    request.include_synonyms = true;
    request.resources.push_back({.resource_type = 4, .resource_name = "1", .configuration_keys = std::nullopt});
    const auto response = describe_configs(request, {.node_id = 1, .static_config = &loaded->static_config}, {});
    std::string shown = fmt::format("{}", fmt::join(loaded->warnings, "\n"));
    for (const auto& entry : response.results[0].configs) {
      shown += fmt::format("\n{}={}", entry.name, entry.value.value_or(""));
      for (const auto& synonym : entry.synonyms) shown += " " + synonym.value.value_or("");
    }
    EXPECT_THAT(shown, HasSubstr("remote.log.storage.system.enable=true"));
    EXPECT_THAT(shown, Not(HasSubstr("hunter2")));
  }
}

}  // namespace
}  // namespace moldau::metadata
