#include "runtime/file.h"

#include <algorithm>
#include <cerrno>

namespace moldau::runtime {

task<io_result<>> File::write_through_at(uint64_t position, ByteView bytes) {
  MOLDAU_CO_CHECK(co_await write_at(position, {&bytes, 1}));
  co_return co_await sync();
}

namespace {
std::string parent_of(const std::string& path) {
  const size_t slash = path.rfind('/');
  return slash == std::string::npos ? "." : slash == 0 ? "/" : path.substr(0, slash);
}
}  // namespace

task<io_result<std::string>> FileSystem::identity(std::string path) {
  std::string normalized = path.starts_with('/') ? "" : ".";
  for (size_t pos = 0; pos < path.size();) {
    const size_t end = std::min(path.find('/', pos), path.size());
    const std::string name = path.substr(pos, end - pos);
    if (name == "..")
      normalized.resize(std::min(normalized.rfind('/'), normalized.size()));
    else if (!name.empty() && name != ".")
      normalized += "/" + name;
    pos = end + 1;
  }
  return ready(io_result<std::string>(normalized.empty() ? "/" : std::move(normalized)));
}

task<io_result<Bytes>> FileSystem::read_external(std::string path, uint64_t limit_bytes) {
  return read_file(*this, std::move(path), limit_bytes);
}

task<io_result<Bytes>> read_file(FileSystem& files, std::string path, uint64_t limit_bytes) {
  MOLDAU_CO_TRY(const FilePtr file, co_await files.open(path, OpenMode::read));
  MOLDAU_CO_TRY(const uint64_t size_bytes, co_await file->size());
  if (size_bytes > limit_bytes) co_return fail(IoError{EFBIG, "read", path});
  Bytes contents(size_bytes);
  MOLDAU_CO_TRY(const size_t read_bytes, co_await file->read_at(0, contents));
  contents.resize(read_bytes);
  co_return contents;
}

task<io_result<>> write_file_atomically(FileSystem& files, std::string path, Bytes contents) {
  const std::string temporary = path + ".tmp";
  {
    MOLDAU_CO_TRY(const FilePtr file, co_await files.open(temporary, OpenMode::truncate));
    const ByteView parts[] = {contents};
    MOLDAU_CO_CHECK(co_await file->write_at(0, parts));
    MOLDAU_CO_CHECK(co_await file->sync());
  }
  MOLDAU_CO_CHECK(co_await files.rename(temporary, path));
  MOLDAU_CO_CHECK(co_await files.sync_directory(parent_of(path)));
  co_return io_result<>{};
}

task<io_result<>> make_directories(FileSystem& files, std::string path) {
  while (path.size() > 1 && path.ends_with('/')) path.pop_back();
  std::vector<std::string> missing;  // innermost first
  for (std::string next = path; next != "/" && next != "."; next = parent_of(next)) {
    const auto status = co_await files.status(next);
    if (status) break;
    if (status.error().error_number != ENOENT) co_return fail(IoError(status.error()));
    missing.push_back(next);
  }
  for (size_t i = missing.size(); i > 1; --i) MOLDAU_CO_CHECK(co_await files.create_directory(missing[i - 1]));
  MOLDAU_CO_CHECK(co_await files.create_directory(path));  // even if it exists: it may be a file
  for (const std::string& created : missing) MOLDAU_CO_CHECK(co_await files.sync_directory(parent_of(created)));
  co_return io_result<>{};
}

task<io_result<>> remove_tree(FileSystem& files, std::string path) {
  MOLDAU_CO_TRY(const std::vector<DirectoryEntry> entries, co_await files.list(path));
  for (const DirectoryEntry& entry : entries) {
    std::string child = path + "/" + entry.name;
    if (entry.is_directory)
      MOLDAU_CO_CHECK(co_await remove_tree(files, std::move(child)));
    else
      MOLDAU_CO_CHECK(co_await files.remove(std::move(child)));
  }
  MOLDAU_CO_CHECK(co_await files.remove(std::move(path)));
  co_return io_result<>{};
}

}  // namespace moldau::runtime
