// MetadataBackup: the part of the backup that the leader of __remote_log_metadata-0 does for the whole cluster. It
// writes metadata snapshots, and deletes the tails of topics that no longer need any. Owned by Backup and used on
// shard 0.
#pragma once

#include "tiers/catalog/metadata_snapshot.h"
#include "tiers/tail_writer.h"

namespace moldau::tiers {

class MetadataBackup {
 public:
  explicit MetadataBackup(BackupServices& services) : services_(services), context_(services.context) {}

  // Runs until the node stops.
  [[nodiscard]] runtime::task<void> run();
  // Since when the store has lacked a snapshot that this broker should write.
  [[nodiscard]] std::optional<int64_t> behind_since_us() const { return behind_since_us_; }

 private:
  runtime::task<log_result<>> list();
  runtime::task<log_result<>> write_snapshot();
  runtime::task<log_result<>> remove_unneeded_tails();
  [[nodiscard]] bool needs_tails(const Uuid& topic_id) const;

  BackupServices& services_;
  Context& context_;
  std::optional<int64_t> listed_us_;  // null if the next two members may be wrong
  std::vector<StoredSnapshot> snapshots_;
  std::set<Uuid> topics_with_tails_;  // or that may have some
  std::map<Uuid, int64_t> unneeded_since_us_;
  metadata::MetadataImagePtr stored_image_;  // the newest snapshot has its contents
  std::optional<int64_t> behind_since_us_;
};

}  // namespace moldau::tiers
