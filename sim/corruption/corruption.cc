#include "corruption/corruption.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <iterator>
#include <ranges>
#include <set>
#include <string_view>
#include <tuple>
#include <utility>

#include "base/assert.h"
#include "protocol/record_batch.h"
#include "runtime/simulated/simulated_environment.h"
#include "storage/journal/journal_format.h"

namespace moldau::sim {

using runtime::simulated::Disk;
using runtime::simulated::InodePtr;

namespace {

struct Range {
  size_t begin = 0;
  size_t end = 0;

  [[nodiscard]] size_t middle() const { return (begin + end) / 2; }
};

struct HeaderField {
  const char* name;
  Range range;
};
constexpr HeaderField header_fields[] = {{"base offset", {0, 8}},
                                         {"length", {8, 12}},
                                         {"leader epoch", {12, 16}},
                                         {"magic", {16, 17}},
                                         {"CRC", {17, 21}},
                                         {"attributes", {21, 23}},
                                         {"last offset delta", {23, 27}},
                                         {"base timestamp", {27, 35}},
                                         {"max timestamp", {35, 43}},
                                         {"producer id", {43, 51}},
                                         {"producer epoch", {51, 53}},
                                         {"base sequence", {53, 57}},
                                         {"count", {57, 61}}};
constexpr size_t unchecked_header_bytes = 16;  // base offset, length and leader epoch, which the CRC does not cover
using storage::journal_format::sector_bytes;

// Collects the corruptions for one file, omitting no-ops and duplicates.
class FileCorruptions {
 public:
  FileCorruptions(const std::string& path, const Bytes& bytes) : path_(path), bytes_(bytes) {}

  void flip(std::string detail, size_t position, int bit) {
    if (!is_new("flip", position, static_cast<size_t>(bit))) return;
    add("flip", std::move(detail), [=](Bytes& bytes) { bytes.at(position) ^= static_cast<std::byte>(1 << bit); });
  }
  void zero(std::string detail, Range range) {
    if (as_text(bytes_).find_first_not_of('\0', range.begin) >= range.end) return;
    if (!is_new("zero", range.begin, range.end)) return;
    add("zero", std::move(detail),
        [=](Bytes& bytes) { std::fill(bytes.data() + range.begin, bytes.data() + range.end, std::byte{0}); });
  }
  void shorten(std::string detail, size_t size) {
    if (size == 0 || !is_new("shorten", size, 0)) return;
    add("shorten", std::move(detail), [=](Bytes& bytes) { bytes.resize(size); });
  }
  void add(std::string fault, std::string detail, std::function<void(Bytes&)> change) {
    all.push_back({std::move(fault), std::move(detail), path_,
                   [path = path_, change = std::move(change)](Files& files) { change(files.at(path)); }});
  }

  std::vector<Corruption> all;

 private:
  bool is_new(std::string_view fault, size_t a, size_t b) { return seen_.emplace(fault, a, b).second; }

  const std::string& path_;
  const Bytes& bytes_;
  std::set<std::tuple<std::string_view, size_t, size_t>> seen_;
};

Corruption deletion_of(const std::string& path) {
  return {.fault = "delete", .detail = "", .path = path, .change = [](Files& files) { files.clear(); }};
}

std::vector<Range> batches_of(const Bytes& bytes) {
  std::vector<Range> batches;
  protocol::BatchCursor cursor(bytes);
  while (true) {
    const size_t begin = cursor.position();
    const auto batch = cursor.next();
    if (!batch || !*batch || (*batch)->magic != 2) return batches;
    batches.push_back({begin, cursor.position()});
  }
}

void add_batch_corruptions(FileCorruptions& corruptions, std::string_view batch_label, Range batch) {
  for (const auto& [name, field] : header_fields) {
    const auto detail = [&](const char* bit) {
      return fmt::format("{} bit of the {} batch's {}", bit, batch_label, name);
    };
    corruptions.flip(detail("low"), batch.begin + field.end - 1, 0);
    // Not the sign bit: negative values are too easy to detect.
    corruptions.flip(detail("high"), batch.begin + field.begin, 6);
    if (field.end <= unchecked_header_bytes) corruptions.flip(detail("ninth"), batch.begin + field.end - 2, 0);
  }
  corruptions.flip(fmt::format("a record of the {} batch", batch_label), batch.end - 2, 0);
  corruptions.zero(fmt::format("the {} batch", batch_label), batch);
  corruptions.shorten(fmt::format("before the {} batch", batch_label), batch.begin);
}

// Returns the byte ranges of the tokens (names, numbers and ids) in a text file, or nothing if the file is not text.
std::vector<Range> token_ranges(const Bytes& bytes) {
  std::vector<Range> tokens;
  for (size_t position = 0; position < bytes.size(); ++position) {
    const int character = static_cast<int>(bytes[position]);
    if (character != '\n' && !std::isprint(character)) return {};
    if (std::string_view("\n \",:=[]{}").contains(static_cast<char>(character))) continue;
    if (tokens.empty() || tokens.back().end != position) tokens.push_back({position, position});
    ++tokens.back().end;
  }
  return tokens;
}

// Most of these flips turn a digit into another digit, so that the file still parses.
void add_text_corruptions(FileCorruptions& corruptions, const Bytes& bytes, const std::vector<Range>& tokens) {
  for (size_t i = 0; i < tokens.size(); ++i) {
    const Range token = tokens[i];
    if (!std::isdigit(static_cast<int>(bytes[token.begin]))) {
      corruptions.flip(fmt::format("a letter of word {}", i + 1), token.middle(), 0);
      continue;
    }
    corruptions.flip(fmt::format("the last digit of word {}", i + 1), token.end - 1, 0);
    corruptions.flip(fmt::format("the first digit of word {}", i + 1), token.begin, 2);
  }
}

// Index entries are 8 or 12 bytes long, so the chosen positions include the low bytes of the fields in the first and
// last entries.
void add_binary_corruptions(FileCorruptions& corruptions, size_t size) {
  for (const size_t position : {size_t{0}, size_t{3}, size_t{7}, size_t{11}})
    if (position < size) corruptions.flip(fmt::format("byte {}", position), position, 1);
  corruptions.flip("the middle byte", size / 2, 6);
  for (const size_t distance_from_end : {size_t{1}, size_t{5}, size_t{9}})
    if (distance_from_end <= size)
      corruptions.flip(fmt::format("byte {} from the end", distance_from_end), size - distance_from_end, 1);
}

void add_journal_corruptions(FileCorruptions& corruptions, const Bytes& bytes) {
  using namespace storage::journal_format;  // NOLINT(google-build-using-namespace)
  const std::optional<Header> header = decode_header(bytes);
  if (!header || header->file_bytes() != bytes.size()) return;
  std::map<uint64_t, Sector> used;
  for (size_t position = block_bytes; position < bytes.size(); position += sector_bytes)
    if (const auto sector = decode_sector(*header, ByteView(bytes).subspan(position, sector_bytes));
        sector && !sector->payload.empty())
      used[sector->number] = *sector;
  if (used.empty()) return;
  const Sector newest = used.rbegin()->second;
  for (const auto& [label, number] :
       {std::pair("oldest needed", newest.first_needed), std::pair("middle", (newest.first_needed + newest.number) / 2),
        std::pair("newest", newest.number)}) {
    const size_t begin = header->position_of(used.lower_bound(number)->first);
    corruptions.flip(fmt::format("the number of the {} sector", label), begin + 11, 0);
    corruptions.flip(fmt::format("an entry in the {} sector", label), begin + 60, 0);
    corruptions.zero(fmt::format("the {} sector", label), {begin, begin + sector_bytes});
    corruptions.add("older copy", fmt::format("of the {} sector", label), [=](Bytes& changed) {
      std::ranges::copy(encode_unused_sectors(*header, 1), changed.data() + begin);
    });
  }
}

// Removes everything at and under `path`, except for the files in `remaining` and their directories.
void remove_all_except(Disk& disk, const std::string& path, const Files& remaining) {
  std::vector<runtime::DirectoryEntry> entries;
  disk.list(path, entries);
  for (const runtime::DirectoryEntry& entry : entries) remove_all_except(disk, path + "/" + entry.name, remaining);
  const bool is_mount_point = path.rfind('/') == 0;
  if (!remaining.contains(path) && !is_mount_point) disk.remove(path);
}

}  // namespace

Files copy_files(const Disk& disk, const std::string& path) {
  Files files;
  InodePtr found;
  if (disk.find(path, found) != 0) return files;
  if (!found->is_directory) files[path] = found->cached;
  for (const auto& [name, inode] : found->entries) files.merge(copy_files(disk, path + "/" + name));
  return files;
}

std::vector<Corruption> file_corruptions(const std::string& path, const Bytes& bytes, const Files& older) {
  FileCorruptions corruptions(path, bytes);
  corruptions.all.push_back(deletion_of(path));
  if (const auto copy = older.find(path); copy != older.end() && !equal(copy->second, bytes))
    corruptions.add("older copy", "", [&old = copy->second](Bytes& changed) { changed = old; });
  if (!bytes.empty()) corruptions.add("empty", "", [](Bytes& changed) { changed.clear(); });
  const size_t size = as_text(bytes).find_last_not_of('\0') + 1;  // ignore the zero padding of a preallocated index
  if (size == 0) return std::move(corruptions.all);
  corruptions.zero("all", {0, size});
  corruptions.zero("the last sector", {(size - 1) / sector_bytes * sector_bytes, size});
  corruptions.shorten("by a byte", size - 1);
  corruptions.shorten("by half", size / 2);

  if (path.ends_with(storage::journal_file)) add_journal_corruptions(corruptions, bytes);
  const bool has_batches = path.ends_with(".log") || path.ends_with(".checkpoint");
  if (const std::vector<Range> batches = has_batches ? batches_of(bytes) : std::vector<Range>(); !batches.empty()) {
    add_batch_corruptions(corruptions, "last", batches.back());
    add_batch_corruptions(corruptions, "first", batches.front());
    add_batch_corruptions(corruptions, "middle", batches[batches.size() / 2]);
  } else if (const std::vector<Range> tokens = token_ranges(bytes); !tokens.empty()) {
    add_text_corruptions(corruptions, bytes, tokens);
  } else {
    add_binary_corruptions(corruptions, size);
  }
  return std::move(corruptions.all);
}

std::vector<Corruption> directory_corruptions(const std::string& path, const Files& older, const Files& foreign) {
  std::vector<Corruption> corruptions{deletion_of(path)};
  const auto is_inside = [prefix = path + "/"](const auto& file) { return file.first.starts_with(prefix); };
  const auto add_copy = [&](const char* fault, const Files& volume) {
    if (std::ranges::none_of(volume, is_inside)) return;
    corruptions.push_back({fault, "", path, [&volume, is_inside](Files& files) {
                             files.clear();
                             std::ranges::copy_if(volume, std::inserter(files, files.end()), is_inside);
                           }});
  };
  add_copy("older copy", older);
  add_copy("foreign copy", foreign);
  if (std::ranges::any_of(older, is_inside))
    corruptions.push_back({"older copy", "over the newer files", path, [&older, is_inside](Files& files) {
                             for (const auto& [name, bytes] : older | std::views::filter(is_inside))
                               files[name] = bytes;
                           }});
  return corruptions;
}

void inject(const Corruption& corruption, runtime::simulated::Node& machine) {
  Disk& disk = machine.disk;
  const int64_t now_ms = machine.is_running() ? machine.environment()->wall_clock_ms() : 0;
  int64_t newest_ms = now_ms;  // modification time for newly created files
  for (const InodePtr& file : disk.all_files()) newest_ms = std::max(newest_ms, file->modified_ms);
  Files remaining = copy_files(disk, corruption.path);
  corruption.change(remaining);
  remove_all_except(disk, corruption.path, remaining);
  for (const auto& [path, bytes] : remaining) {
    InodePtr file;
    MOLDAU_ASSERT(disk.create_directories(path.substr(0, path.rfind('/'))) == 0);
    MOLDAU_ASSERT(disk.open(path, runtime::OpenMode::create, newest_ms, file) == 0);
    const int64_t time_ms = machine.is_running() ? now_ms : file->modified_ms;
    MOLDAU_ASSERT(disk.truncate(*file, 0, time_ms) == 0 && disk.write(*file, 0, bytes, time_ms) == 0);
    Disk::sync(*file);
  }
  disk.sync_all_directories();
}

}  // namespace moldau::sim
