// ProducerState tracks the producers and transactions of one partition.
//
// It holds the expected sequence numbers, the open transactions, and the completed transactions whose markers are not
// yet replicated. These transactions determine the last stable offset. The state covers the log below end_offset(). It
// does no I/O: the Log applies batches and manages the snapshot files. Kafka: ProducerStateManager (KIP-98, KIP-360,
// KIP-890).
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "storage/log_config.h"
#include "storage/producers/producer_entry.h"

namespace moldau::storage {

class ProducerState {
 public:
  explicit ProducerState(const ProducerStateConfig& config) : config_(config) {}

  [[nodiscard]] const ProducerStateConfig& config() const { return config_; }
  void set_config(const ProducerStateConfig& config) { config_ = config; }
  [[nodiscard]] Offset end_offset() const { return end_offset_; }
  void set_end_offset(Offset offset) { end_offset_ = offset; }
  [[nodiscard]] size_t producer_count() const { return producers_.size(); }
  [[nodiscard]] bool is_empty() const { return producers_.empty() && unreplicated_.empty(); }
  [[nodiscard]] const ProducerEntry* find(ProducerId id) const;
  [[nodiscard]] const std::map<ProducerId, ProducerEntry>& producers() const { return producers_; }

  // An append has three steps: call prepare(), add the batches to the returned ProducerAppend, and call apply() once
  // the batches are in the log.
  [[nodiscard]] ProducerAppend prepare(ProducerId id, AppendOrigin origin) const;
  void apply(const ProducerAppend& append, int64_t now_ms = -1);
  // Completes an open transaction after its marker has been applied.
  void complete(const CompletedTransaction& completed);
  // Returns the last stable offset once `completed` has ended, for its transaction index entry.
  [[nodiscard]] Offset last_stable_offset(const CompletedTransaction& completed) const;

  // Returns the first offset that read_committed consumers must not see, or null if no transaction is open or
  // unreplicated. A transaction stays unstable until its marker is replicated, because the marker could still be
  // truncated.
  [[nodiscard]] std::optional<Offset> first_unstable_offset() const;
  // Like first_unstable_offset(), but considers only the transactions of producer `id`.
  [[nodiscard]] std::optional<Offset> first_unstable_offset(ProducerId id) const;
  void on_high_watermark_updated(Offset offset);
  void on_log_start_advanced(Offset offset);
  [[nodiscard]] bool has_ongoing_transaction(ProducerId id, ProducerEpoch epoch) const;

  // Starts transaction verification (KIP-890). Returns the verification guard to pass with the append, or 0 if a
  // transaction is already open. Without the guard, a marker could end the transaction between the verification and the
  // append, and the late append would open a hanging transaction.
  uint64_t start_verification(ProducerId id, int32_t sequence, ProducerEpoch epoch, bool supports_epoch_bump,
                              int64_t now_ms);
  [[nodiscard]] bool is_verified(ProducerId id, uint64_t guard) const;
  void adopt_verifications(const ProducerState& other) {
    verifications_ = other.verifications_;
    last_guard_ = other.last_guard_;
  }
  void clear_verification(ProducerId id) { verifications_.erase(id); }

  // Sets the last-seen time to `now_ms` for producers that wrote at or after offset `since`.
  void mark_seen_since(Offset since, int64_t now_ms);
  // Removes producers that have been idle for producer.id.expiration.ms and have no open transaction. Looks at up to
  // `count` producers from `first` on, and returns the next one, if any.
  std::optional<ProducerId> expire(int64_t now_ms, ProducerId first = ProducerId(INT64_MIN), size_t count = SIZE_MAX);
  // Removes all producers and transactions, and sets the end offset to `offset`.
  void clear(Offset offset);
  // Loads an entry from a snapshot.
  void load(ProducerId id, const ProducerEntry& entry);
  [[nodiscard]] bool is_expired(const ProducerEntry& entry, int64_t now_ms) const;

  // The producers in the order in which Kafka writes them to a snapshot.
  [[nodiscard]] std::vector<ProducerId> snapshot_order() const;

 private:
  struct Transaction {
    ProducerId producer_id;
    Offset last_offset = no_offset;
  };

  void put(ProducerId id, const ProducerEntry& entry);
  void remove_replicated(Offset below);

  ProducerStateConfig config_;
  // Ordered maps rather than hash maps, because clients choose the producer ids and could force hash collisions.
  std::map<ProducerId, ProducerEntry> producers_;
  std::map<ProducerId, VerificationState> verifications_;
  std::map<Offset, Transaction> ongoing_;       // by first offset
  std::map<Offset, Transaction> unreplicated_;  // completed, but the marker is at or above the high watermark
  Offset end_offset_{0};
  Offset high_watermark_{0};
  uint64_t insertions_ = 0;
  uint64_t last_guard_ = 0;
  uint32_t java_table_size_ = 16;
};

}  // namespace moldau::storage
