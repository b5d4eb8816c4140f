// How the clients in the field choose a key's partition, so that the partition betrays the client. The log does not
// name it.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace moldau::doctor {

struct Partitioner {
  std::string_view clients;  // that use it by default
  int32_t (*partition_of)(ByteView key, int32_t partition_count);
};

extern const std::array<Partitioner, 4> partitioners;

}  // namespace moldau::doctor
