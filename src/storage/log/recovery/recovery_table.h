// The recovery table: what an anomaly in a log's files means, and what is done about it. Pure and thread-safe.
// docs/internals/corruption.md explains each case.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

namespace moldau::storage::recovery {

enum class Finding : uint8_t {
  gap,                // a segment ends before the next one starts
  missing_head,       // the log once had offsets that precede its first segment
  wrong_size,         // a closed segment differs from the manifest
  unreadable_bytes,   // no batch with the expected offset starts here
  wrong_crc,          // a complete batch fails its checksum
  epoch_mismatch,     // the batches contradict the leader epoch checkpoint
  future_epoch,       // a leader epoch that the partition has not reached
  ends_before_start,  // the log end offset is below the log start offset
  short_log,          // the log end offset is below an offset that it once reached
  lost_journal,       // the log has a token, but the journal is missing or damaged
};

enum class Shutdown : uint8_t { clean, process_crash, power_loss };  // the last: any loss of the page cache

enum class Manifest : uint8_t {
  disabled,   // the log keeps none
  unwritten,  // a crash interrupted the log's first roll, which writes it
  missing,
  corrupt,
  salvaged,  // written by `moldau log salvage`, and empty
  outdated,  // found without a seal, and the log has rolled since
  unsealed,  // found without a seal
  current,
};

// What the manifest says about a segment; for an epoch mismatch, what the seal says about the checkpoint.
enum class Listing : uint8_t { none, omitted, same, longer, changed, next_is_missing };

struct Evidence {
  Finding finding = Finding::gap;
  Shutdown shutdown = Shutdown::clean;
  Manifest manifest = Manifest::current;
  Listing listing = Listing::none;
  bool is_sealed = true;      // Moldau was the last to write the log
  bool is_compacted = false;  // by its present cleanup.policy
  bool is_cleaned = false;    // the place is below the cleaner checkpoint
  bool is_flushed = false;    // the place is below an offset that must have survived the shutdown
  bool is_dense = false;      // the segment is known to have had no gaps
  bool is_last = false;       // no records follow the place
};

enum class Verdict : uint8_t {
  keep,        // nothing is wrong
  rebuild,     // only data that is derived from the records is wrong
  truncate,    // remove the rest of the log, which nobody was promised
  lost_tail,   // look for the records on the other replicas, and then go on without those that none has
  suspect,     // compare with the leader, and replicate again only if it has records in a gap
  corrupt,     // replicate again
  incomplete,  // do not lead before catching up; unreadable bytes move to a `.damaged` file
};

struct Case {
  std::string_view name;
  Finding finding;
  Verdict verdict;
  bool (*applies)(const Evidence&) = [](const Evidence&) { return true; };
};

[[nodiscard]] std::span<const Case> all_cases();
// Returns the first case that applies. There is one for any evidence.
[[nodiscard]] const Case& decide(const Evidence& evidence);

}  // namespace moldau::storage::recovery
