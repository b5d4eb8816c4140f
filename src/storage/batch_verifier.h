// BatchVerifier: validates the framing, magic, checksum and offset order of the batches in a log file. It accepts the
// file in blocks of any size and buffers only one batch header, so memory use does not depend on the batch size.
//
// Does no I/O and may be used on any thread; the caller reads the file and passes the bytes in order. Stops at the
// first corruption.
#pragma once

#include <array>
#include <functional>
#include <string>

#include "base/leader_epochs.h"
#include "protocol/record_batch.h"

namespace moldau::storage {

class BatchVerifier {
 public:
  struct Bounds {
    uint64_t start_position = 0;  // file position of the first batch
    uint64_t stop_position = 0;   // verification stops after the first batch header at or past this position
    uint64_t file_size = 0;       // file size; a batch that extends past it is incomplete
    Offset min_offset;            // lower bound of the offsets, inclusive
    Offset offset_limit;          // upper bound of the offsets, exclusive
    // Whether `min_offset` is exactly the expected first offset. If not, an offset gap after the first batch counts as
    // corruption, because that batch's base offset may be wrong.
    bool is_min_offset_exact = true;
    // The leader epoch history. Set only for a dense segment, i.e. a segment with consecutive offsets (SegmentLayout).
    // If set, any offset gap is corruption, and so is a batch whose leader epoch contradicts the history. Must outlive
    // the verifier.
    const LeaderEpochs* epochs = nullptr;
    Offset end_offset = no_offset;  // offset after the file's last batch, if known
  };
  // Called for each valid batch, in order.
  using Visitor = std::function<void(const protocol::RecordBatchHeader&, uint64_t position)>;

  explicit BatchVerifier(const Bounds& bounds, Visitor visit = {});

  // Consumes the next bytes of the file. Returns false if no more input is needed; see is_corrupt().
  bool consume(ByteView bytes);
  // The file position up to which bytes have been consumed. Starts at Bounds::start_position.
  [[nodiscard]] uint64_t consumed_end() const { return consumed_end_; }
  // The end position of the current batch, or its start position if its header has not been read yet.
  [[nodiscard]] uint64_t batch_end() const {
    return has_header_ ? batch_position_ + header_.size_bytes() : batch_position_;
  }
  // Signals end of file. An incomplete batch counts as corruption.
  void finish();
  // Reports that the next bytes of the file cannot be read, which counts as corruption.
  void fail(std::string reason) { (void)mark_corrupt(std::move(reason)); }

  [[nodiscard]] bool is_corrupt() const { return !corruption_.empty(); }
  [[nodiscard]] const std::string& corruption() const { return corruption_; }
  // All bytes before this position are valid. Corruption, if any, starts here.
  [[nodiscard]] uint64_t valid_end() const { return batch_position_; }
  // The lowest offset that a batch at valid_end() may have.
  [[nodiscard]] Offset next_offset() const { return next_offset_; }
  // The header of the corrupt batch, if it could be parsed. Its fields are unverified.
  [[nodiscard]] const std::optional<protocol::RecordBatchHeader>& corrupt_header() const { return corrupt_header_; }

 private:
  bool parse_header();
  bool finish_batch();
  bool mark_corrupt(std::string reason);
  void add_to_crc(ByteView bytes);

  Bounds bounds_;
  Visitor visit_;
  uint64_t consumed_end_;
  uint64_t batch_position_;  // start position of the current batch
  Offset next_offset_;
  std::array<std::byte, protocol::record_batch_header_bytes> header_buffer_{};
  size_t buffered_bytes_ = 0;
  size_t needed_bytes_ = 0;
  bool has_header_ = false;
  protocol::RecordBatchHeader header_;
  uint64_t remaining_bytes_ = 0;  // unconsumed bytes of the current batch
  uint32_t crc_ = 0;
  // The previous batch's header, kept in case the current batch reveals that the previous base offset was wrong.
  std::optional<protocol::RecordBatchHeader> previous_header_;
  uint64_t previous_position_ = 0;
  Offset previous_min_offset_;
  bool is_first_pair_ = true;
  std::optional<protocol::RecordBatchHeader> corrupt_header_;
  std::string corruption_;
};

}  // namespace moldau::storage
