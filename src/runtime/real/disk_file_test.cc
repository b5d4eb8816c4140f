#include "runtime/real/disk_file.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>

#include "runtime/real/test_world.h"

namespace moldau::runtime::real {
namespace {

task<std::string> read_as_string(FileSystem& files, std::string path) {
  auto contents = co_await read_file(files, std::move(path));
  if (!contents) co_return contents.error().message();
  co_return std::string(as_text(*contents));
}

TEST(DiskFile, writes_parts_consecutively_and_reads_them_back) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    const FilePtr file = *co_await files.open(directory / "a", OpenMode::create_new);
    const ByteView parts[] = {as_bytes("hello"), {}, as_bytes(", "), as_bytes("world")};
    EXPECT_TRUE(co_await file->write_at(3, parts));
    EXPECT_EQ(*co_await file->size(), 15u);
    Bytes read_back(64);
    EXPECT_EQ(*co_await file->read_at(3, read_back), 12u);  // short read at EOF
    EXPECT_EQ(as_text(ByteView(read_back).first(12)), "hello, world");
    EXPECT_EQ(*co_await file->read_at(15, read_back), 0u);
    Bytes blocking_buffer(64);
    EXPECT_EQ(*file->read_blocking(3, blocking_buffer), 12u);
    EXPECT_EQ(as_text(ByteView(blocking_buffer).first(12)), "hello, world");
    EXPECT_EQ(*file->read_blocking(15, blocking_buffer), 0u);
    EXPECT_TRUE(co_await file->sync());
    EXPECT_TRUE(co_await file->truncate(5));
    EXPECT_EQ(co_await read_as_string(files, directory / "a"), std::string("\0\0\0he", 5));
  });
}

TEST(DiskFile, writes_more_parts_than_fit_in_one_syscall) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    const FilePtr file = *co_await files.open(directory / "a", OpenMode::create);
    std::vector<ByteView> parts(1000, as_bytes("abc"));
    EXPECT_TRUE(co_await file->write_at(0, parts));
    std::string expected;
    for (int i = 0; i < 1000; ++i) expected += "abc";
    EXPECT_EQ(co_await read_as_string(files, directory / "a"), expected);
  });
}

TEST(DiskFile, large_transfers_use_an_io_thread) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open(directory / "a", OpenMode::create);
    Bytes large(9u << 20);
    for (size_t i = 0; i < large.size(); ++i) large[i] = static_cast<std::byte>(i * 31 >> 7);
    const ByteView parts[] = {ByteView(large).first(12345), ByteView(large).subspan(12345)};
    EXPECT_TRUE(co_await file->write_at(0, parts));
    Bytes read_back(large.size() + 1);
    EXPECT_EQ(*co_await file->read_at(0, read_back), large.size());
    read_back.resize(large.size());
    EXPECT_EQ(read_back, large);
    Bytes blocking_buffer(large.size() + 1);
    EXPECT_EQ(*file->read_blocking(0, blocking_buffer), large.size());
    blocking_buffer.resize(large.size());
    EXPECT_EQ(blocking_buffer, large);
  });
}

TEST(DiskFile, read_once_does_not_pollute_page_cache) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open(directory / "a", OpenMode::create);
    const Bytes contents(1 << 20, std::byte{7});
    const ByteView parts[] = {contents};
    EXPECT_TRUE(co_await file->write_at(0, parts));
    EXPECT_TRUE(co_await file->sync());
    const auto& disk_file = dynamic_cast<const DiskFile&>(*file);
    EXPECT_EQ(posix_fadvise(file->native_handle(), 0, 0, POSIX_FADV_DONTNEED), 0);
    const bool can_inspect_cache =
        disk_file.cached_pages(0, contents.size()) == 0;  // not tmpfs, and cachestat is available
    Bytes read_back(256 << 10);
    EXPECT_EQ(*co_await file->read_once_at(0, read_back), read_back.size());
    EXPECT_TRUE(equal(read_back, ByteView(contents).first(read_back.size())));
    if (can_inspect_cache) EXPECT_EQ(disk_file.cached_pages(0, contents.size()), 0U);
    EXPECT_EQ(*co_await file->read_at(512 << 10, read_back), read_back.size());
    EXPECT_EQ(*co_await file->read_once_at(512 << 10, read_back), read_back.size());
    if (can_inspect_cache)
      EXPECT_GE(*disk_file.cached_pages(512 << 10, read_back.size()),
                read_back.size() / static_cast<size_t>(getpagesize()));
  });
}

// Creates a file filled with the byte 7 and evicts it from the page cache.
task<FilePtr> make_cold_file(Environment& environment, std::string path, size_t size_bytes) {
  FilePtr file = *co_await environment.files().open(path, OpenMode::create);
  const Bytes contents(size_bytes, std::byte{7});
  const ByteView parts[] = {contents};
  EXPECT_TRUE(co_await file->write_at(0, parts));
  EXPECT_TRUE(co_await file->sync());
  EXPECT_EQ(posix_fadvise(file->native_handle(), 0, 0, POSIX_FADV_DONTNEED), 0);
  co_return file;
}

// Whether the file was verifiably evicted from the page cache. False on tmpfs, or if cachestat is unavailable.
bool is_evicted_from_cache(const DiskFile& file) { return file.cached_pages(0, 1) == 0; }

TEST(DiskFile, prefetch_caches_range_up_to_eof) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    constexpr size_t size = 1 << 20;
    const FilePtr file = co_await make_cold_file(environment, directory / "a", size);
    auto& disk_file = dynamic_cast<DiskFile&>(*file);
    if (!is_evicted_from_cache(disk_file)) co_return;
    co_await disk_file.prefetch(100'000, 256 << 10);
    EXPECT_TRUE(disk_file.is_cached(100'000, 256 << 10));
    EXPECT_FALSE(disk_file.is_cached(0, size));
    co_await disk_file.prefetch(900'000, 1 << 20);
    EXPECT_TRUE(disk_file.is_cached(900'000, size - 900'000));
  });
}

TEST(DiskFile, page_with_read_in_flight_is_not_cached) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    constexpr uint64_t range = 256 << 10;  // the size of one sendfile call
    constexpr uint64_t size = 128 * range;
    const FilePtr file = co_await make_cold_file(environment, directory / "a", size);
    const auto& disk_file = dynamic_cast<const DiskFile&>(*file);
    if (!is_evicted_from_cache(disk_file)) co_return;
    Bytes read_back(range);
    for (uint64_t position = 0; position < size; position += range) {
      EXPECT_EQ(posix_fadvise(file->native_handle(), static_cast<off_t>(position), range, POSIX_FADV_WILLNEED), 0);
      bool is_cached = false;
      for (int attempt = 0; attempt < 100'000 && !is_cached; ++attempt)
        is_cached = disk_file.is_cached(position, range);
      if (is_cached) EXPECT_EQ(disk_file.read_cached(position, read_back), range) << "at " << position;
    }
  });
}

TEST(DiskFile, reads_data_evicted_from_page_cache) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    const Bytes contents(200'000, std::byte{7});
    const FilePtr file = co_await make_cold_file(environment, directory / "a", contents.size());
    Bytes read_back(contents.size());
    EXPECT_EQ(*co_await file->read_at(0, read_back), contents.size());
    EXPECT_EQ(read_back, contents);
  });
}

TEST(DiskFileSystem, honors_open_modes) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    const std::string path = directory / "a";
    EXPECT_EQ((co_await files.open(path, OpenMode::read_write)).error().error_number, ENOENT);
    const ByteView text[] = {as_bytes("text")};
    EXPECT_TRUE(co_await (*co_await files.open(path, OpenMode::create))->write_at(0, text));
    EXPECT_TRUE(co_await (*co_await files.open(path, OpenMode::create))->write_at(4, text));
    EXPECT_EQ(co_await read_as_string(files, path), "texttext");
    EXPECT_TRUE(co_await (*co_await files.open(path, OpenMode::read_write))->write_at(8, text));
    EXPECT_EQ(co_await read_as_string(files, path), "texttexttext");
    EXPECT_TRUE(co_await files.open(path, OpenMode::truncate));
    EXPECT_EQ(co_await read_as_string(files, path), "");
    EXPECT_EQ((co_await files.open(directory / "missing/a", OpenMode::create)).error(),
              (IoError{ENOENT, "open", directory / "missing/a"}));
  });
}

TEST(DiskFileSystem, restricts_private_files_to_owner) {
  namespace fs = std::filesystem;
  TemporaryDirectory directory;
  const auto environment =
      make_real_environment({.is_private = [](std::string_view path) { return path.ends_with("secret"); }});
  environment->run([&]() -> task<void> {
    constexpr auto world_readable = fs::perms::group_read | fs::perms::others_read;
    const auto permissions = [&](const char* name) { return fs::status(directory / name).permissions(); };
    FileSystem& files = environment->files();
    EXPECT_TRUE(co_await files.open(directory / "records", OpenMode::create));
    EXPECT_TRUE(co_await files.open(directory / "secret", OpenMode::create));
    EXPECT_NE(permissions("records") & world_readable, fs::perms::none);
    EXPECT_EQ(permissions("secret") & world_readable, fs::perms::none);
    fs::permissions(directory / "secret", world_readable, fs::perm_options::add);  // as left by an older version
    EXPECT_TRUE(co_await files.open(directory / "secret", OpenMode::read));
    EXPECT_EQ(permissions("secret") & world_readable, fs::perms::none);
  });
}

TEST(DiskFile, errors_include_operation_path_and_errno) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    EXPECT_EQ((co_await files.open(directory / "missing", OpenMode::read)).error(),
              (IoError{ENOENT, "open", directory / "missing"}));
    EXPECT_EQ((co_await files.open(directory.path(), OpenMode::read)).error().error_number, EISDIR);
    EXPECT_TRUE(co_await files.open(directory / "a", OpenMode::create_new));
    EXPECT_EQ((co_await files.open(directory / "a", OpenMode::create_new)).error().error_number, EEXIST);
    const FilePtr file = *co_await files.open(directory / "a", OpenMode::read);
    const ByteView parts[] = {as_bytes("x")};
    EXPECT_EQ((co_await file->write_at(0, parts)).error(), (IoError{EBADF, "write", directory / "a"}));
    EXPECT_EQ((co_await files.remove(directory / "missing")).error().error_number, ENOENT);
    EXPECT_EQ((co_await files.sync_directory(directory / "missing")).error().error_number, ENOENT);
    EXPECT_EQ((co_await files.status(directory / "missing")).error().error_number, ENOENT);
  });
}

TEST(DiskFileSystem, lists_renames_removes_and_stats) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    EXPECT_EQ((co_await files.create_directory(directory / "t-0/inner")).error().error_number, ENOENT);
    EXPECT_TRUE(co_await make_directories(files, directory / "t-0/inner"));
    EXPECT_TRUE(co_await files.create_directory(directory / "t-0/inner"));
    EXPECT_TRUE(co_await write_file_atomically(files, directory / "t-0/b", to_bytes("12345")));
    EXPECT_TRUE(co_await files.rename(directory / "t-0/b", directory / "t-0/a"));
    EXPECT_TRUE(co_await files.sync_directory(directory / "t-0"));
    EXPECT_TRUE(co_await files.set_modified_ms(directory / "t-0/a", 1'700'000'000'123));
    const auto entries = *co_await files.list(directory / "t-0");
    EXPECT_EQ(entries.size(), 2u);
    EXPECT_EQ(entries[0].name, "a");
    EXPECT_FALSE(entries[0].is_directory);
    EXPECT_TRUE(entries[1].is_directory);
    const FileStatus status = *co_await files.status(directory / "t-0/a");
    EXPECT_EQ(status.size_bytes, 5u);
    EXPECT_EQ(status.modified_ms, 1'700'000'000'123);
    EXPECT_GT((co_await files.space(directory.path()))->free_bytes, 0u);
    EXPECT_EQ((co_await files.create_directory(directory / "t-0/a")).error().error_number, ENOTDIR);
    EXPECT_TRUE(co_await remove_tree(files, directory / "t-0"));
    EXPECT_EQ((co_await files.status(directory / "t-0")).error().error_number, ENOENT);
  });
}

TEST(DiskFileSystem, equivalent_paths_have_same_identity) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    EXPECT_TRUE(co_await files.create_directory(directory / "there"));
    EXPECT_TRUE(co_await files.create_directory(directory / "other"));
    EXPECT_EQ(symlink((directory / "there").c_str(), (directory / "link").c_str()), 0);
    const std::string expected = *co_await files.identity(directory / "there");
    EXPECT_EQ(*co_await files.identity(directory / "there/"), expected);
    EXPECT_EQ(*co_await files.identity(directory / "./other/../there"), expected);
    EXPECT_EQ(*co_await files.identity(directory / "link"), expected);
    EXPECT_NE(*co_await files.identity(directory / "other"), expected);
    // Paths that do not exist yet.
    EXPECT_EQ(*co_await files.identity(directory / "link/new/data/"),
              *co_await files.identity(directory / "there/new/./data"));
    EXPECT_NE(*co_await files.identity(directory / "there/new"), *co_await files.identity(directory / "other/new"));
    EXPECT_FALSE(co_await files.status(directory / "there/new"));
  });
}

TEST(FileLock, excludes_others_until_released) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    const auto other_process_can_lock = [&] {
      const pid_t child = fork();
      if (child == 0) {
        const int descriptor = open((directory / ".lock").c_str(), O_RDWR);
        struct flock whole_file{};
        whole_file.l_type = F_WRLCK;
        _exit(fcntl(descriptor, F_SETLK, &whole_file) == 0 ? 0 : 1);
      }
      int status = 0;
      waitpid(child, &status, 0);
      return WEXITSTATUS(status) == 0;
    };
    {
      const auto lock = co_await files.lock(directory / ".lock");
      EXPECT_TRUE(lock);
      EXPECT_FALSE(other_process_can_lock());
      EXPECT_EQ((co_await files.lock(directory / ".lock")).error().error_number, EWOULDBLOCK);
      EXPECT_FALSE(other_process_can_lock());  // the failed attempt did not release the first lock
    }
    EXPECT_TRUE(other_process_can_lock());
    EXPECT_TRUE(co_await files.lock(directory / ".lock"));
  });
}

TEST(DiskFile, read_external_requires_a_regular_file) {
  TemporaryDirectory directory;
  ASSERT_EQ(mkfifo((directory / "pipe").c_str(), 0600), 0);
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    FileSystem& files = environment.files();
    EXPECT_TRUE(co_await write_file_atomically(files, directory / "key", to_bytes("secret")));
    EXPECT_EQ(as_text(*co_await files.read_external(directory / "key", 6)), "secret");
    EXPECT_EQ((co_await files.read_external(directory / "key", 5)).error().error_number, EFBIG);
    EXPECT_EQ((co_await files.read_external(directory / "pipe", 6)).error().error_number, ESPIPE);
    EXPECT_EQ((co_await files.read_external(directory / "none", 6)).error().error_number, ENOENT);
  });
}

}  // namespace
}  // namespace moldau::runtime::real
