// VoterSealFile: keeps a controller's voter seal up to date. The seal is an integrity checkpoint, stored in
// `.moldau_voter` (quorum/raft/voter_seal.h).
//
// The flushed and committed offsets are written after the log is flushed, but are not fsynced: a power loss leaves
// older values, which are still valid lower bounds. Owned by the MetadataState; runs on the quorum shard.
#pragma once

#include <string>

#include "base/result.h"
#include "quorum/raft/voter_seal.h"
#include "runtime/file.h"

namespace moldau::quorum {

class VoterSealFile {
 public:
  using Status = result<void, std::string>;

  // Reads the seal in `directory`. A missing or corrupt file yields an empty seal.
  [[nodiscard]] static runtime::task<VoterSealFile> read(runtime::FileSystem& files, std::string directory);

  [[nodiscard]] const raft::VoterSeal& seal() const { return seal_; }
  [[nodiscard]] const std::string& path() const { return path_; }
  // Whether the file was copied, as in a restore from a backup. Detected by a change in the file's creation time.
  [[nodiscard]] bool was_copied() const { return was_copied_; }

  // Opens the file for writing; until then, the functions below write nothing. `flushed_end` is the offset below which
  // the log is known to be flushed.
  [[nodiscard]] runtime::task<Status> open_for_writing(Offset flushed_end);
  void record_flushed(Offset end);
  void record_committed(Offset end);
  // Lowers the recorded offsets to `end`. Call before truncating the log; otherwise a crash in between would make the
  // truncation look like data loss.
  void record_truncation(Offset end);
  // Stores a copy of the quorum state in the seal, and returns once it is durable.
  [[nodiscard]] runtime::task<Status> save_state(raft::QuorumState state);

 private:
  VoterSealFile(runtime::FileSystem& files, std::string path) : files_(&files), path_(std::move(path)) {}

  runtime::io_result<> write();

  runtime::FileSystem* files_;
  std::string path_;
  runtime::FilePtr file_;
  raft::VoterSeal seal_;
  bool was_copied_ = false;
};

}  // namespace moldau::quorum
