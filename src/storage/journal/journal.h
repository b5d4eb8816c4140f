// Journal: the write-ahead log of a log directory. It makes appends to any number of segments durable with one
// sequential write, and flushes those segments later.
//
// All shards share it, and every function is thread-safe. It has no task of its own: the shard that finds work to do
// runs that in its scope. The file is allocated on first use, and until then, or while it has no room, entries are
// refused. A failed write or flush takes the directory offline. See docs/internals/journal.md.
#pragma once

#include <coroutine>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "runtime/environment.h"
#include "runtime/guarded.h"
#include "runtime/scope.h"
#include "storage/directory_health.h"
#include "storage/journal/journal_format.h"

namespace moldau::storage {

class Journal {
 public:
  // What a shard lends to the journal's work. It must outlive the tasks in `scope`.
  struct Host {
    Host(MetricRegistry& metrics, const std::string& directory);

    runtime::Scope scope;
    Counter& rounds;
    Counter& bytes;
    Counter& write_backs;
    Counter& overflows;
    LatencyHistogram& round_latency;
  };
  // Rounds are numbered from 1, and complete in order.
  using Round = uint64_t;

  Journal(runtime::Environment& environment, DirectoryHealthPtr health)
      : environment_(environment), health_(std::move(health)) {}

  [[nodiscard]] const DirectoryHealthPtr& health() const { return health_; }
  // Whether the file exists. If not, starts to allocate it, with at most `max_bytes` and an eighth of the free space.
  // An earlier journal must have been replayed.
  [[nodiscard]] bool prepare(Host& host, uint64_t max_bytes);
  // Copies the entry into the next round. Returns null if there is no room; later entries of the same segment must then
  // wait until that has been flushed. `listing` belongs to the segment and starts at 0; it saves looking up whether the
  // next write-back already knows the segment.
  [[nodiscard]] std::optional<Round> try_append(Host& host, const JournalEntry& entry, uint64_t& listing);
  // Waits until the round is durable, and writes it unless another shard does.
  runtime::task<log_result<>> commit(Host& host, Round round);
  // Call if the last run's journal is missing or damaged. Its tokens are then the only evidence of a loss, so no new
  // file, which would make them look replayed, is allocated until end_recovery().
  void begin_recovery();
  // Leaves the removal of a token to end_recovery(). Returns false if that has been called.
  [[nodiscard]] bool keep_token(std::string path);
  // Call when the seal has the findings of the logs.
  runtime::task<log_result<>> end_recovery();
  // Takes the directory offline if somebody has deleted the file. Call it periodically.
  runtime::task<> check_file();
  // Removes the file. All segments must be flushed, and no host may have tasks.
  runtime::task<log_result<>> remove();

 private:
  struct Waiter {
    Round round;
    runtime::Shard* shard;
    std::coroutine_handle<> coroutine;
  };
  struct State {
    runtime::FilePtr file;
    journal_format::Header header;
    int64_t next_allocation_us = 0;  // INT64_MAX while one is in progress, or done
    Bytes payload;                   // of `open_round`
    int64_t last_token = 0;          // in `payload`
    int64_t first_entry_us = 0;      // in `payload`
    Round gathers_until = 0;
    Round open_round = 1;
    Round durable_round = 0;
    uint64_t next_sector = 0;  // where `open_round` will start
    uint64_t first_needed_sector = 0;
    std::vector<std::string> dirty_segments;  // paths
    uint64_t listing = 1;                     // changes whenever a write-back takes them
    std::vector<Waiter> waiters;
    std::vector<std::string> kept_tokens;  // paths
    bool is_recovering = false;
    bool is_writing = false;
    bool is_writing_back = false;
    bool has_failed = false;
  };

  [[nodiscard]] std::string path() const { return fmt::format("{}/{}", health_->path(), journal_file); }
  runtime::task<> allocate(uint64_t max_bytes);
  runtime::task<log_result<>> create_file(std::string temporary_path, uint64_t max_bytes);
  runtime::task<> write_rounds(Host& host);
  runtime::task<runtime::io_result<>> write_round(Host& host);
  void write_back_if(Host& host, bool is_due);
  runtime::task<> write_back(Host& host);

  runtime::Environment& environment_;
  const DirectoryHealthPtr health_;
  runtime::Guarded<State> state_;
};

// Flushes segment files. For one that has been deleted, it makes the deletion durable instead: a segment that came back
// torn would make recovery drop all later ones.
runtime::task<runtime::io_result<>> flush_segment_files(runtime::FileSystem& files, std::vector<std::string> paths,
                                                        int concurrency);

}  // namespace moldau::storage
