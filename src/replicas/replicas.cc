#include "replicas/replicas.h"

#include <charconv>

#include "metadata/config/broker_layers.h"
#include "metadata/config/topic_defaults.h"
#include "replicas/directories/directory_set.h"
#include "replicas/partition.h"

namespace moldau::replicas {

Replicas::Replicas(runtime::Environment& env, const metadata::LoadedConfig& loaded_config,
                   client::SecurityPtr broker_security)
    : environment(env),
      config(loaded_config.node),
      static_config(loaded_config.static_config),
      inter_broker_security(std::move(broker_security)),
      clock(env),
      shards(env.shards(), [this](runtime::Shard& shard) { return std::make_unique<ReplicaShard>(*this, shard); }),
      disks(std::make_shared<DiskWatchdog>(env, config)) {}

Replicas::~Replicas() = default;

const metadata::Broker* Replicas::own_registration() const {
  const metadata::MetadataImagePtr& image = first_shard().image;
  return image == nullptr ? nullptr : image->find_broker(config.node_id.value());
}

metadata::EffectiveConfig Replicas::effective_config(const metadata::MetadataImage& image) const {
  return metadata::EffectiveConfig(metadata::broker_layers(static_config, image, config.node_id.value()).effective);
}

int64_t Replicas::dynamic_rate(const metadata::MetadataImage& image, std::string_view key) const {
  int64_t rate = INT64_MAX;
  for (const std::string& name : {std::string(), std::to_string(config.node_id.value())}) {
    const auto& configs = image.find_configs(metadata::ResourceType::broker, name);
    if (const auto found = configs.find(key); found != configs.end())
      (void)std::from_chars(found->second.data(), found->second.data() + found->second.size(), rate);
  }
  return rate;
}

}  // namespace moldau::replicas
