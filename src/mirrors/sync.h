// Sync: repeats one kind of synchronization with a mirror's source, and remembers how that went. Used on shard 0.
#pragma once

#include <string>
#include <vector>

#include "mirrors/rounds.h"
#include "mirrors/source.h"
#include "runtime/scope.h"

namespace moldau::mirrors {

struct SyncStatus {
  std::string error;  // of the last round
  int64_t error_since_ms = 0;
  std::vector<std::string> notes;  // what is left out, and why
  int32_t pending_offsets = 0;
};

class Sync {
 public:
  Sync(runtime::Environment& environment, std::string subject) : source_(environment), subject_(std::move(subject)) {}
  virtual ~Sync() = default;

  void start() { background_.spawn(run()); }
  // Null if the mirror is deleted.
  void set_mirror(MirrorPtr mirror);
  // Whether a thorough round that began after this call has ended by the deadline.
  [[nodiscard]] task<bool> run_now(int64_t deadline_us);
  [[nodiscard]] const SyncStatus& status() const { return status_; }
  [[nodiscard]] task<void> stop();

 protected:
  // Whether this broker has anything to do. `is_requested`: by run_now().
  [[nodiscard]] virtual bool has_work(const metadata::MirrorSettings& mirror, bool is_requested) const = 0;
  // Every sixth round is thorough. It replaces the notes, and may do what is too costly for the others.
  [[nodiscard]] virtual task<client_result<>> round(const metadata::MirrorSettings& mirror, bool is_thorough) = 0;
  virtual void cancel() {}
  [[nodiscard]] virtual task<void> close() { return runtime::ready(); }
  void repeat();

  Source source_;
  SyncStatus status_;

 private:
  task<void> run();
  void record(const std::string& mirror, const client_result<>& outcome, const std::vector<std::string>& earlier_notes);

  const std::string subject_;
  MirrorPtr mirror_;
  int rounds_until_thorough_ = 0;
  bool is_requested_ = false;
  Rounds rounds_;
  runtime::Scope background_;
};

}  // namespace moldau::mirrors
