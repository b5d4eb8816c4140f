#include "replicas/maintenance/repairer.h"

namespace moldau::replicas {

using runtime::task;

Repairer::Repairer(Replicas& replicas, Cleaner& cleaner)
    : per_shard_(replicas.environment.shards(), [&](const runtime::Shard& shard) {
        return std::make_unique<ShardRepairer>(replicas.shards.of(shard), cleaner);
      }) {}

task<void> Repairer::start() {
  return per_shard_.on_all([](ShardRepairer& repairer) { repairer.start(); });
}
task<void> Repairer::stop() {
  return per_shard_.on_all([](ShardRepairer& repairer) { return repairer.stop(); });
}

}  // namespace moldau::replicas
