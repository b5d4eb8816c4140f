// BlockChecker: verifies the batches of one block of a remote segment, and maps its offsets to positions. After
// corruption it resumes at the next index point. Does no I/O and may be used on any thread.
#pragma once

#include <optional>
#include <vector>

#include "storage/batch_verifier.h"
#include "tiers/catalog/segment_map.h"

namespace moldau::tiers {

// What a block holds. Positions are relative to the start of the block.
struct BlockContents {
  // Starts a stretch of intact batches or of corrupt bytes, which ends at the next mark.
  struct Mark {
    Offset first_offset;  // for corrupt bytes, a lower bound
    uint32_t position = 0;
    bool is_corrupt = false;
  };
  std::vector<Mark> marks;
  uint32_t size_bytes = 0;
  Offset end_offset{0};  // after the last batch; the block's offset limit if it ends with corruption
  bool has_transactions = false;
  std::string corruption;  // describes the first corruption; empty if the block is intact

  // The intact bytes in which to scan for the first batch that ends after `offset`.
  struct Run {
    uint32_t begin = 0;
    uint32_t end = 0;
    Offset end_offset;
  };
  // Null if `offset` may be within corrupt bytes.
  [[nodiscard]] std::optional<Run> run_from(Offset offset) const;
};

class BlockChecker {
 public:
  // The arguments must outlive the checker.
  BlockChecker(const RemoteSegment& segment, const BlockBounds& bounds, bool is_dense);
  BlockChecker(const BlockChecker&) = delete;

  // Consumes the next bytes of the block, in pieces of any size.
  void consume(ByteView bytes);
  // Bytes that were not consumed count as corrupt.
  [[nodiscard]] BlockContents finish() &&;

 private:
  void start_at(const IndexPoint& point);
  void on_batch(const protocol::RecordBatchHeader& header, uint64_t position);
  void mark_corrupt(uint64_t position, Offset first_offset, const std::string& reason);
  void check_verifier();

  const RemoteSegment& segment_;
  const BlockBounds& bounds_;
  bool is_dense_;
  uint64_t position_;                               // in the segment, of the next byte to consume
  IndexPoint start_;                                // where the verifier started
  std::optional<storage::BatchVerifier> verifier_;  // null within corrupt bytes
  bool contradicts_index_ = false;
  bool is_offset_unconfirmed_ = false;  // neither the index nor a second batch confirms the first batch's offset
  BlockContents contents_;
};

}  // namespace moldau::tiers
