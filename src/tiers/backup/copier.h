// Copier: carries out one broker's copy orders of a round. It reads the logs' snapshots, and uploads their records in
// packs. Owned by the Participant and used on shard 0. It holds at most seven packs in memory.
#pragma once

#include <array>

#include "tiers/backup/shard_round.h"
#include "tiers/context.h"

namespace moldau::tiers {

class Copier {
 public:
  Copier(Context& context, runtime::PerShard<ShardRound>& rounds, protocol::BackupRoundRequest request)
      : context_(context), rounds_(rounds), request_(std::move(request)) {}

  // Returns the packs and the copies. Fails if an upload does; a log that cannot be read only gets a lack.
  [[nodiscard]] runtime::task<log_result<protocol::BackupRoundResponse>> run();
  void cancel() { outcome_ = fail(interrupted_error()); }

 private:
  using Extents = std::vector<protocol::BackupRoundResponse::PackExtent>;
  // Records that are likely to be deleted at about the same time share packs.
  enum class Age : uint8_t { fresh, merged, old };
  struct OpenPack {
    int32_t index = -1;
    Bytes bytes;
  };

  template <class Work>
  auto on_snapshot(const CopyOrder& order, Work work) const -> std::invoke_result_t<Work, LogSnapshot&>;
  runtime::task<log_result<LogSnapshot::Chunk>> read(const CopyOrder& order, OffsetRange offsets) const;
  runtime::task<log_result<bool>> has_been_cleaned(const CopyOrder& order) const;
  runtime::task<log_result<>> copy_new_records(CopyOrder& order, PartitionCopy& copy);
  // Adds to `extents` only if it copies the whole range.
  runtime::task<log_result<>> copy_range(const CopyOrder& order, OffsetRange offsets, Age age, Extents& extents);
  runtime::task<void> add(Offset from, LogSnapshot::Chunk chunk, Age age, Extents& extents);
  runtime::task<void> close(OpenPack& pack);
  runtime::task<void> upload(Uuid id, Bytes bytes, runtime::Semaphore::Units slot);

  Context& context_;
  runtime::PerShard<ShardRound>& rounds_;
  protocol::BackupRoundRequest request_;
  protocol::BackupRoundResponse response_;
  int64_t deadline_us_ = 0;
  uint64_t copied_bytes_ = 0;
  std::array<OpenPack, 3> open_packs_;  // by age
  runtime::Semaphore upload_slots_{3};
  runtime::Scope uploads_;
  log_result<> outcome_;
};

}  // namespace moldau::tiers
