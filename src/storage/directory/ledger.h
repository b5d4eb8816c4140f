// Ledger: the latest entry of each log in a log directory, and what the directory's files do not show yet.
//
// The seal (seal.h) and Kafka's four checkpoints are written from it, so writing them asks no log, and a log that
// sleeps needs nobody to speak for it. Thread-safe: each shard puts the entries of its own logs. Does no I/O.
#pragma once

#include <bitset>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "base/persistent_map.h"
#include "runtime/guarded.h"
#include "storage/seal.h"

namespace moldau::storage {

// In the order of writing. The cleaner ignores records below the log start offset, so if a crash kept its offset but
// not that one, they would become visible again, count as compacted, and outlive their tombstones.
enum class Checkpoint : uint8_t { recovery_points, log_starts, cleaner_offsets, high_watermarks };
inline constexpr Checkpoint all_checkpoints[] = {Checkpoint::recovery_points, Checkpoint::log_starts,
                                                 Checkpoint::cleaner_offsets, Checkpoint::high_watermarks};

// The offset that the checkpoint lists for a log; null if it omits the log.
[[nodiscard]] std::optional<Offset> checkpointed_offset(const SealEntry& entry, Checkpoint checkpoint);

class Ledger {
 public:
  using Name = std::pair<std::string_view, int32_t>;  // topic and partition
  struct ByName {
    using is_transparent = void;
    static Name name_of(const SealEntry& entry) { return {entry.topic, entry.partition}; }
    static Name name_of(const auto& pair) { return {pair.first, pair.second}; }
    bool operator()(const auto& a, const auto& b) const { return name_of(a) < name_of(b); }
  };
  using Entries = PersistentMap<SealEntry, std::monostate, ByName>;

  // Starts with the entries that the seal has, or that stand in for them. `strangers` are the other partitions that the
  // checkpoints list.
  void load(std::vector<SealEntry> entries, const std::vector<Name>& strangers);

  void put(SealEntry entry);
  void erase(Name name);
  [[nodiscard]] std::optional<SealEntry> find(Name name) const;
  [[nodiscard]] size_t size() const;
  // Whether a checkpoint may still list an erased log of that name, whose offsets a new log must not inherit.
  [[nodiscard]] bool has_stale_checkpoints(Name name) const;

  // --- for the writer; calls must not overlap ---

  struct SealChanges {
    std::vector<SealEntry> changed;
    bool is_only_progress = true;  // the previous entries are old, but not wrong
    bool has_findings = false;     // the corruption of a log has changed
    bool has_erasures = false;     // since the last take_whole_seal()
  };
  [[nodiscard]] SealChanges take_seal_changes();
  [[nodiscard]] Entries take_whole_seal();

  struct CheckpointChanges {
    Entries all;
    std::bitset<4> is_changed;  // by Checkpoint
  };
  [[nodiscard]] CheckpointChanges take_checkpoint_changes(std::bitset<4> wanted);
  // Call with the checkpoints that could not be written, if any.
  void end_checkpoint_write(std::bitset<4> failed);

 private:
  using Names = std::set<std::pair<std::string, int32_t>, ByName>;
  struct State {
    Entries entries;
    Names changed;
    SealChanges seal;  // only its flags
    std::bitset<4> is_checkpoint_changed;
    Names erased;
    Names erased_before_write;  // those that the write in progress removes
  };

  mutable runtime::Guarded<State> state_;
};

}  // namespace moldau::storage
