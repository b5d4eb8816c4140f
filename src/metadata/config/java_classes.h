// Settings that name Java classes. Moldau has the behavior of some of Kafka's own, and must not ignore any other: a
// policy or a callback handler may be all that protects a cluster. The table is schema/configs/classes. Pure functions,
// any thread.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "base/result.h"

namespace moldau::metadata {

struct JavaClassKey {
  std::string_view name;
  std::span<const std::string_view> built_in;
  std::string_view advice;  // for any other class
};

// Fails if the setting names a class that is not built in. `name` may have the prefix of a listener and a mechanism.
// The error begins with `name`, and says what to do.
[[nodiscard]] result<void, std::string> check_java_classes(std::string_view name, std::string_view text);

}  // namespace moldau::metadata
