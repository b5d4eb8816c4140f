// LogJournal: a Log's side of the journal (storage/journal/journal.h).
//
// A log joins the journal by flushing its segments and creating a token file. From then on, what is appended to that
// active segment can be made durable by a journal entry. Before its files change in any other way, the log leaves: it
// flushes them and removes the token, which voids its entries.
//
// Call on the log's shard, and call nothing else during a join().
#pragma once

#include "storage/journal/journal.h"
#include "storage/log/log.h"

namespace moldau::storage {

class LogJournal {
 public:
  // Flushing a segment takes about three writes to the device, which is cheaper than writing more than this twice.
  static constexpr uint32_t max_journaled_bytes = 32 << 10;

  struct Commit {
    Journal::Round round = 0;
    Offset end_offset;
    uint32_t size_bytes = 0;
    uint64_t truncation_count = 0;
  };

  // Does what Log::sync_records() does, and joins unless the disk has no room for the token.
  static runtime::task<log_result<>> join(Log& log) { return log.sync_records(true); }
  // The bytes that no commit has covered yet. Null if the log has to join() for them.
  [[nodiscard]] static std::optional<uint32_t> new_bytes(const Log& log);
  // Appends those bytes to the journal, unless it has no room. Call end_commit() when the round is durable.
  [[nodiscard]] static std::optional<Commit> begin_commit(Log& log, Journal& journal, Journal::Host& host);
  static void end_commit(Log& log, Commit commit);
};

}  // namespace moldau::storage
