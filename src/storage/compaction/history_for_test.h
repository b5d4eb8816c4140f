// Compaction test model: appends a random history to a log, records it in a plain list, and checks the invariants that
// must hold after any amount of cleaning.
//
// The writers are one non-idempotent producer and several idempotent and transactional producers. The list tracks
// whether each record's transaction is open, committed or aborted.
#pragma once

#include <gtest/gtest.h>

#include <map>
#include <random>
#include <set>

#include "storage/compaction/cleanable_log.h"
#include "storage/log/log_for_test.h"
#include "storage/simulated_world_for_test.h"

namespace moldau::storage::test {

struct WrittenRecord {
  enum class Status : uint8_t { open, committed, aborted };
  std::string key;
  std::optional<std::string> value;
  int64_t timestamp_ms = 0;
  ProducerId transactional_producer = no_producer_id;
  Status status = Status::committed;
};

struct WriterState {
  ProducerEpoch epoch{0};
  int32_t next_sequence = 0;
  int32_t last_sequence = -1;
  bool is_transactional = false;
  bool is_in_transaction = false;
};

// The records that a consumer receives, by offset.
using ConsumedRecords = std::map<Offset, std::pair<std::string, std::optional<std::string>>>;

class History {
 public:
  using WrittenRecords = std::map<Offset, WrittenRecord>;
  using State = std::map<std::string, std::string>;

  explicit History(uint64_t seed) : random_(seed) {}

  [[nodiscard]] const WrittenRecords& written() const { return written_; }
  int64_t pick(int64_t bound) { return std::uniform_int_distribution<int64_t>(0, bound - 1)(random_); }

  // Appends a random batch or ends a transaction. Reports failures through gtest.
  runtime::task<> append_random(Log& log, int64_t now_ms);
  runtime::task<> end_transaction(Log& log, ProducerId id, bool is_commit, int64_t now_ms);

  // The last committed value of each key below `end`. A tombstone deletes the key.
  [[nodiscard]] State committed_state(Offset end) const;

  // Checks that every record matches what was written at its offset, and that read_committed consumers see the
  // committed state.
  runtime::task<> check_readers(Log& log) const;
  // Checks that below `clean_end` there are no aborted records and only the latest record of each key.
  runtime::task<> check_is_clean(Log& log, Offset clean_end) const;
  // Checks that the log has the producer state needed to accept each writer's next batch.
  void check_producers(const Log& log) const;

  // Cleans the whole cleanable range, then calls check_is_clean(). Returns false if the round did not finish.
  runtime::task<bool> clean_all(Log& log) const;

  static runtime::task<ConsumedRecords> consume(Log& log, ReadIsolation isolation);
  static State state_of(const ConsumedRecords& records);

 private:
  runtime::task<> append(Log& log, ProducerId id, int64_t now_ms);
  ProducerId pick_writer();

  std::mt19937_64 random_;
  WrittenRecords written_;
  std::map<ProducerId, WriterState> writers_;
  int64_t value_counter_ = 0;
};

// Options for a compacted log with small segments.
LogOptions compacted_log_options();

}  // namespace moldau::storage::test
