#include "storage/directory/ledger.h"

#include <utility>

#include "base/assert.h"

namespace moldau::storage {

std::optional<Offset> checkpointed_offset(const SealEntry& entry, Checkpoint checkpoint) {
  const auto if_set = [](Offset offset) { return offset > Offset(0) ? std::optional(offset) : std::nullopt; };
  switch (checkpoint) {
    case Checkpoint::recovery_points:
      return entry.log.recovery_point;
    case Checkpoint::log_starts:
      return entry.is_tiered ? entry.log.log_start : if_set(entry.log.log_start);
    case Checkpoint::cleaner_offsets:
      return if_set(entry.cleaner_offset);
    case Checkpoint::high_watermarks:
      return entry.log.high_watermark;
  }
  MOLDAU_UNREACHABLE("unknown checkpoint");
}

static const SealEntry* find_in_ledger(const Ledger::Entries& entries, Ledger::Name name) {
  const auto* found = entries.find_entry(name);
  return found == nullptr ? nullptr : &found->first;
}

static bool is_progress(const SealEntry& from, const SealEntry& to) {
  return from.topic_id == to.topic_id && from.log.log_start == to.log.log_start &&
         from.cleaner_offset <= to.cleaner_offset && from.log.recovery_point <= to.log.recovery_point &&
         from.log.high_watermark <= to.log.high_watermark;
}

void Ledger::load(std::vector<SealEntry> entries, const std::vector<Name>& strangers) {
  state_.with([&](State& state) {
    for (SealEntry& entry : entries) state.entries.insert_or_assign(std::move(entry), {});
    for (const auto& [topic, partition] : strangers) state.erased.emplace(topic, partition);
    if (!entries.empty() || !strangers.empty()) state.is_checkpoint_changed.set();
  });
}

void Ledger::put(SealEntry entry) {
  state_.with([&entry](State& state) {
    const SealEntry* before = find_in_ledger(state.entries, ByName::name_of(entry));
    if (before != nullptr && *before == entry) return;
    for (const Checkpoint checkpoint : all_checkpoints)
      if (checkpointed_offset(entry, checkpoint) != (before ? checkpointed_offset(*before, checkpoint) : std::nullopt))
        state.is_checkpoint_changed.set(std::to_underlying(checkpoint));
    state.seal.has_findings |= entry.log.corruption != (before ? before->log.corruption : LogCorruption{});
    state.seal.is_only_progress &= before ? is_progress(*before, entry) : !state.seal.has_erasures;
    state.changed.emplace(entry.topic, entry.partition);
    state.entries.insert_or_assign(std::move(entry), {});
  });
}

void Ledger::erase(Name name) {
  state_.with([name](State& state) {
    if (!state.entries.erase(name)) return;
    state.seal.has_erasures = true;
    state.is_checkpoint_changed.set();
    state.erased.emplace(name.first, name.second);
  });
}

std::optional<SealEntry> Ledger::find(Name name) const {
  return state_.with([name](const State& state) {
    const SealEntry* entry = find_in_ledger(state.entries, name);
    return entry == nullptr ? std::nullopt : std::optional(*entry);
  });
}

size_t Ledger::size() const {
  return state_.with([](const State& state) { return state.entries.size(); });
}

bool Ledger::has_stale_checkpoints(Name name) const {
  return state_.with(
      [name](const State& state) { return state.erased.contains(name) || state.erased_before_write.contains(name); });
}

Ledger::SealChanges Ledger::take_seal_changes() {
  Names changed;
  Entries entries;
  SealChanges changes = state_.with([&](State& state) {
    changed.swap(state.changed);
    entries = state.entries;
    return std::exchange(state.seal, {.has_erasures = state.seal.has_erasures});
  });
  for (const auto& name : changed)
    if (const SealEntry* entry = find_in_ledger(entries, ByName::name_of(name))) changes.changed.push_back(*entry);
  return changes;
}

Ledger::Entries Ledger::take_whole_seal() {
  return state_.with([](State& state) {
    state.changed.clear();
    state.seal = {};
    return state.entries;
  });
}

Ledger::CheckpointChanges Ledger::take_checkpoint_changes(std::bitset<4> wanted) {
  return state_.with([wanted](State& state) {
    const std::bitset<4> taken = state.is_checkpoint_changed & wanted;
    state.is_checkpoint_changed &= ~taken;
    if (state.is_checkpoint_changed.none()) state.erased_before_write.swap(state.erased);
    return CheckpointChanges{state.entries, taken};
  });
}

void Ledger::end_checkpoint_write(std::bitset<4> failed) {
  Names removed;
  state_.with([&](State& state) {
    state.is_checkpoint_changed |= failed;
    removed.swap(state.erased_before_write);
    if (failed.any()) state.erased.merge(removed);
  });
}

}  // namespace moldau::storage
