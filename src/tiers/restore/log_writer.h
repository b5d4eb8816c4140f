// LogWriter: builds the log of one restored partition, and follows its producers. In a dry run it has no directory and
// writes nothing. Used on one shard; call close() or discard() before destroying it.
#pragma once

#include "groups/coordinator_types.h"
#include "storage/log/log.h"
#include "storage/log/tiering.h"
#include "storage/open_files.h"
#include "tiers/restore/node_directories.h"

namespace moldau::tiers {

class LogWriter {
 public:
  struct Target {
    std::string topic;
    Uuid topic_id;
    int32_t partition = 0;
    storage::LogConfig config;
    NodeDirectories::Directory* directory = nullptr;
  };
  LogWriter(runtime::Environment& environment, Target target)
      : environment_(environment), target_(std::move(target)), open_files_(environment.files(), 8) {}

  // Call first. `prefix` may be empty; its epochs are those of the whole history.
  runtime::task<storage::log_result<>> start(storage::RemotePrefix prefix);
  // Appends the whole batches in `batches`, which have been checked, except those that end at or before end().
  runtime::task<storage::log_result<>> append(ByteView batches);
  // These two write in `epoch`, which is higher than all in the log. The first returns the number of transactions.
  runtime::task<storage::log_result<int64_t>> abort_transactions(LeaderEpoch epoch);
  runtime::task<storage::log_result<>> append_records(const std::vector<groups::CoordinatorRecord>& records,
                                                      LeaderEpoch epoch);
  runtime::task<storage::log_result<>> close();
  runtime::task<storage::log_result<>> discard();

  std::function<void(ByteView batch)> on_batch;  // may be null
  [[nodiscard]] Offset end() const { return end_; }
  [[nodiscard]] const LeaderEpochs& epochs() const { return epochs_; }
  [[nodiscard]] uint64_t size_bytes() const { return size_bytes_; }
  // The highest id that a controller has allocated; -1 if there is none.
  [[nodiscard]] int64_t max_producer_id() const { return max_producer_id_; }

 private:
  runtime::task<storage::log_result<>> open(Offset start);
  runtime::task<storage::log_result<>> write(ByteView batches, Offset base_offset);
  runtime::task<storage::log_result<>> append_own(Bytes batch, LeaderEpoch epoch);
  void observe(const protocol::RecordBatchHeader& header);
  void observe(ProducerId id);

  runtime::Environment& environment_;
  Target target_;
  storage::OpenFiles open_files_;
  std::unique_ptr<storage::Log> log_;  // null until there is something to write
  Offset log_start_;
  Offset end_;
  LeaderEpochs epochs_;
  bool has_own_epoch_ = false;
  uint64_t size_bytes_ = 0;
  int64_t max_producer_id_ = -1;
  std::map<ProducerId, ProducerEpoch> open_transactions_;
};

}  // namespace moldau::tiers
