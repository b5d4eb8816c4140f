#include "quorum/voter_seal_file.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/log.h"

namespace moldau::quorum {

using runtime::task;

task<VoterSealFile> VoterSealFile::read(runtime::FileSystem& files, std::string directory) {
  VoterSealFile seal_file(files, fmt::format("{}/{}", directory, raft::voter_seal_file_name));
  const auto text = co_await runtime::read_file(files, seal_file.path_, 4096);
  if (!text) co_return seal_file;
  const std::optional<raft::VoterSeal> seal = raft::read_voter_seal(as_text(*text));
  if (!seal) log_warning("{} is corrupt; rewriting it", seal_file.path_);
  seal_file.seal_ = seal.value_or(raft::VoterSeal{});
  const auto status = co_await files.status(seal_file.path_);
  seal_file.was_copied_ = status && seal_file.seal_.created_ns != 0 && status->created_ns != seal_file.seal_.created_ns;
  co_return seal_file;
}

task<VoterSealFile::Status> VoterSealFile::open_for_writing(Offset flushed_end) {
  const auto file = co_await files_->open(path_, runtime::OpenMode::create);
  if (!file) co_return fail(file.error().message());
  const auto status = co_await files_->status(path_);
  if (!status) co_return fail(status.error().message());
  if (const size_t size_bytes = raft::write_voter_seal({}).size(); status->size_bytes > size_bytes)
    (void)co_await (*file)->truncate(size_bytes);
  file_ = *file;
  seal_.created_ns = status->created_ns;
  seal_.flushed_end = flushed_end;
  if (const auto written = write(); !written) co_return fail(written.error().message());
  co_return Status{};
}

runtime::io_result<> VoterSealFile::write() {
  if (file_ == nullptr) return {};
  return file_->write_blocking(0, as_bytes(raft::write_voter_seal(seal_)));
}

void VoterSealFile::record_flushed(Offset end) {
  seal_.flushed_end = end;
  (void)write();
}

void VoterSealFile::record_committed(Offset end) {
  if (end <= seal_.committed_end) return;
  seal_.committed_end = end;
  (void)write();
}

void VoterSealFile::record_truncation(Offset end) {
  seal_.committed_end = std::min(seal_.committed_end, end);
  record_flushed(end);
}

task<VoterSealFile::Status> VoterSealFile::save_state(raft::QuorumState state) {
  if (file_ == nullptr) co_return Status{};
  seal_.state = std::move(state);
  auto written = write();
  if (written) written = co_await file_->sync();
  if (!written) co_return fail(written.error().message());
  co_return Status{};
}

}  // namespace moldau::quorum
