#include "objects/object_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <cerrno>

#include "runtime/transfers.h"

namespace moldau::objects {

using runtime::io_result;
using runtime::IoError;
using runtime::task;

namespace {

// One directory holds all unfinished uploads, so that finding those of a crashed broker takes one listing.
constexpr std::string_view temporaries = ".moldau-uploads";
constexpr int64_t abandoned_after_ms = 3'600'000;
constexpr int64_t cleanup_interval_ms = 600'000;
constexpr uint64_t copy_chunk_bytes = 1 << 20;
constexpr int max_publish_attempts = 20;

// "a/b/" for "a/b/c" and "a/b/c/"; empty for "a".
std::string parent_of(std::string_view name) {
  if (name.ends_with('/')) name.remove_suffix(1);
  return std::string(name.substr(0, name.rfind('/') + 1));
}

runtime::FileSystem& files_of(runtime::Environment& environment) { return environment.transfers().mounted_files(); }

}  // namespace

bool is_absent(const IoError& error) {
  return error.error_number == ENOENT || error.error_number == ENOTDIR || error.error_number == EISDIR;
}

ObjectFiles::ObjectFiles(runtime::Environment& environment, std::string root)
    : environment_(environment), files_(files_of(environment)), root_(root.ends_with('/') ? root : root + "/") {}

io_result<> ObjectFiles::next_step() {
  ++steps_;
  if (is_stopped_) return fail(IoError{ECANCELED, "use", root_});
  return {};
}

task<io_result<>> ObjectFiles::check_root() {
  MOLDAU_CO_TRY(const runtime::FileStatus root, co_await files_.status(root_));
  if (!root.is_directory) co_return fail(IoError{ENOTDIR, "open", root_});
  co_return io_result<>{};
}

task<io_result<>> ObjectFiles::write(std::string name, Body body) {
  MOLDAU_CO_CHECK(co_await files_.create_directory(path_of(temporaries)));
  co_await remove_abandoned_temporaries();
  const std::string temporary = fmt::format("{}/{:016x}", path_of(temporaries), environment_.random());
  io_result<> outcome = co_await write_temporary(temporary, body);
  if (outcome) outcome = co_await publish(temporary, std::move(name));
  if (!outcome) (void)co_await files_.remove(temporary);
  co_return outcome;
}

task<io_result<>> ObjectFiles::write_temporary(std::string path, const Body& body) {
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await files_.open(std::move(path), runtime::OpenMode::create_new));
  const auto* const source = std::get_if<FilePrefix>(&body);
  const uint64_t size_bytes = source != nullptr ? source->size_bytes : std::get<Bytes>(body).size();
  Bytes buffer(source != nullptr ? std::min(size_bytes, copy_chunk_bytes) : 0);
  for (uint64_t position = 0; position < size_bytes; position += copy_chunk_bytes) {
    MOLDAU_CO_CHECK(next_step());
    const size_t count = std::min(size_bytes - position, copy_chunk_bytes);
    ByteView chunk;
    if (source != nullptr) {
      MOLDAU_CO_TRY(const size_t read, co_await source->file->read_once_at(position, std::span(buffer).first(count)));
      if (read < count) co_return fail(IoError{ENODATA, "read", source->file->path()});
      chunk = ByteView(buffer).first(count);
    } else {
      chunk = ByteView(std::get<Bytes>(body)).subspan(position, count);
    }
    MOLDAU_CO_CHECK(co_await file->write_at(position, {&chunk, 1}));
    // Bounds the dirty pages, and with them the duration of the last sync.
    if ((position / copy_chunk_bytes + 1) % 64 == 0) MOLDAU_CO_CHECK(co_await file->sync());
  }
  co_return co_await file->sync();
}

task<io_result<>> ObjectFiles::publish(std::string temporary, std::string name) {
  // A concurrent remove() may take an empty directory away until the file is in it.
  for (int attempt = 1;; ++attempt) {
    // One level at a time, so that the root of a share that was just unmounted is not created on the local disk.
    io_result<> moved;
    for (size_t end = name.find('/'); moved && end != std::string::npos; end = name.find('/', end + 1))
      moved = co_await files_.create_directory(path_of(name.substr(0, end)));
    if (moved) moved = co_await files_.rename(temporary, path_of(name));
    if (moved) break;
    if (moved.error().error_number != ENOENT || attempt == max_publish_attempts) co_return moved;
  }
  // Sync every ancestor: whoever created one may not have synced it yet.
  while (!name.empty()) {
    name = parent_of(name);
    MOLDAU_CO_CHECK(co_await files_.sync_directory(path_of(name)));
  }
  co_return io_result<>{};
}

// Other brokers upload through the same directory, so only age tells that a file is abandoned. A wrong guess merely
// fails an upload.
task<void> ObjectFiles::remove_abandoned_temporaries() {
  const int64_t now_ms = environment_.uptime_ms();
  if (now_ms < next_cleanup_uptime_ms_) co_return;
  next_cleanup_uptime_ms_ = now_ms + cleanup_interval_ms;
  const auto entries = co_await files_.list(path_of(temporaries));
  if (!entries) co_return;
  for (const runtime::DirectoryEntry& entry : *entries) {
    const std::string path = path_of(temporaries) + "/" + entry.name;
    const auto found = co_await files_.status(path);
    if (found && found->modified_ms < environment_.wall_clock_ms() - abandoned_after_ms)
      (void)co_await files_.remove(path);
  }
}

task<io_result<Bytes>> ObjectFiles::read(std::string name, ByteRange range) {
  MOLDAU_CO_TRY(const runtime::FilePtr file, co_await files_.open(path_of(name), runtime::OpenMode::read));
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  Bytes bytes;
  if (range.position >= size_bytes) co_return bytes;
  const size_t count = std::min(range.size_bytes, size_bytes - range.position);
  if (count > copy_chunk_bytes) co_await environment_.run_low_priority([&] { bytes.resize(count); });  // page faults
  bytes.resize(count);
  MOLDAU_CO_TRY(const size_t read, co_await file->read_at(range.position, bytes));
  if (read < count) co_return fail(IoError{ENODATA, "read", file->path()});
  co_return bytes;
}

task<io_result<runtime::FileStatus>> ObjectFiles::status(std::string name) {
  MOLDAU_CO_TRY(const runtime::FileStatus found, co_await files_.status(path_of(name)));
  if (found.is_directory) co_return fail(IoError{EISDIR, "open", path_of(name)});
  co_return found;
}

task<io_result<std::vector<runtime::DirectoryEntry>>> ObjectFiles::entries_of(std::string directory) {
  MOLDAU_CO_CHECK(next_step());
  auto entries = co_await files_.list(path_of(directory));
  if (!entries && is_absent(entries.error())) co_return std::vector<runtime::DirectoryEntry>();
  if (!entries) co_return entries;
  // NFS renames a removed file to .nfsXXXX while it is open.
  std::erase_if(*entries, [](const runtime::DirectoryEntry& entry) {
    return entry.name == temporaries || (!entry.is_directory && entry.name.starts_with(".nfs"));
  });
  if (directory.empty()) std::erase_if(*entries, [](const auto& entry) { return entry.name == "lost+found"; });
  co_return entries;
}

task<io_result<bool>> ObjectFiles::has_files(std::string directory) {
  MOLDAU_CO_TRY(const auto entries, co_await entries_of(directory));
  for (const runtime::DirectoryEntry& entry : entries) {
    if (!entry.is_directory) co_return true;
    MOLDAU_CO_TRY(const bool found, co_await has_files(directory + entry.name + "/"));
    if (found) co_return true;
  }
  co_return false;
}

task<io_result<>> ObjectFiles::collect(std::string prefix, ListDepth depth, Listing& listing) {
  const std::string directory = prefix.substr(0, prefix.rfind('/') + 1);
  MOLDAU_CO_TRY(const auto entries, co_await entries_of(directory));
  for (const runtime::DirectoryEntry& entry : entries) {
    const std::string name = directory + entry.name;
    if (!name.starts_with(prefix)) continue;
    if (!entry.is_directory) {
      MOLDAU_CO_CHECK(next_step());
      const auto found = co_await status(name);
      if (found) listing.objects.push_back({name, found->size_bytes, found->modified_ms});
      if (!found && !is_absent(found.error())) co_return fail(found.error());
    } else if (depth == ListDepth::recursive) {
      MOLDAU_CO_CHECK(co_await collect(name + "/", depth, listing));
    } else {
      MOLDAU_CO_TRY(const bool is_used, co_await has_files(name + "/"));
      if (is_used) listing.prefixes.push_back(name + "/");
    }
  }
  co_return io_result<>{};
}

task<io_result<Listing>> ObjectFiles::list(std::string prefix, ListDepth depth) {
  Listing listing;
  MOLDAU_CO_CHECK(co_await check_root());
  MOLDAU_CO_CHECK(co_await collect(std::move(prefix), depth, listing));
  MOLDAU_CO_CHECK(co_await check_root());  // a root that vanished meanwhile must not look empty
  co_return listing;
}

task<io_result<>> ObjectFiles::remove(std::string name) {
  const io_result<> removed = co_await files_.remove(path_of(name));
  if (!removed) {
    const int error = removed.error().error_number;
    if (error != ENOENT && error != ENOTDIR && error != ENOTEMPTY) co_return removed;
    MOLDAU_CO_CHECK(co_await check_root());
    if (error != ENOENT) co_return io_result<>{};
  }
  // The trailing slash keeps remove() from unlinking a symbolic link to a directory.
  std::string directory = parent_of(name);
  while (!directory.empty()) {
    const io_result<> pruned = co_await files_.remove(path_of(directory));
    if (!pruned && pruned.error().error_number != ENOENT) break;
    directory = parent_of(directory);
  }
  // Make the removal durable in the innermost directory that still exists.
  while (true) {
    const io_result<> synced = co_await files_.sync_directory(path_of(directory));
    if (synced || directory.empty() || !is_absent(synced.error())) co_return synced;
    directory = parent_of(directory);
  }
}

}  // namespace moldau::objects
