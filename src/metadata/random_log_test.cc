#include <fmt/format.h>
#include <gtest/gtest.h>

#include <random>

#include "metadata/image_changes.h"
#include "metadata/loader.h"
#include "metadata/records_for_test.h"
#include "metadata/snapshot_records.h"

namespace moldau::metadata {
namespace {

// Generates records that a real controller could write.
class RandomLog {
 public:
  explicit RandomLog(uint64_t seed) : random_(seed) {}

  MetadataRecord next() {
    switch (random_() % 13) {
      case 0:
      case 1: {
        const int64_t number = ++topics_created_;
        topics_.push_back({id_of(number), fmt::format("t{}", number), 0});
        return topic_record(topics_.back().name, topics_.back().id);
      }
      case 2:
      case 3:
        if (KnownTopic* topic = any_topic()) return new_partition_record(topic->id, topic->partitions++, pick(1, 3));
        break;
      case 4:
      case 5:
        if (KnownTopic* topic = any_topic(); topic != nullptr && topic->partitions > 0) {
          protocol::PartitionChangeRecord change;
          change.topic_id = topic->id;
          change.partition_id = pick(0, topic->partitions - 1);
          if (random_() % 2 == 0) change.leader = pick(-1, 3);
          if (random_() % 2 == 0) change.isr = {{pick(1, 3)}};
          if (random_() % 3 == 0) change.eligible_leader_replicas = {{pick(1, 3)}};
          if (random_() % 3 == 0) change.last_known_elr = std::vector<int32_t>{};
          if (random_() % 5 == 0) change.leader_recovery_state = static_cast<int8_t>(random_() % 2);
          if (random_() % 5 == 0) {
            change.replicas = {{3, pick(1, 2)}};
            change.directories = {{id_of(103), id_of(101)}};
          }
          return {change, 2};
        }
        break;
      case 6:
        if (!topics_.empty() && random_() % 2 == 0) {
          const size_t index = random_() % topics_.size();
          const Uuid id = topics_[index].id;
          topics_.erase(topics_.begin() + static_cast<std::ptrdiff_t>(index));
          return remove_topic_record(id);
        }
        break;
      case 7: {
        const KnownTopic* topic = any_topic();
        const bool for_topic = topic != nullptr && random_() % 2 == 0;
        const bool is_set = random_() % 3 != 0;
        return config_record(for_topic ? ResourceType::topic : ResourceType::broker, for_topic ? topic->name : "",
                             fmt::format("key{}", random_() % 4),
                             is_set ? std::optional(fmt::format("{}", random_() % 100)) : std::nullopt);
      }
      case 8:
        return broker_registration_record(pick(1, 3), static_cast<int64_t>(++epochs_));
      case 9: {
        protocol::ClientQuotaRecord record;
        record.entity.push_back({"user", random_() % 2 == 0 ? std::optional<std::string>("u") : std::nullopt, {}});
        record.key = fmt::format("k{}", random_() % 2);
        record.value = static_cast<double>(random_() % 9);
        record.remove = random_() % 3 == 0;
        return {record, 0};
      }
      case 10: {
        protocol::ProducerIdsRecord record;
        record.next_producer_id = producer_ids_ += 1000;
        return {record, 0};
      }
      case 11: {
        protocol::UserScramCredentialRecord record;
        record.name = fmt::format("u{}", random_() % 3);
        record.mechanism = static_cast<int8_t>(pick(1, 2));
        record.salt = to_bytes("salt");
        record.iterations = pick(4096, 5000);
        return {record, 0};
      }
      case 12: {
        protocol::DelegationTokenRecord record;
        record.token_id = fmt::format("token{}", random_() % 3);
        record.owner = "User:o";
        record.renewers = {"User:r"};
        record.expiration_timestamp = pick(1, 1000);
        return {record, 0};
      }
      default:
        break;
    }
    if (random_() % 2 == 0) {
      protocol::AccessControlEntryRecord record;
      record.id = id_of(static_cast<int64_t>(++acls_) + 5000);
      record.principal = "User:a";
      record.operation = 3;
      return {record, 0};
    }
    return feature_record("group.version", static_cast<int16_t>(random_() % 2));
  }

 private:
  struct KnownTopic {
    Uuid id;
    std::string name;
    int32_t partitions = 0;
  };
  KnownTopic* any_topic() { return topics_.empty() ? nullptr : &topics_[random_() % topics_.size()]; }
  int32_t pick(int32_t min, int32_t max) {
    return min + static_cast<int32_t>(random_() % static_cast<uint64_t>(max - min + 1));
  }

  std::mt19937_64 random_;
  std::vector<KnownTopic> topics_;
  int64_t topics_created_ = 0;
  int64_t producer_ids_ = 0;
  uint64_t epochs_ = 0;
  uint64_t acls_ = 0;
};

TEST(RandomLog, snapshot_plus_log_suffix_equals_full_replay) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    RandomLog log(seed);
    MetadataRecords records{feature_record("metadata.version", latest_metadata_version)};
    for (int i = 0; i < 400; ++i) records.push_back(log.next());
    std::mt19937_64 random(seed);
    const size_t split_index = random() % records.size();
    const std::span<const MetadataRecord> all = records;

    MetadataLoader full_replay;
    for (size_t index = 0; index < all.size();) {
      const size_t size = std::min<size_t>(1 + random() % 20, all.size() - index);
      const auto published =
          full_replay.load(all.subspan(index, size), Offset(static_cast<int64_t>(index)), LeaderEpoch(1), 0);
      ASSERT_TRUE(published) << published.error();
      index += size;
    }

    // Encode and decode the records, as in a snapshot file.
    MetadataRecords snapshot;
    for (const MetadataRecord& record : snapshot_records(
             *image_with(MetadataRecords(records.begin(), records.begin() + static_cast<std::ptrdiff_t>(split_index)))))
      snapshot.push_back(decode_record(encode_record(record)).value());
    MetadataLoader from_snapshot(image_with(snapshot));
    const auto published =
        from_snapshot.load(all.subspan(split_index), Offset(static_cast<int64_t>(split_index)), LeaderEpoch(1), 0);
    ASSERT_TRUE(published) << published.error();
    EXPECT_TRUE(same_content(*full_replay.image(), *from_snapshot.image()))
        << "seed " << seed << " split " << split_index;
  }
}

void expect_changes_are_complete(const MetadataImage& before, const MetadataImage& after,
                                 const MetadataChanges& changes) {
  for (const auto& [id, topic] : after.topics_by_id) {
    const Topic* old = before.find_topic(id);
    const auto change = changes.topics.find(id);
    EXPECT_EQ(old == nullptr, change != changes.topics.end() && change->second.is_new);
    for (const Partition& partition : topic->partitions) {
      const Partition* old_partition = old == nullptr ? nullptr : old->find(partition.index);
      if (old_partition != nullptr && *old_partition == partition) continue;
      ASSERT_NE(change, changes.topics.end());
      EXPECT_TRUE(change->second.partitions.contains(partition.index));
    }
  }
  size_t deleted = 0;
  for (const auto& [id, topic] : before.topics_by_id) deleted += after.find_topic(id) == nullptr ? 1 : 0;
  EXPECT_EQ(deleted, changes.deleted_topics.size());
}

TEST(RandomLog, change_set_includes_every_modified_topic) {
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    RandomLog log(seed);
    MetadataLoader loader;
    int64_t offset = 0;
    for (int round = 0; round < 40; ++round) {
      const MetadataImagePtr before = loader.image();
      MetadataRecords records;
      if (round == 0) records.push_back(feature_record("metadata.version", latest_metadata_version));
      for (int i = 0; i < 10; ++i) records.push_back(log.next());
      const auto published = loader.load(records, Offset(offset), LeaderEpoch(1), 0);
      ASSERT_TRUE(published && *published) << published.error();
      offset += static_cast<int64_t>(records.size());
      const auto& [image, changes] = **published;
      expect_changes_are_complete(*before, *image, changes);
      // Repeat the check with an image rebuilt from a snapshot, which shares no memory with the previous image.
      const MetadataImagePtr from_snapshot = image_with(snapshot_records(*image));
      expect_changes_are_complete(*before, *from_snapshot, changes_between(*before, *from_snapshot));
      EXPECT_TRUE(changes_between(*image, *from_snapshot).empty());
    }
  }
}

}  // namespace
}  // namespace moldau::metadata
