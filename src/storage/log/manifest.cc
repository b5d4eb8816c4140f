#include "storage/log/manifest.h"

#include <algorithm>
#include <cerrno>

#include "base/log.h"

namespace moldau::storage {

using runtime::task;

static std::string manifest_path(const LogState& log) { return fmt::format("{}/{}", log.directory(), manifest_file); }

static task<runtime::io_result<>> write_manifest_excluding(LogState& log, std::span<const SegmentPtr> excluded) {
  std::vector<SegmentSummary> summaries;
  for (const auto& [base, segment] : log.segments)
    if (excluded.empty() || base < excluded.front()->base_offset() || base > excluded.back()->base_offset())
      summaries.push_back(segment->summary());
  log.manifest_aborted_digest = summaries.back().transaction_index;
  const Bytes text = to_bytes(encode_manifest(summaries));
  // In a compacted log, only the manifest distinguishes offset gaps left by compaction from gaps caused by a power
  // loss, so the manifest must be durable. Likewise, only it can reveal that a transaction index is corrupt,
  // or that the first local segment of a tiered log was lost instead of deleted after its upload.
  const auto has_aborts = [](const SegmentSummary& summary) { return summary.transaction_index.count > 0; };
  if (log.config().is_compacted || log.config().is_tiered || std::ranges::any_of(summaries, has_aborts))
    co_return co_await runtime::write_file_atomically(log.files(), manifest_path(log), text);
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await log.open_file(manifest_path(log), runtime::OpenMode::truncate));
  const ByteView parts[] = {text};
  co_return co_await file->write_at(0, parts);
}

task<log_result<>> LogState::remove_manifest(const LockGuard&) {
  if (!options.keeps_manifest) co_return log_result<>{};
  const auto removed = co_await files().remove(manifest_path(*this));
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  co_return log_result<>{};
}

task<> LogState::write_manifest(const LockGuard& lock) {
  if (!options.keeps_manifest) co_return;
  const auto written = co_await write_manifest_excluding(*this, {});
  if (written) co_return;
  if (!Error(written.error()).is_transient()) log_warning("{}", written.error().message());
  (void)co_await remove_manifest(lock);  // the old manifest is out of date
}

task<log_result<>> remove_from_manifest(LogState& log, const runtime::Mutex::Guard& lock,
                                        std::span<const SegmentPtr> segments) {
  // Only a compacted log must keep the rest of its manifest. Other logs have no offset gaps, so they can be checked
  // without a manifest.
  const bool is_needed = log.options.keeps_manifest && log.config().is_compacted;
  if (is_needed && co_await write_manifest_excluding(log, segments)) co_return log_result<>{};
  co_return co_await log.remove_manifest(lock);
}

task<> record_aborts_in_manifest(LogState& log, const runtime::Mutex::Guard& lock) {
  if (log.has_aborts_missing_from_manifest()) co_await log.write_manifest(lock);
}

}  // namespace moldau::storage
