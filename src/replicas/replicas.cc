#include "replicas/replicas.h"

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
  for (const std::string& name : {std::to_string(config.node_id.value()), std::string()})
    if (const metadata::ConfigValue* rate = image.config_of(metadata::ResourceType::broker, name).find(key))
      return std::get<int64_t>(*rate);
  return INT64_MAX;
}

}  // namespace moldau::replicas
