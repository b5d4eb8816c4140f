// Used only by the mutant "ack-before-append", which delays each write by 20 ms, so that a crash can lose an
// acknowledged write.
#pragma once

#include <span>
#include <utility>

#include "base/log.h"
#include "runtime/file.h"
#include "runtime/scope.h"
#include "runtime/shard.h"

namespace moldau::storage {

inline runtime::task<> write_after_delay(runtime::FilePtr file, uint64_t position, Bytes bytes) {
  co_await runtime::sleep_ms(20);
  const ByteView parts[] = {bytes};
  if (const auto written = co_await file->write_at(position, parts); !written)
    log_warning("{}", written.error().message());
}

inline void write_late(runtime::FilePtr file, uint64_t position, std::span<const ByteView> parts) {
  static auto* const scope = new runtime::Scope;
  Bytes bytes;
  for (const ByteView part : parts) bytes.insert(bytes.end(), part.begin(), part.end());
  scope->spawn(write_after_delay(std::move(file), position, std::move(bytes)));
}

}  // namespace moldau::storage
