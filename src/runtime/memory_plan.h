// MemoryPlan: how a node divides its memory limit into budgets.
//
// Every client-driven allocation either has a budget or is bounded by the memory alarm. This struct only computes the
// budgets; Environment::memory_limit_bytes() supplies the limit. docs/internals/memory.md describes what happens at
// each limit.
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>

namespace moldau::runtime {

struct MemoryPlan {
  // The default shard count leaves at least this much memory per shard.
  static constexpr size_t min_shard_bytes = 256 << 20;
  // The lower bound of max_batch_bytes. Every node can process a batch of this decompressed size, whatever its memory
  // limit.
  static constexpr size_t min_batch_bytes = 16 << 20;

  // Per node:
  size_t max_connections = 0;           // max connection count; each has buffers for small requests
  size_t max_replicas = 0;              // max number of partition replicas
  size_t max_open_logs = 0;             // max number of replicas that are awake
  size_t frames_bytes = 0;              // incoming request frames
  size_t offset_map_bytes = 0;          // the offset map for log compaction
  size_t metadata_section_bytes = 0;    // ACLs and topic configs; see quorum/metadata_limits.h
  size_t delegation_tokens_bytes = 0;   // delegation tokens; one request may compute the HMAC of every token
  std::array<size_t, 3> alarm_bytes{};  // heap size threshold for each AlarmLevel
  // Per shard:
  size_t requests_bytes = 0;            // decoded requests, their working memory, and unsent responses
  size_t describe_responses_bytes = 0;  // describe and list responses, until they are encoded
  size_t sessions_bytes = 0;            // fetch sessions; share sessions get the same amount
  size_t follower_sessions_bytes = 0;   // fetch sessions of followers, which list every replica
  // Per frame, request or batch:
  size_t max_frame_bytes = 0;
  size_t max_request_weight_bytes = 0;  // estimated memory of a decoded request; see protocol::Reader
  size_t max_batch_bytes = 0;           // decompressed size; processing needs a small multiple of this

  [[nodiscard]] static constexpr MemoryPlan of(size_t limit_bytes, size_t shards) {
    constexpr size_t mib = 1 << 20;
    constexpr size_t connection_bytes = 32 << 10;
    constexpr size_t replica_bytes = 2 << 10;
    constexpr size_t open_log_bytes = 8 << 10;
    const size_t shard_bytes = limit_bytes / shards;
    return {.max_connections = limit_bytes / 8 / connection_bytes,
            .max_replicas = limit_bytes / 6 / replica_bytes,
            .max_open_logs = limit_bytes / 6 / open_log_bytes,
            .frames_bytes = std::min(limit_bytes / 16, 512 * mib),
            .offset_map_bytes = limit_bytes / 16,
            .metadata_section_bytes = limit_bytes / 32,
            .delegation_tokens_bytes = std::min(limit_bytes / 256, 8 * mib),
            .alarm_bytes = {limit_bytes / 16 * 8, limit_bytes / 16 * 9, limit_bytes / 16 * 10},
            .requests_bytes = shard_bytes / 8,
            .describe_responses_bytes = std::clamp(shard_bytes / 16, 8 * mib, 128 * mib),
            .sessions_bytes = shard_bytes / 64,
            .follower_sessions_bytes = shard_bytes / 8,
            .max_frame_bytes = std::max(shard_bytes / 5, 16 * mib),
            .max_request_weight_bytes = std::clamp(shard_bytes / 64, 2 * mib, 16 * mib),
            .max_batch_bytes = std::clamp(shard_bytes / 16, min_batch_bytes, 256 * mib)};
  }

  [[nodiscard]] static constexpr size_t default_shards(size_t limit_bytes, size_t cpus) {
    return std::max<size_t>(std::min(cpus, limit_bytes / min_shard_bytes), 1);
  }
};

}  // namespace moldau::runtime
