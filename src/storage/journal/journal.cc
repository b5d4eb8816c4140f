#include "storage/journal/journal.h"

#include <algorithm>
#include <cerrno>

#include "base/log.h"
#include "storage/file_names.h"
#include "storage/run_file.h"

namespace moldau::storage {

using runtime::FilePtr;
using runtime::io_result;
using runtime::Shard;
using runtime::task;

namespace {

constexpr uint64_t min_journal_bytes = 4 * journal_format::block_bytes;
constexpr size_t max_round_bytes = 16 << 20;
constexpr uint64_t allocation_step_sectors = 2048;
constexpr int64_t allocation_retry_us = 60'000'000;
constexpr int write_back_concurrency = 2;  // more would make the rounds queue behind them in the disk

// A round waits this long after its first entry, because each costs device operations and thread switches, however
// little it holds. That applies for some rounds after one that served several logs, so a producer that is alone never
// waits.
constexpr int64_t gathering_us = 1600;
constexpr Journal::Round gathering_rounds = 16;

task<io_result<>> flush_segment_file(runtime::FileSystem& files, std::string path) {
  const auto file = co_await files.open(path, runtime::OpenMode::read_write);
  if (file) co_return co_await (*file)->sync();
  io_result<> outcome = fail(file.error());
  for (int parents = 0; parents < 2 && !outcome && outcome.error().error_number == ENOENT; ++parents) {
    path.resize(path.rfind('/'));
    outcome = co_await files.sync_directory(path);
  }
  co_return outcome;
}

task<> flush_next_files(runtime::FileSystem& files, std::vector<std::string>& paths, io_result<>& outcome) {
  while (outcome && !paths.empty()) {
    std::string path = std::move(paths.back());
    paths.pop_back();
    const io_result<> flushed = co_await flush_segment_file(files, std::move(path));
    if (!flushed && (outcome || outcome.error().is_resource_exhausted())) outcome = flushed;
  }
}

}  // namespace

task<io_result<>> flush_segment_files(runtime::FileSystem& files, std::vector<std::string> paths, int concurrency) {
  io_result<> outcome;
  runtime::Scope flushes;
  for (int i = 0; i < concurrency; ++i) flushes.spawn(flush_next_files(files, paths, outcome));
  co_await flushes.join();
  co_return outcome;
}

Journal::Host::Host(MetricRegistry& metrics, const std::string& directory)
    : rounds(metrics.counter("moldau_journal_rounds_total", "Writes to the journal, each with one flush.",
                             {{"directory", directory}})),
      bytes(metrics.counter("moldau_journal_bytes_total", "Bytes written to the journal.", {{"directory", directory}})),
      write_backs(metrics.counter("moldau_journal_write_backs_total",
                                  "Times that the segments were flushed to make room in the journal.",
                                  {{"directory", directory}})),
      overflows(metrics.counter("moldau_journal_overflows_total", "Commits for which the journal had no room.",
                                {{"directory", directory}})),
      round_latency(metrics.histogram("moldau_journal_round_seconds", "Duration of a write to the journal.",
                                      {{"directory", directory}})) {}

// --- the file ---

bool Journal::prepare(Host& host, uint64_t max_bytes) {
  if (health_->is_offline()) return false;
  const auto [exists, is_due] = state_.with([](State& state) {
    const bool may_allocate = !state.is_recovering && state.next_allocation_us <= Shard::current().now_us();
    if (may_allocate) state.next_allocation_us = INT64_MAX;
    return std::pair(state.file != nullptr, may_allocate);
  });
  if (is_due) host.scope.spawn(allocate(max_bytes));
  return exists;
}

task<> Journal::allocate(uint64_t max_bytes) {
  const std::string temporary_path = path() + ".tmp";
  const log_result<> created = co_await create_file(temporary_path, max_bytes);
  if (created) co_return;
  (void)co_await environment_.files().remove(temporary_path);
  health_->handle_error(created.error());
  if (!health_->is_offline())
    log_warning("{}: cannot create the journal, so each log is flushed separately for now: {}", health_->path(),
                created.error().message);
  state_.with([](State& state) { state.next_allocation_us = Shard::current().now_us() + allocation_retry_us; });
}

// Every sector is written now, so that a round changes no metadata of the file system.
task<log_result<>> Journal::create_file(std::string temporary_path, uint64_t max_bytes) {
  using namespace journal_format;  // NOLINT(google-build-using-namespace)
  runtime::FileSystem& files = environment_.files();
  MOLDAU_CO_TRY(const runtime::DiskSpace space, co_await files.space(health_->path()));
  const uint64_t size_bytes = std::min(max_bytes, space.free_bytes / 8);
  if (size_bytes < min_journal_bytes) co_return fail(health_->full_error());
  const Header header{.checksum_seed = static_cast<uint32_t>(environment_.random()),
                      .sector_count = (size_bytes / block_bytes - 1) * (block_bytes / sector_bytes)};
  MOLDAU_CO_TRY(FilePtr file, co_await files.open(temporary_path, runtime::OpenMode::truncate));
  const Bytes first_block = encode_header(header);
  MOLDAU_CO_CHECK(co_await file->write_through_at(0, first_block));
  const Bytes unused = encode_unused_sectors(header, std::min(header.sector_count, allocation_step_sectors));
  for (uint64_t position = block_bytes; position < header.file_bytes(); position += unused.size())
    MOLDAU_CO_CHECK(co_await file->write_through_at(
        position, ByteView(unused).first(std::min<uint64_t>(unused.size(), header.file_bytes() - position))));
  MOLDAU_CO_CHECK(co_await files.rename(temporary_path, path()));
  MOLDAU_CO_CHECK(co_await files.sync_directory(health_->path()));
  MOLDAU_CO_TRY(file, co_await files.open(path(), runtime::OpenMode::read_write));  // so that errors name it
  state_.with([&](State& state) {
    state.file = std::move(file);
    state.header = header;
    state.next_sector = state.first_needed_sector = header.sector_count;
  });
  co_return log_result<>{};
}

void Journal::begin_recovery() {
  state_.with([](State& state) { state.is_recovering = true; });
}

bool Journal::keep_token(std::string path) {
  return state_.with([&](State& state) {
    if (state.is_recovering) state.kept_tokens.push_back(std::move(path));
    return state.is_recovering;
  });
}

task<log_result<>> Journal::end_recovery() {
  std::vector<std::string> tokens = state_.with([](State& state) {
    state.is_recovering = false;
    return std::exchange(state.kept_tokens, {});
  });
  for (const std::string& token : tokens) {
    const auto removed = co_await environment_.files().remove(token);
    if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  }
  MOLDAU_CO_CHECK(co_await flush_segment_files(environment_.files(), std::move(tokens), write_back_concurrency));
  co_return log_result<>{};
}

task<> Journal::check_file() {
  const auto is_in_use = [](State& state) { return state.file != nullptr; };
  if (!state_.with(is_in_use)) co_return;
  const auto status = co_await environment_.files().status(path());
  if (!status && status.error().error_number == ENOENT && state_.with(is_in_use))
    health_->set_offline(path() +
                         " was deleted while it held acknowledged records. Restart the node, but not the machine");
}

task<log_result<>> Journal::remove() {
  state_.with([](State& state) { state = {}; });
  const auto removed = co_await environment_.files().remove(path());
  if (!removed && removed.error().error_number != ENOENT) co_return fail(Error(removed.error()));
  co_return log_result<>{};
}

// --- rounds ---

std::optional<Journal::Round> Journal::try_append(Host& host, const JournalEntry& entry, uint64_t& listing) {
  const auto round = state_.with([&](State& state) -> std::optional<Round> {
    const size_t size_bytes = state.payload.size() + journal_format::encoded_size(entry);
    const uint64_t end_sector = state.next_sector + journal_format::sectors_for(size_bytes);
    if (size_bytes > max_round_bytes || end_sector - state.first_needed_sector > state.header.sector_count)
      return std::nullopt;
    if (std::exchange(state.last_token, entry.token) != entry.token && !state.payload.empty())
      state.gathers_until = state.open_round + gathering_rounds;
    if (state.payload.empty()) state.first_entry_us = Shard::current().now_us();
    journal_format::append_entry(state.payload, entry);
    if (std::exchange(listing, state.listing) != state.listing)
      state.dirty_segments.push_back(
          file_path(fmt::format("{}/{}", health_->path(), entry.log_name), entry.base_offset, FileKind::log));
    return state.open_round;
  });
  if (round) return round;
  host.overflows.add();
  write_back_if(host, true);
  return std::nullopt;
}

task<log_result<>> Journal::commit(Host& host, Round round) {
  struct Awaiter : std::suspend_always {
    runtime::Guarded<State>& guarded;
    Round round;

    bool await_suspend(std::coroutine_handle<> caller) {
      return guarded.with([&](State& state) {
        if (state.durable_round >= round || state.has_failed) return false;
        state.waiters.push_back({round, &Shard::current(), caller});
        return true;
      });
    }
  };
  const bool must_write = state_.with([](State& state) {
    return !state.payload.empty() && !state.has_failed && !std::exchange(state.is_writing, true);
  });
  if (must_write) host.scope.spawn(write_rounds(host));
  co_await Awaiter{{}, state_, round};
  if (health_->is_offline()) co_return fail(health_->offline_error());
  co_return log_result<>{};
}

task<> Journal::write_rounds(Host& host) {
  Shard& shard = Shard::current();
  for (bool has_more = true; has_more;) {
    const int64_t due_us = state_.with(
        [](State& state) { return state.open_round < state.gathers_until ? state.first_entry_us + gathering_us : 0; });
    if (shard.read_clock_us() < due_us) co_await host.scope.sleep_until(due_us);
    const int64_t started_us = shard.read_clock_us();
    const io_result<> written = co_await write_round(host);
    if (!written) co_await record_failed_flush(environment_.files(), health_, written.error().message());
    host.round_latency.record_us(shard.read_clock_us() - started_us);
    const bool is_half_full = state_.with([&](State& state) {
      state.has_failed = !written;
      if (written) state.durable_round = state.open_round - 1;
      std::erase_if(state.waiters, [&](const Waiter& waiter) {
        if (written && waiter.round > state.durable_round) return false;
        waiter.shard->post([coroutine = waiter.coroutine] { coroutine.resume(); });
        return true;
      });
      return state.next_sector - state.first_needed_sector >= state.header.sector_count / 2;
    });
    write_back_if(host, is_half_full);
    has_more = state_.with([](State& state) { return state.is_writing = !state.payload.empty() && !state.has_failed; });
  }
}

task<io_result<>> Journal::write_round(Host& host) {
  Bytes payload;
  const auto [file, header, start, first_needed] = state_.with([&](State& state) {
    payload.swap(state.payload);
    state.payload.reserve(std::min<size_t>(payload.size(), 64 << 10));
    ++state.open_round;
    const uint64_t end = state.next_sector + journal_format::sectors_for(payload.size());
    return std::tuple(state.file, state.header, std::exchange(state.next_sector, end), state.first_needed_sector);
  });
  const Bytes sectors = journal_format::encode_round(header, start, first_needed, payload);
  host.rounds.add();
  host.bytes.add(sectors.size());
  const uint64_t position = header.position_of(start);
  const size_t first_part_bytes = std::min<uint64_t>(sectors.size(), header.file_bytes() - position);
  MOLDAU_CO_CHECK(co_await file->write_through_at(position, ByteView(sectors).first(first_part_bytes)));
  if (first_part_bytes == sectors.size()) co_return io_result<>{};
  co_return co_await file->write_through_at(header.position_of(0), ByteView(sectors).subspan(first_part_bytes));
}

// --- write-back ---

void Journal::write_back_if(Host& host, bool is_due) {
  const auto claim = [](State& state) {
    return state.next_sector > state.first_needed_sector && !std::exchange(state.is_writing_back, true);
  };
  if (is_due && !health_->is_offline() && state_.with(claim)) host.scope.spawn(write_back(host));
}

// The bytes of an entry are in the segment's page cache before the entry is appended, so one flush of each segment
// covers all rounds that have begun.
task<> Journal::write_back(Host& host) {
  std::vector<std::string> paths;
  const uint64_t next_sector = state_.with([&](State& state) {
    paths.swap(state.dirty_segments);
    ++state.listing;
    return state.next_sector;
  });
  std::ranges::sort(paths);
  paths.erase(std::ranges::unique(paths).begin(), paths.end());
  const auto flushed = co_await flush_segment_files(environment_.files(), paths, write_back_concurrency);
  if (!flushed && !flushed.error().is_resource_exhausted())
    co_await record_failed_flush(environment_.files(), health_, flushed.error().message());
  // After another flush has failed, these may have succeeded without writing anything.
  const bool is_done = flushed && !health_->is_offline();
  if (is_done) host.write_backs.add();
  state_.with([&](State& state) {
    state.is_writing_back = false;
    if (is_done)
      state.first_needed_sector = next_sector;
    else
      state.dirty_segments.insert(state.dirty_segments.end(), paths.begin(), paths.end());
  });
}

}  // namespace moldau::storage
