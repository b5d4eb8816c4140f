// CordonedDirectories: marks the directories of cordoned.log.dirs, which accept no new partitions (KIP-1066), and
// reports them to the controller. If all directories of a broker are cordoned, the controller creates no partitions
// there. Existing partitions are still served.
//
// Owned by the node and used only on shard 0. cordoned.log.dirs is a dynamic config.
#pragma once

#include "replicas/component.h"
#include "replicas/lifecycle.h"
#include "replicas/replicas.h"

namespace moldau::replicas {

class CordonedDirectories final : public Component {
 public:
  CordonedDirectories(Replicas& replicas, Lifecycle& lifecycle) : replicas_(replicas), lifecycle_(lifecycle) {}

  // Applies the current value of cordoned.log.dirs. Below metadata.version 4.3-IV0 no directory is cordoned.
  runtime::task<void> broker_settings_changed(const metadata::MetadataImage& image) override;
  // Starts reporting each change to the controller. Changes before this call are reported by the heartbeat that
  // unfences the broker.
  runtime::task<void> start() override {
    is_reporting_enabled_ = true;
    return runtime::ready();
  }
  runtime::task<void> stop() override;

 private:
  runtime::task<void> report();

  Replicas& replicas_;
  Lifecycle& lifecycle_;
  bool is_reporting_enabled_ = false;
  runtime::Scope reporting_;
};

}  // namespace moldau::replicas
