// OffsetSync: gives the groups that this broker coordinates the offsets that they have at a mirror's source.
//
// An offset is lowered to the high watermark here, so that a group skips nothing after a failover.
#pragma once

#include "client/groups/groups.h"
#include "coordinators/group_coordinators.h"
#include "mirrors/sync.h"

namespace moldau::mirrors {

// For a client that begins at this broker, and logs in as a node.
[[nodiscard]] client_result<client::ClusterOptions> options_for_own_cluster(replicas::Replicas& replicas);

class OffsetSync final : public Sync {
 public:
  OffsetSync(replicas::Replicas& replicas, coordinators::GroupCoordinators& groups,
             coordinators::ShareCoordinators& shares)
      : Sync(replicas.environment, "group offsets"), replicas_(replicas), groups_(groups), shares_(shares) {}

 private:
  using Groups = std::vector<client::GroupWithOffsets>;

  [[nodiscard]] bool has_work(const metadata::MirrorSettings& mirror, bool) const override {
    return mirror.state == metadata::MirrorState::mirroring;
  }
  [[nodiscard]] task<client_result<>> round(const metadata::MirrorSettings& mirror, bool is_thorough) override;
  void cancel() override;
  [[nodiscard]] task<void> close() override;
  // Adds the groups of one broker of the source. After an error, it may have added some.
  [[nodiscard]] task<client_result<>> read_groups(const metadata::MirrorSettings& mirror, int32_t broker,
                                                  Groups& groups);
  [[nodiscard]] client_result<> connect_to_own_cluster();
  // A source does not list a group that the login may not describe. This asks it for the groups that only we list.
  [[nodiscard]] task<client_result<>> find_hidden_groups(const metadata::MirrorSettings& mirror, const Groups& listed);
  // Removes the offsets of partitions that are not mirrored, lowers the others, and returns how many had to be left out
  // because their partitions are unavailable here.
  [[nodiscard]] task<client_result<int32_t>> fit_offsets(const metadata::MirrorSettings& mirror,
                                                         const metadata::MetadataImage& image, Groups& groups);
  // Both return whether the group goes its own way here.
  [[nodiscard]] task<client_result<bool>> write_offsets(const metadata::MetadataImage& image,
                                                        const client::GroupWithOffsets& group);
  [[nodiscard]] task<client_result<bool>> write_share_offsets(const metadata::MetadataImage& image,
                                                              const client::GroupWithOffsets& group);

  replicas::Replicas& replicas_;
  coordinators::GroupCoordinators& groups_;
  coordinators::ShareCoordinators& shares_;
  std::optional<client::Cluster> own_cluster_;
  std::map<client::TopicPartition, int64_t> earlier_ends_;  // the high watermarks here in the previous round
  std::map<std::string, bool> unlisted_;                    // whether the source hides the group, rather than lacks it
  bool is_cancelled_ = false;
};

}  // namespace moldau::mirrors
