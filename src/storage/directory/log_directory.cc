#include "storage/directory/log_directory.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json/parse.hpp>
#include <cerrno>
#include <ranges>

#include "base/crc32c.h"
#include "base/log.h"
#include "base/sidecar.h"
#include "storage/sidecar_versions.h"

namespace moldau::storage {

using protocol::ErrorCode;
using runtime::task;

namespace {

constexpr std::string_view lock_file = ".lock";
constexpr std::string_view clean_shutdown_file = ".kafka_cleanshutdown";
constexpr std::string_view metadata_topic = "__cluster_metadata";
constexpr uint64_t max_reserved_bytes = 64 * 1024 * 1024;
constexpr uint64_t max_ballast_bytes = 4 * 1024 * 1024;
constexpr std::string_view remote_index_cache = "remote-log-index-cache";

// Parses the broker epoch from a clean shutdown marker such as {"version":0,"brokerEpoch":19}. Older Kafka releases
// write an empty marker.
std::optional<int64_t> parse_broker_epoch(std::string_view text) {
  boost::system::error_code error;
  const boost::json::value marker = boost::json::parse(text, error);
  const boost::json::value* epoch = error ? nullptr : marker.find_pointer("/brokerEpoch", error);
  if (epoch == nullptr || !epoch->is_int64() || epoch->get_int64() < 0) return std::nullopt;
  return epoch->get_int64();
}

}  // namespace

static std::string_view file_name_of(Checkpoint checkpoint) {
  static constexpr std::string_view names[] = {recovery_point_file, log_start_file, cleaner_file, high_watermark_file};
  return names[std::to_underlying(checkpoint)];
}

static Ledger::Name checkpoint_key(const PartitionOffset& entry) { return {entry.topic, entry.partition}; }

std::optional<Offset> LogDirectory::StartupFiles::find(Checkpoint checkpoint, Ledger::Name name) const {
  const auto found = std::ranges::equal_range(checkpoints[std::to_underlying(checkpoint)], name, {}, checkpoint_key);
  return found.empty() ? std::nullopt : std::optional(std::max(found.back().offset, Offset(0)));
}

LogDirectory::LogDirectory(runtime::Environment& environment, DirectoryHealthPtr health)
    : environment_(environment), health_(std::move(health)), journal_(environment, health_) {}

task<log_result<std::unique_ptr<LogDirectory>>> LogDirectory::open(runtime::Environment& environment,
                                                                   std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  return open(environment, std::make_shared<DirectoryHealth>(std::move(path)));
}

task<log_result<std::unique_ptr<LogDirectory>>> LogDirectory::open(runtime::Environment& environment,
                                                                   DirectoryHealthPtr health) {
  std::unique_ptr<LogDirectory> directory(new LogDirectory(environment, std::move(health)));
  MOLDAU_CO_CHECK(co_await directory->load());
  co_return directory;
}

task<log_result<>> LogDirectory::load() {
  runtime::FileSystem& files = environment_.files();
  MOLDAU_CO_CHECK(co_await runtime::make_directories(files, path()));
  auto locked = co_await files.lock(fmt::format("{}/{}", path(), lock_file));
  if (!locked && locked.error().error_number == EWOULDBLOCK) {
    // The holder may be a process that cannot end because this disk hangs. Neither call changes anything, but the first
    // waits for a frozen file system, and the second for the device.
    (void)co_await files.create_directory(fmt::format("{}/{}", path(), lock_file));
    (void)co_await files.sync_directory(path());
    co_return fail(Error(
        ErrorCode::kafka_storage_error,
        fmt::format("{} is in use by another process, which holds {}/{}: stop that process or use another directory",
                    path(), path(), lock_file)));
  }
  if (!locked) co_return fail(Error(locked.error()));
  lock_ = std::move(*locked);

  MOLDAU_CO_TRY(const std::vector<runtime::DirectoryEntry> entries, co_await files.list(path()));
  MOLDAU_CO_CHECK(co_await check_sidecar_versions(
      files, path(), entries, [](const runtime::DirectoryEntry& entry) { return !entry.is_directory; }));
  MOLDAU_CO_CHECK(co_await check_journal_version(files, path()));
  was_empty_ = true;
  for (const runtime::DirectoryEntry& entry : entries) {
    if (entry.name != lock_file) was_empty_ = false;
    if (entry.name == loss_report_file) losses_.mark_present();
    if (!entry.is_directory || entry.name == remote_index_cache) continue;
    auto partition = parse_partition_directory(entry.name);
    if (!partition) {
      log_warning("ignoring {}/{}, which is not a partition directory (Apache Kafka would fail to start with it)",
                  path(), entry.name);
      continue;
    }
    if (partition->topic != metadata_topic) discovered_partitions_.push_back({entry.name, std::move(*partition)});
  }
  for (const Checkpoint checkpoint : all_checkpoints) {
    MOLDAU_CO_TRY(startup_.load()->checkpoints[std::to_underlying(checkpoint)],
                  co_await read_checkpoint(file_name_of(checkpoint)));
  }
  MOLDAU_CO_TRY(last_run_, co_await read_run_file(environment_, path()));
  MOLDAU_CO_CHECK(co_await read_clean_shutdown_marker());
  MOLDAU_CO_CHECK(co_await read_seal());
  const auto is_awake = [&sealed = seal()](const runtime::DirectoryEntry& entry) {
    const auto found = entry.is_directory ? parse_partition_directory(entry.name) : std::nullopt;
    const SealEntry* log = found ? sealed.find(found->topic, found->partition) : nullptr;
    return entry.is_directory && (log == nullptr || log->summary == nullptr);
  };
  co_return co_await check_sidecar_versions(files, path(), entries, is_awake);
}

task<log_result<>> LogDirectory::read_seal() {
  const std::string name = fmt::format("{}/{}", path(), seal_file);
  const auto text = co_await runtime::read_file(environment_.files(), name);
  if (!text && text.error().error_number == ENOENT) co_return log_result<>{};
  if (!text) co_return fail(Error(text.error()));
  std::optional<DirectorySeal> seal = decode_seal(as_text(*text));
  seal_state_ = seal ? SealState::current : SealState::corrupt;
  has_torn_seal_ = without_torn_addition(as_text(*text)).size() != text->size();
  DirectorySeal& sealed = startup_.load()->seal;
  if (seal)
    sealed = std::move(*seal);
  else
    log_error("{} is corrupt: using the checkpoints instead", name);
  // If the seal is not final, ignore the clean shutdown marker as stale: Moldau finalizes the seal before it writes the
  // marker, and a marker written by Apache Kafka would have a newer broker epoch than the seal.
  if (seal && !sealed.is_final && previous_broker_epoch_.value_or(-1) <= sealed.broker_epoch) {
    had_clean_shutdown_ = false;
    previous_broker_epoch_.reset();
  }
  co_return log_result<>{};
}

// Rewrites the seal with this run's broker epoch, or discards a stale seal. The seal is stale if another run, for
// example of Apache Kafka, has used the directory since the seal was written.
task<log_result<>> LogDirectory::renew_seal(int64_t previous_epoch) {
  if (seal_state_ != SealState::current) co_return log_result<>{};
  DirectorySeal& sealed = startup_.load()->seal;
  if (!is_seal_complete(previous_epoch))
    for (SealEntry& entry : sealed.entries) entry.summary = nullptr;
  sealed.is_final = false;
  if (sealed.broker_epoch != previous_epoch) {
    seal_state_ = SealState::none;
    // Keep the corruption flags of the stale seal: the intervening run may have crashed early in startup, without
    // repairing anything.
    std::erase_if(sealed.entries, [](const SealEntry& entry) { return !entry.log.corruption.needs_repair(); });
    for (SealEntry& entry : sealed.entries)
      entry.log = {.log_start = entry.log.log_start, .corruption = entry.log.corruption};
    sealed.broker_epoch = -1;
    co_return log_result<>{};
  }
  sealed.broker_epoch = broker_epoch_;
  auto written = co_await write_seal(sealed);
  if (!written && written.error().is_transient()) co_return log_result<>{};
  co_return written;
}

// A damaged last addition looks like a torn one, and may have said that a log is awake.
bool LogDirectory::is_seal_complete(std::optional<int64_t> previous_epoch) const {
  return seal_state_ == SealState::current && !has_torn_seal_ && !last_run_.had_failed_flush &&
         (!previous_epoch || seal().broker_epoch == previous_epoch);
}

// A log that the seal lacks gets its entry from the checkpoints, and a zero topic id, until it is opened. Without its
// log start offset, a log that cannot be opened in this run would later expose deleted records.
void LogDirectory::load_ledger() {
  const std::shared_ptr<const StartupFiles> startup = startup_.load();
  DirectorySeal known = startup->seal;
  for (const DiscoveredPartition& found : discovered_partitions_) {
    const auto& [topic, partition, kind] = found.partition;
    if (kind != PartitionDirectoryKind::live || startup->seal.find(topic, partition) != nullptr) continue;
    const auto offset = [&](Checkpoint file) { return startup->find(file, {topic, partition}).value_or(Offset(0)); };
    known.entries.push_back(
        {.topic = topic,
         .partition = partition,
         .log = {.recovery_point = offset(Checkpoint::recovery_points), .log_start = offset(Checkpoint::log_starts)}});
  }
  if (known.entries.size() > startup->seal.entries.size()) std::ranges::sort(known.entries, Ledger::ByName());
  // The cleaner's checkpoint has no checksum, so a current seal caps it. If it were too high, dirty records would be
  // treated as clean, and old values could outlive their tombstones.
  for (SealEntry& entry : known.entries) {
    const Offset listed =
        startup->find(Checkpoint::cleaner_offsets, {entry.topic, entry.partition}).value_or(Offset(0));
    entry.cleaner_offset = seal_state_ == SealState::current ? std::min(entry.cleaner_offset, listed) : listed;
  }
  std::vector<Ledger::Name> strangers;
  for (const PartitionOffset& entry : startup->checkpoints | std::views::join)
    if (known.find(entry.topic, entry.partition) == nullptr) strangers.push_back(checkpoint_key(entry));
  ledger_.load(std::move(known.entries), strangers);
}

std::optional<SealEntry> LogDirectory::startup_entry(const std::string& topic, int32_t partition) const {
  const std::shared_ptr<const StartupFiles> startup = startup_.load();
  const SealEntry* entry = startup->seal.find(topic, partition);
  return entry == nullptr ? std::nullopt : std::optional(*entry);
}

void LogDirectory::end_loading(const std::function<bool(Ledger::Name)>& may_still_open) {
  const std::shared_ptr<const StartupFiles> all = startup_.load();
  const auto kept = std::make_shared<StartupFiles>();
  std::ranges::copy_if(all->seal.entries, std::back_inserter(kept->seal.entries),
                       [&](const SealEntry& entry) { return may_still_open({entry.topic, entry.partition}); });
  for (size_t i = 0; i < all->checkpoints.size(); ++i)
    std::ranges::copy_if(all->checkpoints[i], std::back_inserter(kept->checkpoints[i]), may_still_open, checkpoint_key);
  startup_ = kept;
  discovered_partitions_ = std::vector<DiscoveredPartition>();
}

// --- writing the seal and the checkpoints ---

constexpr size_t seal_file_index = 4;  // in `replaced_ms_`
constexpr size_t max_inline_entries = 1000;

bool LogDirectory::is_due(size_t file) const {
  const size_t entries = ledger_.size();
  return entries <= max_inline_entries ||
         std::abs(environment_.wall_clock_ms() - replaced_ms_[file]) >= static_cast<int64_t>(entries);
}

static task<void> encode_entries(runtime::Environment& environment, const Ledger::Entries& entries, runtime::Job work) {
  if (entries.size() > max_inline_entries) co_return co_await environment.run_off_shard(std::move(work));
  work();
}

task<log_result<>> LogDirectory::write_seal(const DirectorySeal& seal) {
  broker_epoch_ = seal.broker_epoch;
  return replace_seal(encode_seal(seal));
}

task<log_result<>> LogDirectory::replace_seal(std::string file) {
  seal_on_disk_.reset();
  constexpr size_t min_growth_bytes = 4096;
  const SealOnDisk written{.size_bytes = file.size(),
                           .max_size_bytes = file.size() + std::max(file.size(), min_growth_bytes),
                           .crc = crc32c(as_bytes(file)),
                           .broker_epoch = broker_epoch_};
  MOLDAU_CO_CHECK(co_await replace_file(seal_file, to_bytes(file)));
  seal_on_disk_ = written;
  replaced_ms_[seal_file_index] = environment_.wall_clock_ms();
  co_return log_result<>{};
}

task<log_result<>> LogDirectory::update_seal(int64_t broker_epoch, bool is_final) {
  const runtime::Mutex::Guard lock = co_await seal_mutex_.lock();
  broker_epoch_ = broker_epoch;
  if (!std::exchange(are_logs_loaded_, true) && ledger_.size() != seal().entries.size()) seal_on_disk_.reset();
  MOLDAU_CO_CHECK(co_await write_seal_changes(is_final, is_due(seal_file_index)));
  const log_result<> ended = co_await journal_.end_recovery();
  if (!ended) health_->handle_error(ended.error());
  co_return ended;
}

// Without a seal of this run, the next startup trusts none. One that is written now would vouch for the manifests of
// logs that have not been checked.
task<log_result<>> LogDirectory::announce_logs() {
  const runtime::Mutex::Guard lock = co_await seal_mutex_.lock();
  if (!are_logs_loaded_ && !seal_on_disk_) co_return log_result<>{};
  co_return co_await write_seal_changes(false, false);
}

// A damaged last addition leaves the previous entries in force. So it holds only progress, and no finding is in an
// addition at all.
task<log_result<>> LogDirectory::write_seal_changes(bool is_final, bool may_prune) {
  if (is_offline()) co_return fail(health_->offline_error());
  co_await losses_.update();  // before the seal forgets the finding
  const Ledger::SealChanges changes = ledger_.take_seal_changes();
  const bool may_append = seal_on_disk_ && seal_on_disk_->broker_epoch == broker_epoch_ && !is_final &&
                          !changes.has_findings && !(changes.has_erasures && may_prune);
  if (may_append && changes.changed.empty()) co_return log_result<>{};
  std::string payload;
  if (may_append)
    for (const SealEntry& entry : changes.changed) append_seal_entry(payload, entry);
  if (may_append && seal_on_disk_->size_bytes + payload.size() <= seal_on_disk_->max_size_bytes) {
    log_result<bool> appended = co_await append_to_seal(payload);
    if (appended.value_or(false) && !changes.is_only_progress) appended = co_await append_to_seal("");
    if (!appended) health_->handle_error(appended.error());
    if (appended.value_or(false)) co_return log_result<>{};
  }
  const Ledger::Entries entries = ledger_.take_whole_seal();
  payload = encode_seal_header(broker_epoch_, is_final);
  co_await encode_entries(environment_, entries, [&, has_unchecked = are_logs_loaded_] {
    for (const auto& [entry, nothing] : entries)
      if (has_unchecked || !entry.topic_id.is_zero()) append_seal_entry(payload, entry);
    payload = encode_sidecar("seal", payload);
  });
  MOLDAU_CO_CHECK(co_await replace_seal(std::move(payload)));
  if (is_final) seal_on_disk_.reset();
  co_return log_result<>{};
}

// Returns false if somebody else has removed or changed the file.
task<log_result<bool>> LogDirectory::append_to_seal(std::string_view payload) {
  const auto file =
      co_await environment_.files().open(fmt::format("{}/{}", path(), seal_file), runtime::OpenMode::read_write);
  if (!file) co_return false;
  if (co_await (*file)->size() != seal_on_disk_->size_bytes) co_return false;
  const std::string text = encode_sidecar_addition(seal_on_disk_->crc, payload);
  const ByteView addition = as_bytes(text);
  MOLDAU_CO_CHECK(co_await (*file)->write_at(seal_on_disk_->size_bytes, {&addition, 1}));
  MOLDAU_CO_CHECK(co_await (*file)->sync());
  seal_on_disk_->size_bytes += addition.size();
  seal_on_disk_->crc = crc32c(addition, seal_on_disk_->crc);
  co_return true;
}

task<log_result<>> LogDirectory::write_checkpoint(Checkpoint checkpoint, std::vector<PartitionOffset> offsets) {
  return replace_file(file_name_of(checkpoint), encode_partition_offsets(offsets));
}

task<log_result<>> LogDirectory::update_checkpoints(std::span<const Checkpoint> checkpoints, Pace pace) {
  const runtime::Mutex::Guard lock = co_await checkpoint_mutex_.lock();
  std::bitset<4> wanted;
  for (const Checkpoint checkpoint : checkpoints) wanted.set(std::to_underlying(checkpoint));
  if (pace == Pace::periodic && !is_due(std::to_underlying(checkpoints.front()))) co_return log_result<>{};
  Ledger::CheckpointChanges changes = ledger_.take_checkpoint_changes(wanted);
  log_result<> written;
  for (const Checkpoint checkpoint : checkpoints) {
    if (!written || !changes.is_changed[std::to_underlying(checkpoint)]) continue;
    Bytes file;
    co_await encode_entries(environment_, changes.all, [&] {
      Offsets offsets;
      for (const auto& [entry, nothing] : changes.all)
        if (const auto offset = checkpointed_offset(entry, checkpoint))
          offsets.push_back({entry.topic, entry.partition, *offset});
      file = encode_partition_offsets(offsets);
    });
    written = co_await replace_file(file_name_of(checkpoint), std::move(file));
    changes.is_changed[std::to_underlying(checkpoint)] = !written;
    replaced_ms_[std::to_underlying(checkpoints.front())] = environment_.wall_clock_ms();
  }
  ledger_.end_checkpoint_write(changes.is_changed);
  co_return written;
}

// --- the run ---

bool LogDirectory::crashed_without_reboot(int64_t previous_epoch) const {
  return !had_clean_shutdown_ && last_run_.is_same_boot && last_run_.broker_epoch == previous_epoch;
}

std::string_view LogDirectory::last_shutdown() const {
  if (had_clean_shutdown_) return "clean";
  if (last_run_.had_failed_flush) return "failed_flush";
  return crashed_without_reboot_ ? "killed" : "unknown";
}

task<log_result<>> LogDirectory::remove_stale_run_file() {
  if (!last_run_.is_different_boot) co_return log_result<>{};
  MOLDAU_CO_CHECK(co_await remove_run_file(environment_.files(), path()));
  co_return log_result<>{};
}

task<log_result<>> LogDirectory::replay(FindMovedLog find_moved) {
  auto replayed = co_await replay_journal(environment_.files(), path(), std::move(find_moved));
  if (!replayed && replayed.error().is_disk_full())
    replayed.error().message +=
        ". The journal holds records that must be written there: free up space and restart the node";
  MOLDAU_CO_TRY(replay_, std::move(replayed));
  if (!replay_.is_complete) journal_.begin_recovery();
  if (!replay_.end_offsets.empty() || replay_.skipped_logs > 0)
    log_info("{}: replayed {} bytes of {} logs from the journal, and skipped {} that were closed or changed since",
             path(), replay_.bytes, replay_.end_offsets.size(), replay_.skipped_logs);
  if (!replay_.damage.empty())
    log_error("{}/{} cannot be replayed completely ({}), and has been renamed to {}.damaged; check the disk", path(),
              journal_file, replay_.damage, journal_file);
  co_return log_result<>{};
}

task<log_result<>> LogDirectory::begin_run(int64_t previous_epoch, int64_t current_epoch, bool trust_manifests,
                                           FindMovedLog find_moved) {
  broker_epoch_ = current_epoch;
  crashed_without_reboot_ = crashed_without_reboot(previous_epoch);
  co_await prepare_run_file();
  MOLDAU_CO_CHECK(co_await replay(std::move(find_moved)));
  MOLDAU_CO_CHECK(co_await renew_seal(previous_epoch));
  load_ledger();
  if (trust_manifests && seal_state_ == SealState::none) seal_state_ = SealState::corrupt;
  if (has_clean_shutdown_marker_) {
    // The marker describes the previous shutdown. Remove it before writing to any log, or a crash would be mistaken for
    // a clean shutdown.
    MOLDAU_CO_CHECK(co_await environment_.files().remove(fmt::format("{}/{}", path(), clean_shutdown_file)));
  }
  // Make a crashed process's renames durable, so that a later power loss cannot resurrect a log next to its
  // replacement.
  MOLDAU_CO_CHECK(co_await environment_.files().sync_directory(path()));
  if (had_clean_shutdown_) co_return log_result<>{};
  if (last_run_.had_failed_flush)
    log_warning("{}: a write or flush failed in the last run; verifying and rewriting unflushed data", path());
  else if (crashed_without_reboot_)
    log_info("{}: unclean shutdown without a reboot; checking only the log tails", path());
  else if (!was_empty_ && previous_epoch >= 0)  // not the first startup
    log_info("{}: unclean shutdown; recovering unflushed log segments", path());
  // Write the run file now, so that if this startup crashes too, the next startup still knows that the page cache is
  // intact. That only saves time, so a full disk is no reason to fail.
  if (!crashed_without_reboot_) co_return log_result<>{};
  if (const auto written = co_await write_run_file(environment_, path(), current_epoch); !written)
    if (Error error(written.error()); !error.is_disk_full()) co_return fail(std::move(error));
  co_return log_result<>{};
}

task<void> LogDirectory::prepare_run_file() {
  if (const auto opened = co_await keep_run_file_open(environment_.files(), health_); !opened)
    log_warning("{}: cannot open the run file that records log directory failures: {}", path(),
                opened.error().message());
}

task<log_result<>> LogDirectory::mark_running() {
  if (is_offline() || health_->needs_recovery()) co_return log_result<>{};
  auto written = co_await write_run_file(environment_, path(), broker_epoch_);
  if (written && is_offline())  // the directory went offline during the write
    written = co_await write_failed_flush(environment_.files(), path(), "while the logs were opened");
  if (!written) co_return fail(Error(written.error()));
  co_return log_result<>{};
}

task<log_result<>> LogDirectory::read_clean_shutdown_marker() {
  const std::string marker = fmt::format("{}/{}", path(), clean_shutdown_file);
  const auto text = co_await runtime::read_file(environment_.files(), marker, 4096);
  if (!text) {
    if (text.error().error_number == ENOENT) co_return log_result<>{};
    co_return fail(Error(text.error()));
  }
  has_clean_shutdown_marker_ = had_clean_shutdown_ = true;
  previous_broker_epoch_ = parse_broker_epoch(as_text(*text));
  co_return log_result<>{};
}

std::unique_ptr<LogDirectory> LogDirectory::offline(runtime::Environment& environment, DirectoryHealthPtr health,
                                                    const std::string& reason) {
  std::unique_ptr<LogDirectory> directory(new LogDirectory(environment, std::move(health)));
  directory->health_->set_offline(reason);
  return directory;
}

task<log_result<LogDirectory::Offsets>> LogDirectory::read_checkpoint(std::string_view file) {
  Offsets offsets;
  const std::string name = fmt::format("{}/{}", path(), file);
  const auto text = co_await runtime::read_file(environment_.files(), name);
  if (!text) {
    if (text.error().error_number != ENOENT) co_return fail(Error(text.error()));
    co_return offsets;
  }
  auto entries = decode_partition_offsets(*text);
  if (!entries) {
    log_error("ignoring malformed checkpoint file {}: {}", name, entries.error());
    co_return offsets;
  }
  if (!std::ranges::is_sorted(*entries, {}, checkpoint_key)) std::ranges::sort(*entries, {}, checkpoint_key);
  co_return std::move(*entries);
}

void LogDirectory::fill_log_options(LogOptions& options) const {
  options.environment = &environment_;
  options.health = health_;
  options.directory = path() + "/" + partition_directory_name(options.topic, options.partition);
  options.had_clean_shutdown = had_clean_shutdown_;
  options.crashed_without_reboot = crashed_without_reboot_;
  options.had_failed_flush = last_run_.had_failed_flush;
  const auto journaled = replay_.end_offsets.find(partition_directory_name(options.topic, options.partition));
  if (journaled != replay_.end_offsets.end()) options.journaled_end = journaled->second;
  if (!replay_.is_complete) options.lost_journal = &journal_;
  const std::shared_ptr<const StartupFiles> startup = startup_.load();
  const auto offset = [&](Checkpoint checkpoint) {
    return startup->find(checkpoint, {options.topic, options.partition}).value_or(Offset(0));
  };
  options.recovery_point = offset(Checkpoint::recovery_points);
  options.log_start_offset = offset(Checkpoint::log_starts);
  options.high_watermark = offset(Checkpoint::high_watermarks);
  options.cleaner_offset = offset(Checkpoint::cleaner_offsets);
  if (seal_state_ == SealState::corrupt) options.seal.emplace();
  const SealEntry* entry = startup->seal.find(options.topic, options.partition);
  // The seal entry of a log that has never been opened successfully has a zero topic id.
  const bool has_seal_entry = entry != nullptr && (entry->topic_id == options.topic_id || entry->topic_id.is_zero());
  if (has_seal_entry) options.seal = entry->log;
  if (seal_state_ != SealState::current) return;
  // Prefer the seal's offsets, because the checkpoints have no checksums and are never newer than the seal. A log
  // without a seal entry was created after the seal was written.
  options.seal = has_seal_entry ? entry->log : LogSeal{.active_segment = {.base_offset = no_offset}};
  options.recovery_point = options.seal->recovery_point;
  options.log_start_offset = options.seal->log_start;
  options.high_watermark = options.seal->high_watermark;
}

task<log_result<>> LogDirectory::replace_file(std::string_view file, Bytes contents) {
  if (is_offline()) co_return fail(health_->offline_error());
  auto written = co_await runtime::write_file_atomically(environment_.files(), fmt::format("{}/{}", path(), file),
                                                         std::move(contents));
  if (written) co_return log_result<>{};
  Error error(written.error());
  health_->handle_error(error);
  health_->require_recovery();
  co_return fail(std::move(error));
}

// The reserve is only a rule for our own appends, so another program can still take the last byte. The ballast is
// smaller than the reserve, so client records get none of it.
task<void> LogDirectory::adjust_ballast(runtime::DiskSpace space) {
  const uint64_t ballast_bytes = std::min(space.total_bytes / 200, max_ballast_bytes);
  const bool is_exhausted = space.free_bytes < ballast_bytes / 4;
  if (is_exhausted ? has_ballast_ == false : has_ballast_ == true || space.free_bytes < 4 * ballast_bytes) co_return;
  has_ballast_ = !is_exhausted;
  if (is_exhausted)
    log_warning("the disk of {} has only {} bytes left: releasing the space that {} holds for this case", path(),
                space.free_bytes, lock_file);
  const uint64_t size_bytes = is_exhausted ? 0 : ballast_bytes;
  if (lock_ != nullptr) co_await lock_->set_ballast(size_bytes);
}

task<void> LogDirectory::update_free_space() {
  co_await journal_.check_file();
  co_await losses_.update();
  const auto space = co_await environment_.files().space(path());
  if (!space) co_return;
  const auto reserved_bytes = static_cast<int64_t>(std::min(space->total_bytes / 100, max_reserved_bytes));
  const bool had_free_space = health_->has_free_space();
  health_->set_free_space(static_cast<int64_t>(std::min<uint64_t>(space->free_bytes, INT64_MAX)) - reserved_bytes);
  if (had_free_space && !health_->has_free_space())
    log_error(
        "log directory {} is full: {} bytes are free, of which {} are reserved for the node; rejecting produce "
        "requests",
        path(), space->free_bytes, reserved_bytes);
  else if (!had_free_space && health_->has_free_space())
    log_info("log directory {} is no longer full: {} bytes are free", path(), space->free_bytes);
  if (space->total_inodes > 0) {
    constexpr int64_t inodes_per_log = 8;
    const bool had_inodes = has_inodes_for_new_log();
    const auto reserved_inodes = static_cast<int64_t>(std::min<uint64_t>(space->total_inodes / 100, 10'000));
    new_logs_left_ =
        (static_cast<int64_t>(std::min<uint64_t>(space->free_inodes, INT64_MAX)) - reserved_inodes) / inodes_per_log;
    if (had_inodes && !has_inodes_for_new_log())
      log_error("log directory {} has only {} free inodes; rejecting new topics and first records", path(),
                space->free_inodes);
  }
  co_await adjust_ballast(*space);
}

log_result<> LogDirectory::reserve_inodes_for_new_log() {
  if (new_logs_left_-- > 0) return {};
  Error error(ErrorCode::kafka_storage_error, fmt::format("log directory {} has no free inodes for a new log", path()));
  error.io_error_number = ENOSPC;
  return fail(std::move(error));
}

task<log_result<>> LogDirectory::sync_all() {
  if (lock_file_ == nullptr) {
    MOLDAU_CO_TRY(lock_file_, co_await environment_.files().open(fmt::format("{}/{}", path(), lock_file),
                                                                 runtime::OpenMode::create));
  }
  const runtime::FilePtr file = lock_file_;
  MOLDAU_CO_CHECK(co_await file->sync_file_system());
  co_return log_result<>{};
}

task<log_result<>> LogDirectory::mark_clean_shutdown(int64_t broker_epoch) {
  if (health_->needs_recovery())
    co_return fail(Error(ErrorCode::kafka_storage_error, path() + " needs log recovery because a write failed"));
  // The clean shutdown marker implies that the indexes and snapshots written while closing the logs are durable, so
  // sync them first.
  if (auto synced = co_await sync_all(); !synced) {
    health_->handle_error(synced.error());
    co_return fail(std::move(synced.error()));
  }
  MOLDAU_CO_CHECK(co_await journal_.remove());
  // Remove the run file first: after a clean shutdown, another program may write to this directory, which would make
  // the run file stale.
  MOLDAU_CO_CHECK(co_await remove_run_file(environment_.files(), path()));
  co_return co_await replace_file(clean_shutdown_file,
                                  to_bytes(fmt::format("{{\"version\":0,\"brokerEpoch\":{}}}", broker_epoch)));
}

task<log_result<>> LogDirectory::renew_clean_shutdown(int64_t broker_epoch) {
  if (!had_clean_shutdown_) co_return log_result<>{};
  if (DirectorySeal& sealed = startup_.load()->seal; was_sealed() && !sealed.is_final) {
    sealed.is_final = true;
    MOLDAU_CO_CHECK(co_await write_seal(sealed));
  }
  co_return co_await mark_clean_shutdown(broker_epoch);
}

std::string LogDirectory::deletion_name(const std::string& topic, int32_t partition,
                                        PartitionDirectoryKind kind) const {
  const Uuid unique = runtime::random_uuid(environment_);
  return partition_directory_name(topic, partition, kind,
                                  fmt::format("{:016x}{:016x}", static_cast<uint64_t>(unique.most_significant),
                                              static_cast<uint64_t>(unique.least_significant)));
}

task<log_result<>> LogDirectory::rename(std::string from, std::string to) {
  const auto renamed = co_await environment_.files().rename(path() + "/" + from, path() + "/" + to);
  if (renamed) co_return log_result<>{};
  if (renamed.error().error_number != ENOENT) health_->handle_error(Error(renamed.error()));
  co_return fail(Error(renamed.error()));
}

task<void> LogDirectory::sync() {
  const auto synced = co_await environment_.files().sync_directory(path());
  if (!synced) health_->handle_error(Error(synced.error()));
}

task<log_result<>> LogDirectory::remove(std::string name) {
  auto removed = co_await runtime::remove_tree(environment_.files(), path() + "/" + name);
  if (removed || removed.error().error_number == ENOENT) co_return log_result<>{};
  Error error(removed.error());
  health_->handle_error(error);
  co_return fail(std::move(error));
}

}  // namespace moldau::storage
