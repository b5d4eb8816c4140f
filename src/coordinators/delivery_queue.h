// DeliveryQueue: delivers the records of one partition whose time has come, by appending copies of them
// (docs/delivery-times.md).
//
// It reads its partition as a consumer does, and so learns which records wait and which were delivered before. It lives
// on the partition's home shard, for one leader epoch.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "delivery/waiting_records.h"
#include "protocol/record_batch.h"
#include "replicas/fetch_watch.h"
#include "replicas/partition.h"
#include "runtime/scope.h"

namespace moldau::coordinators {

class DeliveryQueue {
 public:
  // `checkpoint_interval_ms`: how often it notes how far it has come.
  DeliveryQueue(std::shared_ptr<replicas::Partition> partition, int64_t checkpoint_interval_ms);

  void start() { work_.spawn(run()); }
  // The topic's settings have changed. They apply to the records that wait already.
  void settings_changed();
  [[nodiscard]] runtime::task<void> stop();

  [[nodiscard]] const replicas::Partition& partition() const { return *partition_; }
  // How many records wait.
  [[nodiscard]] size_t waiting() const { return waiting_.size(); }

 private:
  [[nodiscard]] runtime::task<void> run();
  [[nodiscard]] runtime::task<void> load_progress();
  void begin_anew();
  [[nodiscard]] runtime::task<bool> read_on();
  [[nodiscard]] runtime::task<bool> examine(const replicas::ReadAnswer& read);
  [[nodiscard]] runtime::task<void> take_batch(const protocol::RecordBatchHeader& header, ByteView batch);
  [[nodiscard]] bool waits_for_repair();
  [[nodiscard]] bool skip_damage();
  [[nodiscard]] runtime::task<bool> end_transaction(const protocol::RecordBatchHeader& header, ByteView marker);
  [[nodiscard]] runtime::task<bool> deliver_due();
  [[nodiscard]] runtime::task<bool> append_copies(std::span<const protocol::Record> records, protocol::Codec codec);
  [[nodiscard]] bool has_priorities() const { return partition_->delivery().priorities > 1; }
  [[nodiscard]] int64_t sleep_ms() const;
  void wake();
  [[nodiscard]] bool was_damage_repaired() const;
  [[nodiscard]] runtime::task<void> look_at_old_records();
  [[nodiscard]] runtime::task<void> write_progress(Offset waiting_from, Offset seen_to);
  [[nodiscard]] int64_t now_ms() const { return partition_->log().expiry_now_ms(); }

  const std::shared_ptr<replicas::Partition> partition_;
  const LeaderEpoch leader_epoch_;
  delivery::WaitingRecords waiting_;
  std::map<ProducerId, std::vector<delivery::WaitingRecord>> open_transactions_;
  Offset next_offset_{0};  // the partition was read up to here
  Offset history_end_{0};  // copies behind it are this queue's own, and their records no longer in waiting_
  Offset copies_end_{0};   // of the last copies that were appended
  size_t count_at_once_ = 500;
  std::optional<int64_t> repair_deadline_us_;  // set once the records that were there before are found damaged
  std::vector<Offset> skipped_damage_;         // where ranges of damaged records begin that were not read
  bool must_begin_anew_ = true;
  bool has_demand_ = false;  // a consumer has read all that was delivered
  bool is_over_ = false;
  // What is true of the log once all before `seen_to` is committed.
  struct Checkpoint {
    Offset waiting_from;
    Offset retained_from;
    Offset seen_to;
  };
  std::optional<Checkpoint> checkpoint_;
  const int64_t checkpoint_interval_ms_;
  int64_t next_checkpoint_ms_ = 0;
  std::shared_ptr<replicas::FetchWatch> watch_;
  runtime::Signal over_;
  runtime::Scope work_;
};

}  // namespace moldau::coordinators
