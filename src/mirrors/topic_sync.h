// TopicSync: keeps a mirror's topics, their configs and the ACLs as they are at the source. While the mirror is paused
// or stopped, it only reports the topics and partitions that are missing here.
//
// The active broker with the lowest id does it. Two that briefly both think so do no harm, because the controller
// applies each change only once.
#pragma once

#include "mirrors/sync.h"
#include "mirrors/sync_plan.h"
#include "quorum/controller_channel.h"
#include "replicas/replicas.h"

namespace moldau::mirrors {

// Calls `add` on the plan for those of the source's topics that it selects; with `only_outdated`, for fewer.
using AddTopic = void (SyncPlan::*)(const std::string&, const SourceTopic&, const client::ConfigEntries*);
[[nodiscard]] task<client_result<>> plan_topics(Source& source, SyncPlan& plan, AddTopic add,
                                                bool only_outdated = false);

class TopicSync final : public Sync {
 public:
  TopicSync(replicas::Replicas& replicas, quorum::ControllerChannel& controller)
      : Sync(replicas.environment, "topics and ACLs"), replicas_(replicas), controller_(controller) {}

 private:
  [[nodiscard]] bool has_work(const metadata::MirrorSettings& mirror, bool is_requested) const override;
  [[nodiscard]] task<client_result<>> round(const metadata::MirrorSettings& mirror, bool is_thorough) override;
  [[nodiscard]] task<client_result<>> sync_acls(SyncPlan& plan);
  [[nodiscard]] task<client_result<>> send(protocol::AlterMirrorRequest request, SyncPlan& plan);

  replicas::Replicas& replicas_;
  quorum::ControllerChannel& controller_;
};

}  // namespace moldau::mirrors
