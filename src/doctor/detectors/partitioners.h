// The default partitioners of common clients. The log does not record which client wrote a record, but a key's
// partition reveals it.
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "base/bytes.h"

namespace moldau::doctor {

struct Partitioner {
  std::string_view clients;  // clients that use it by default
  int32_t (*partition_of)(ByteView key, int32_t partition_count);
};

extern const std::array<Partitioner, 4> partitioners;

}  // namespace moldau::doctor
