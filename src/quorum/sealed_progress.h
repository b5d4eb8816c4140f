// SealedProgress: keeps a controller's `.moldau_voter` (raft/voter_seal.h) up to date.
//
// Offsets are written after the log was flushed, and are not flushed themselves: a power cut leaves older ones, which
// are still true. Owned by the MetadataState, on the quorum's shard.
#pragma once

#include <string>

#include "base/result.h"
#include "raft/voter_seal.h"
#include "runtime/file.h"

namespace moldau::quorum {

class SealedProgress {
 public:
  using Done = result<void, std::string>;

  // Reads the file in this directory. One that is missing or damaged says nothing.
  [[nodiscard]] static runtime::task<SealedProgress> read(runtime::FileSystem& files, std::string directory);

  [[nodiscard]] const raft::VoterSeal& seal() const { return seal_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  // Whether the file is a copy of the one that was written, as after a restore from a backup.
  [[nodiscard]] bool is_copy() const { return is_copy_; }

  // Opens the file for the rest, which do nothing before. The log ends at `flushed_end`.
  [[nodiscard]] runtime::task<Done> begin(Offset flushed_end);
  void note_flushed(Offset end);
  void note_committed(Offset end);
  // Call it before the log is truncated.
  void note_truncation(Offset end);
  // Returns once it is on disk.
  [[nodiscard]] runtime::task<Done> note_state(raft::QuorumState state);

 private:
  SealedProgress(runtime::FileSystem& files, std::string path) : files_(&files), path_(std::move(path)) {}

  runtime::io_result<> write();

  runtime::FileSystem* files_;
  std::string path_;
  runtime::FilePtr file_;
  raft::VoterSeal seal_;
  bool is_copy_ = false;
};

}  // namespace moldau::quorum
