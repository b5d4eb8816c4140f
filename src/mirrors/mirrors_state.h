// The parts of Mirrors that only its own sources need.
#pragma once

#include "mirrors/copier.h"
#include "mirrors/mirrors.h"
#include "mirrors/offset_sync.h"
#include "mirrors/topic_sync.h"

namespace moldau::mirrors {

struct Mirrors::ShardState {
  explicit ShardState(replicas::ReplicaShard& own_shard) : shard(own_shard) {}
  [[nodiscard]] Copier& copier_of(const std::string& mirror) {
    return copiers.try_emplace(mirror, shard).first->second;
  }

  replicas::ReplicaShard& shard;
  std::map<std::string, Copier> copiers;
  runtime::Scope aborts;
};

struct Mirrors::Entry {
  explicit Entry(Mirrors& owner)
      : topics(owner.replicas_, owner.controller_), offsets(owner.replicas_, owner.groups_, owner.shares_) {}

  MirrorPtr mirror;  // null once deleted
  TopicSync topics;
  OffsetSync offsets;
};

// Completes a client's AlterMirror request with what it reads from the source, and sends it to the controller.
class Mirrors::Alteration {
 public:
  Alteration(Mirrors& owner, protocol::AlterMirrorRequest request)
      : owner_(owner), request_(std::move(request)), source_(owner.replicas_.environment) {}

  [[nodiscard]] task<protocol::AlterMirrorResponse> run();
  void cancel() { source_.cancel(); }

 private:
  [[nodiscard]] task<client_result<>> complete();
  [[nodiscard]] task<client_result<>> check_source(metadata::ConfigMap settings);
  [[nodiscard]] task<client_result<>> plan(MirrorPtr mirror, AddTopic add);

  Mirrors& owner_;
  protocol::AlterMirrorRequest request_;
  Source source_;
  std::vector<TopicChange> planned_;
  std::vector<std::string> notes_;
};

}  // namespace moldau::mirrors
