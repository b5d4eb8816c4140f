#include "storage/journal/journal_replay.h"

#include <algorithm>
#include <cerrno>

#include "base/sidecar.h"
#include "runtime/shard.h"
#include "storage/file_names.h"
#include "storage/journal/journal.h"
#include "storage/open_files.h"
#include "storage/partition_directory.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::task;

namespace {

using journal_format::Header;
using journal_format::Sector;
using journal_format::sector_bytes;

constexpr size_t replay_read_bytes = 256 << 10;
constexpr size_t replay_open_files = 64;
constexpr int replay_flush_concurrency = 8;

// Returns null if the header is corrupt.
task<log_result<std::optional<Header>>> read_journal_header(runtime::File& file) {
  Bytes block(journal_format::block_bytes);
  MOLDAU_CO_CHECK(co_await file.read_at(0, block));
  if (!is_sidecar_too_new(journal_format::header_text(block))) co_return journal_format::decode_header(block);
  co_return fail(Error(protocol::ErrorCode::unsupported_version,
                       fmt::format("{} was written by a newer release of Moldau, in a format that this release cannot "
                                   "read. Nothing was changed. Run `moldau log replay` of the newer release first",
                                   file.path())));
}

class JournalReplayer {
 public:
  JournalReplayer(runtime::FileSystem& files, std::string log_dir, FindMovedLog find_moved, FilePtr journal)
      : open_files_(files, replay_open_files),
        log_dir_(std::move(log_dir)),
        find_moved_(std::move(find_moved)),
        journal_(std::move(journal)) {}

  task<log_result<JournalReplay>> run() {
    MOLDAU_CO_TRY(const std::optional<Header> header, co_await read_journal_header(*journal_));
    if (header) {
      header_ = *header;
      if (header_.sector_count > 0) MOLDAU_CO_CHECK(co_await replay_rounds());
    } else {
      outcome_.damage = "the header is corrupt";
    }
    std::vector<std::string> paths;
    for (const auto& [key, segment] : std::exchange(segments_, {})) paths.push_back(segment.path);
    MOLDAU_CO_CHECK(co_await flush_segment_files(open_files_.files(), std::move(paths), replay_flush_concurrency));
    co_return std::move(outcome_);
  }

 private:
  struct Target {
    explicit Target(OpenFiles& cache) : file(cache, FileUse::records) {}

    CachedFile file;
    std::string path;
    std::optional<uint64_t> size_bytes;  // null if retention has deleted it
  };

  // Returns what is in the slot of sector `number`, or null if that is corrupt. Valid until the next call.
  task<log_result<std::optional<Sector>>> read_slot(uint64_t number) {
    const uint64_t position = header_.position_of(number);
    if (position < buffer_position_ || position >= buffer_position_ + buffer_.size()) {
      buffer_.assign(replay_read_bytes, std::byte{0});  // a missing part of the file then fails its checksums
      buffer_position_ = position;
      MOLDAU_CO_CHECK(co_await journal_->read_at(position, buffer_));
      co_await runtime::yield();
    }
    const auto sector =
        journal_format::decode_sector(header_, ByteView(buffer_).subspan(position - buffer_position_, sector_bytes));
    const bool is_misplaced = sector && sector->number != 0 && header_.position_of(sector->number) != position;
    co_return is_misplaced ? std::nullopt : sector;
  }

  task<log_result<>> replay_rounds() {
    Sector newest{header_.sector_count, header_.sector_count, header_.sector_count, {}};
    for (uint64_t slot = 0; slot < header_.sector_count; ++slot) {
      MOLDAU_CO_TRY(const std::optional<Sector> sector, co_await read_slot(slot));
      if (sector && sector->number > newest.number) newest = *sector;
    }
    Bytes payload;
    bool is_round_readable = true;
    for (uint64_t number = newest.first_needed;; ++number) {
      MOLDAU_CO_TRY(const std::optional<Sector> sector, co_await read_slot(number));
      const bool is_present = sector && sector->number == number;
      if (!is_present || sector->round_start == number) {
        MOLDAU_CO_CHECK(co_await replay_entries(payload));
        payload.clear();
        is_round_readable = is_present;
      }
      if (is_round_readable) payload.insert(payload.end(), sector->payload.begin(), sector->payload.end());
      if (is_present) continue;
      // An older sector in the newest round, or after it, is the end. Nothing from there on was acknowledged.
      if ((!sector || number < newest.round_start) && outcome_.damage.empty())
        outcome_.damage = fmt::format("the sector at position {} {}", header_.position_of(number),
                                      sector ? "has older contents" : "fails its checksum");
      if (number >= newest.round_start) co_return log_result<>{};
    }
  }

  task<log_result<>> replay_entries(ByteView payload) {
    while (const std::optional<JournalEntry> entry = journal_format::take_entry(payload)) {
      MOLDAU_CO_TRY(const std::string_view directory, co_await directory_of(*entry));
      if (directory.empty()) continue;
      outcome_.end_offsets[std::string(entry->log_name)] = entry->end_offset;
      MOLDAU_CO_CHECK(co_await write(directory, *entry));
    }
    co_return log_result<>{};
  }

  // Returns the partition directory that has the entry's token, or empty.
  task<log_result<std::string_view>> directory_of(JournalEntry entry) {
    if (entry.token < min_journal_token || entry.base_offset < Offset(0) || entry.log_name.contains('/') ||
        !parse_partition_directory(entry.log_name))
      co_return std::string_view();
    const auto [known, is_new] = directories_.try_emplace({entry.token, std::string(entry.log_name)});
    std::string& directory = known->second;
    if (!is_new) co_return std::string_view(directory);
    directory = fmt::format("{}/{}", log_dir_, entry.log_name);
    auto status = co_await open_files_.files().status(journal_token_path(directory, entry.token));
    if (!status && status.error().error_number != ENOENT) co_return fail(Error(status.error()));
    if (!status && find_moved_) {
      directory = find_moved_(entry.log_name);
      if (!directory.empty()) status = co_await open_files_.files().status(journal_token_path(directory, entry.token));
    }
    if (!status) {
      ++outcome_.skipped_logs;
      directory.clear();
    }
    co_return std::string_view(directory);
  }

  // Also writes bytes that the file seems to have: after a failed flush, they may be only in the page cache.
  task<log_result<>> write(std::string_view directory, JournalEntry entry) {
    const auto [found, is_new] = segments_.try_emplace({entry.token, entry.base_offset}, open_files_);
    Target& segment = found->second;
    if (is_new) {
      segment.path = file_path(directory, entry.base_offset, FileKind::log);
      const auto status = co_await open_files_.files().status(segment.path);
      if (!status && status.error().error_number != ENOENT) co_return fail(Error(status.error()));
      if (status) segment.size_bytes = status->size_bytes;
    }
    if (!segment.size_bytes) co_return log_result<>{};
    if (*segment.size_bytes < entry.position) {
      if (outcome_.damage.empty())
        outcome_.damage = fmt::format("{} ends before position {}", segment.path, entry.position);
      co_return log_result<>{};
    }
    FilePtr file = segment.file.get_if_open();
    if (file == nullptr) {
      MOLDAU_CO_TRY(file, co_await segment.file.open(segment.path, runtime::OpenMode::read_write));
    }
    MOLDAU_CO_CHECK(co_await file->write_at(entry.position, {&entry.bytes, 1}));
    segment.size_bytes = std::max<uint64_t>(*segment.size_bytes, entry.position + entry.bytes.size());
    outcome_.bytes += entry.bytes.size();
    co_return log_result<>{};
  }

  OpenFiles open_files_;
  std::string log_dir_;
  FindMovedLog find_moved_;
  FilePtr journal_;
  Header header_;
  Bytes buffer_;
  uint64_t buffer_position_ = 0;
  std::map<std::pair<int64_t, std::string>, std::string> directories_;  // by token and name
  std::map<std::pair<int64_t, Offset>, Target> segments_;               // by token and base offset
  JournalReplay outcome_;
};

}  // namespace

task<log_result<JournalReplay>> replay_journal(runtime::FileSystem& files, std::string log_dir,
                                               FindMovedLog find_moved) {
  const std::string path = fmt::format("{}/{}", log_dir, journal_file);
  (void)co_await files.remove(path + ".tmp");
  const auto file = co_await files.open(path, runtime::OpenMode::read_write);
  if (!file && file.error().error_number == ENOENT) co_return JournalReplay{};
  if (!file) co_return fail(Error(file.error()));
  JournalReplayer replayer(files, log_dir, std::move(find_moved), *file);
  MOLDAU_CO_TRY(JournalReplay replay, co_await replayer.run());
  replay.is_complete = replay.damage.empty();
  if (replay.is_complete) {
    // Overwriting the header needs no free space, and is atomic, because the text fits into one sector.
    const Bytes header = journal_format::encode_header({});
    const ByteView parts[] = {header};
    MOLDAU_CO_CHECK(co_await (*file)->write_at(0, parts));
    MOLDAU_CO_CHECK(co_await (*file)->sync());
    MOLDAU_CO_CHECK(co_await (*file)->truncate(header.size()));
  } else {
    MOLDAU_CO_CHECK(co_await files.rename(path, path + ".damaged"));
  }
  MOLDAU_CO_CHECK(co_await files.sync_directory(log_dir));
  co_return replay;
}

task<bool> needs_replay(runtime::FileSystem& files, std::string log_dir) {
  const auto status = co_await files.status(fmt::format("{}/{}", log_dir, journal_file));
  co_return status && status->size_bytes != journal_format::block_bytes;
}

task<log_result<>> check_journal_version(runtime::FileSystem& files, std::string log_dir) {
  const auto file = co_await files.open(fmt::format("{}/{}", log_dir, journal_file), runtime::OpenMode::read);
  if (file) MOLDAU_CO_CHECK(co_await read_journal_header(**file));
  co_return log_result<>{};
}

}  // namespace moldau::storage
