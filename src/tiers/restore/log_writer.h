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
    int64_t timestamp_ms = 0;  // for the records that the restore adds, which all replicas must agree on
    NodeDirectories::Directory* directory = nullptr;
  };
  LogWriter(runtime::Environment& environment, Target target)
      : environment_(environment), target_(std::move(target)), open_files_(environment.files(), 8) {}

  // Call first. `prefix` may be empty; its epochs are those of the whole history.
  runtime::task<storage::log_result<>> start(storage::RemotePrefix prefix);
  // Appends the whole batches in `batches`, which have been checked, except those that the log has.
  runtime::task<storage::log_result<>> append(ByteView batches);
  // Leaves a gap up to `offset`. It may have held markers, so the open transactions are aborted where it begins.
  runtime::task<storage::log_result<>> skip_lost_records(Offset offset);
  // These two write in `epoch`, which is higher than all in the log. The first continues at `end`, commits the open
  // transactions of `committing`, and aborts the others.
  runtime::task<storage::log_result<>> end_transactions(Offset end, const std::vector<ProducerId>& committing,
                                                        LeaderEpoch epoch);
  runtime::task<storage::log_result<>> append_records(const std::vector<groups::CoordinatorRecord>& records,
                                                      LeaderEpoch epoch);
  runtime::task<storage::log_result<>> close();
  runtime::task<storage::log_result<>> discard();

  std::function<void(ByteView batch)> on_batch;  // may be null

 private:
  runtime::task<storage::log_result<>> open();
  runtime::task<storage::log_result<>> append_own(Bytes batch, LeaderEpoch epoch);

  runtime::Environment& environment_;
  Target target_;
  storage::OpenFiles open_files_;
  std::unique_ptr<storage::Log> log_;  // null until there is something to write
  Offset log_start_;
  Offset end_;
  LeaderEpochs epochs_;
  std::map<ProducerId, ProducerEpoch> open_transactions_;
};

}  // namespace moldau::tiers
