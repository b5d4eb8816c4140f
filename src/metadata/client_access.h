// The client's permissions, for responses that are filtered by authorization. Implemented by the broker's gate (its
// authorization layer).
#pragma once

#include <cstdint>
#include <string_view>

namespace moldau::metadata {

class ClientAccess {
 public:
  virtual ~ClientAccess() = default;
  // `is_explicit`: the client requested this topic by name, so a denial is logged.
  [[nodiscard]] virtual bool may_describe_topic(std::string_view topic, bool is_explicit) const = 0;
  [[nodiscard]] virtual bool may_create_topic(std::string_view topic) const = 0;
  // Authorized operations as a bit field (KIP-430). cluster_operations() returns 0 if the client may not describe the
  // cluster.
  [[nodiscard]] virtual int32_t topic_operations(std::string_view topic) const = 0;
  [[nodiscard]] virtual int32_t cluster_operations() const = 0;
};

}  // namespace moldau::metadata
