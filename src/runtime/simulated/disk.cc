#include "runtime/simulated/disk.h"

#include <algorithm>
#include <cerrno>

namespace moldau::runtime::simulated {

namespace {

InodePtr make_directory() {
  auto directory = std::make_shared<Inode>();
  directory->is_directory = true;
  return directory;
}

std::vector<std::string> path_components(const std::string& path) {
  std::vector<std::string> names;
  for (size_t pos = 0; pos < path.size();) {
    const size_t end = std::min(path.find('/', pos), path.size());
    if (end > pos && path.compare(pos, end - pos, ".") != 0) names.push_back(path.substr(pos, end - pos));
    pos = end + 1;
  }
  return names;
}

void apply_change(Inode::Entries& entries, const Inode::Change& change) {
  if (!change.removed.empty()) entries.erase(change.removed);
  if (!change.added.empty()) entries[change.added] = change.inode;
}

void change(Inode& directory, Inode::Change change) {
  apply_change(directory.entries, change);
  directory.changes.push_back(std::move(change));
}

// Collects each inode reachable through cached or durable entries once, in an order independent of memory addresses.
void collect(const InodePtr& from, std::set<const Inode*>& visited, std::vector<Inode*>& found) {
  if (!visited.insert(from.get()).second) return;
  found.push_back(from.get());
  for (const auto& [name, child] : from->entries) collect(child, visited, found);
  for (const auto& [name, child] : from->durable_entries) collect(child, visited, found);
  for (const Inode::Change& pending : from->changes)
    if (pending.inode) collect(pending.inode, visited, found);
}

// Picks the probability that an unsynced sector survives a crash: 0, 1, or a random value in between.
double pick_survival_probability(Random& random) {
  switch (random.below(4)) {
    case 0:
      return 0;
    case 1:
      return 1;
    default:
      return static_cast<double>(random.below(1000)) / 1000;
  }
}

void copy_to_durable(Bytes& durable, const Bytes& cached, uint64_t position, uint64_t size) {
  std::copy_n(cached.begin() + static_cast<ptrdiff_t>(position), size,
              durable.begin() + static_cast<ptrdiff_t>(position));
}

void crash_file(Inode& file, Random& random) {
  SectorSet unsynced = file.dirty;
  uint64_t min_size = file.min_size_bytes;
  for (const InFlightSync& sync : file.syncs) {
    unsynced.add(sync.sectors);
    min_size = std::min(min_size, sync.min_size_bytes);
  }
  const bool was_truncated = min_size < file.durable.size();
  const bool truncation_is_lost = was_truncated && random.chance(0.5);
  if (!truncation_is_lost) {
    if (was_truncated) file.durable.resize(min_size);
    if (file.cached.size() > file.durable.size() && !unsynced.empty()) {
      const uint64_t growth = file.cached.size() - file.durable.size();
      const uint64_t grown = random.chance(0.3) ? 0 : random.chance(0.5) ? growth : random.below(growth + 1);
      file.durable.resize(file.durable.size() + grown);
    }
    const double probability = pick_survival_probability(random);
    unsynced.for_each_sector(std::min(file.durable.size(), file.cached.size()), [&](uint64_t position, uint64_t size) {
      if (random.chance(probability)) copy_to_durable(file.durable, file.cached, position, size);
    });
  }
  file.cached = file.durable;
  file.dirty.clear();
  file.syncs.clear();
  file.min_size_bytes = file.durable.size();
}

void crash_directory(Inode& directory, Random& random) {
  const size_t surviving = random.chance(0.5) ? 0 : random.below(directory.changes.size() + 1);
  for (size_t i = 0; i < surviving; ++i) apply_change(directory.durable_entries, directory.changes[i]);
  directory.changes.clear();
  directory.entries = directory.durable_entries;
}

}  // namespace

Disk::Disk() : root_(make_directory()) {}

int Disk::find(const std::string& path, InodePtr& found) const {
  found = root_;
  for (const std::string& name : path_components(path)) {
    if (!found->is_directory) return ENOTDIR;
    const auto entry = found->entries.find(name);
    if (entry == found->entries.end()) return ENOENT;
    found = InodePtr(entry->second);
  }
  return 0;
}

int Disk::parent_of(const std::string& path, InodePtr& parent, std::string& name) const {
  const std::vector<std::string> names = path_components(path);
  if (names.empty()) return EINVAL;
  name = names.back();
  std::string parent_path;
  for (size_t i = 0; i + 1 < names.size(); ++i) parent_path += "/" + names[i];
  if (const int error = find(parent_path, parent)) return error;
  return parent->is_directory ? 0 : ENOTDIR;
}

int Disk::open(const std::string& path, OpenMode mode, int64_t now_ms, InodePtr& opened) {
  InodePtr parent;
  std::string name;
  if (const int error = parent_of(path, parent, name)) return error;
  const auto entry = parent->entries.find(name);
  if (entry == parent->entries.end()) {
    if (mode == OpenMode::read || mode == OpenMode::read_write) return ENOENT;
    if (free_bytes() == 0) return ENOSPC;
    opened = std::make_shared<Inode>();
    opened->modified_ms = opened->changed_ms = now_ms;
    change(*parent, {.removed = {}, .added = name, .inode = opened});
    return 0;
  }
  if (mode == OpenMode::create_new) return EEXIST;
  if (entry->second->is_directory) return EISDIR;
  opened = entry->second;
  if (mode == OpenMode::truncate && !opened->cached.empty()) return truncate(*opened, 0, now_ms);
  return 0;
}

int Disk::rename(const std::string& from, const std::string& to) {
  InodePtr from_parent;
  InodePtr to_parent;
  std::string from_name;
  std::string to_name;
  if (const int error = parent_of(from, from_parent, from_name)) return error;
  if (const int error = parent_of(to, to_parent, to_name)) return error;
  const auto entry = from_parent->entries.find(from_name);
  if (entry == from_parent->entries.end()) return ENOENT;
  const InodePtr moved = entry->second;
  const auto target = to_parent->entries.find(to_name);
  if (target != to_parent->entries.end()) {
    if (target->second == moved) return 0;
    if (target->second->is_directory != moved->is_directory) return moved->is_directory ? ENOTDIR : EISDIR;
    if (!target->second->entries.empty()) return ENOTEMPTY;
  }
  if (from_parent == to_parent) {
    change(*from_parent, {.removed = from_name, .added = to_name, .inode = moved});
  } else {
    change(*to_parent, {.removed = {}, .added = to_name, .inode = moved});
    change(*from_parent, {.removed = from_name, .added = {}, .inode = nullptr});
  }
  return 0;
}

int Disk::remove(const std::string& path) {
  InodePtr parent;
  std::string name;
  if (const int error = parent_of(path, parent, name)) return error;
  const auto entry = parent->entries.find(name);
  if (entry == parent->entries.end()) return ENOENT;
  if (!entry->second->entries.empty()) return ENOTEMPTY;
  change(*parent, {.removed = name, .added = {}, .inode = nullptr});
  return 0;
}

int Disk::create_directory(const std::string& path) {
  InodePtr parent;
  std::string name;
  const int error = path_components(path).empty() ? 0 : parent_of(path, parent, name);
  return error != 0 ? error : create_directories(path);
}

int Disk::create_directories(const std::string& path) {
  InodePtr current = root_;
  for (const std::string& name : path_components(path)) {
    if (!current->is_directory) return ENOTDIR;
    const auto entry = current->entries.find(name);
    if (entry == current->entries.end()) {
      if (free_bytes() == 0) return ENOSPC;
      change(*current, {.removed = {}, .added = name, .inode = make_directory()});
    }
    current = InodePtr(current->entries.at(name));
  }
  return current->is_directory ? 0 : ENOTDIR;
}

int Disk::sync_directory(const std::string& path) {
  InodePtr directory;
  if (const int error = find(path, directory)) return error;
  if (!directory->is_directory) return ENOTDIR;
  directory->durable_entries = directory->entries;
  directory->changes.clear();
  return 0;
}

int Disk::list(const std::string& path, std::vector<DirectoryEntry>& entries) const {
  InodePtr directory;
  if (const int error = find(path, directory)) return error;
  if (!directory->is_directory) return ENOTDIR;
  for (const auto& [name, inode] : directory->entries) entries.push_back({name, inode->is_directory});
  return 0;
}

int Disk::status(const std::string& path, FileStatus& status) const {
  InodePtr inode;
  if (const int error = find(path, inode)) return error;
  status = {.size_bytes = inode->cached.size(),
            .modified_ms = inode->modified_ms,
            .changed_ms = inode->changed_ms,
            .is_directory = inode->is_directory};
  return 0;
}

int Disk::set_modified_ms(const std::string& path, int64_t modified_ms) {
  InodePtr inode;
  if (const int error = find(path, inode)) return error;
  inode->modified_ms = modified_ms;
  return 0;
}

size_t Disk::read(const Inode& file, uint64_t position, MutableByteView out) {
  if (position >= file.cached.size()) return 0;
  const size_t size = std::min<size_t>(out.size(), file.cached.size() - position);
  std::copy_n(file.cached.begin() + static_cast<ptrdiff_t>(position), size, out.begin());
  return size;
}

int Disk::write(Inode& file, uint64_t position, ByteView bytes, int64_t now_ms) {
  int error = 0;
  const uint64_t end = position + bytes.size();
  if (end > file.cached.size()) {
    const uint64_t growth = end - file.cached.size();
    const uint64_t available = free_bytes();
    if (growth > available) {
      const uint64_t reachable = file.cached.size() + available;
      bytes = bytes.first(reachable > position ? reachable - position : 0);
      error = ENOSPC;
    }
  }
  if (bytes.empty()) return error;
  const uint64_t written_end = position + bytes.size();
  if (written_end > file.cached.size()) {
    file.dirty.add_bytes(file.cached.size(), written_end);  // a hole counts as written zeros
    file.cached.resize(written_end);
  }
  std::copy(bytes.begin(), bytes.end(), file.cached.begin() + static_cast<ptrdiff_t>(position));
  file.dirty.add_bytes(position, written_end);
  file.modified_ms = file.changed_ms = now_ms;
  return error;
}

int Disk::truncate(Inode& file, uint64_t size_bytes, int64_t now_ms) {
  size_bytes = std::min(size_bytes, std::max<uint64_t>(file.cached.size(), max_preallocation_bytes));
  if (size_bytes > file.cached.size()) {
    if (size_bytes - file.cached.size() > free_bytes()) return ENOSPC;
    file.dirty.add_bytes(file.cached.size(), size_bytes);
  }
  file.cached.resize(size_bytes);
  file.min_size_bytes = std::min<uint64_t>(file.min_size_bytes, size_bytes);
  file.modified_ms = file.changed_ms = now_ms;
  return 0;
}

InFlightSync& Disk::begin_sync(Inode& file) {
  InFlightSync& sync = file.syncs.emplace_back();
  sync.sectors = std::exchange(file.dirty, {});
  sync.size_bytes = file.cached.size();
  sync.min_size_bytes = std::exchange(file.min_size_bytes, file.cached.size());
  return sync;
}

// Completing a sync also persists the data of earlier in-flight syncs. Those syncs then have no effect when they
// complete.
void Disk::end_sync(Inode& file, InFlightSync& sync) {
  for (InFlightSync& in_flight : file.syncs) {
    if (in_flight.min_size_bytes < file.durable.size()) file.durable.resize(in_flight.min_size_bytes);
    if (in_flight.size_bytes > file.durable.size()) file.durable.resize(in_flight.size_bytes);
    in_flight.sectors.for_each_range(
        std::min<uint64_t>({file.durable.size(), file.cached.size(), in_flight.size_bytes}),
        [&](uint64_t position, uint64_t size) { copy_to_durable(file.durable, file.cached, position, size); });
    if (&in_flight == &sync) break;
    in_flight = {.sectors = {}, .size_bytes = 0, .min_size_bytes = UINT64_MAX};
  }
  file.syncs.remove_if([&](const InFlightSync& in_flight) { return &in_flight == &sync; });
}

void Disk::fail_sync(Inode& file, InFlightSync& sync) {
  // The file size is journaled metadata, so it becomes durable. The data pages do not, yet they are no longer marked
  // dirty.
  if (sync.min_size_bytes < file.durable.size()) file.durable.resize(sync.min_size_bytes);
  if (sync.size_bytes > file.durable.size()) file.durable.resize(sync.size_bytes);
  file.syncs.remove_if([&](const InFlightSync& in_flight) { return &in_flight == &sync; });
}

void Disk::crash(Random& random) {
  std::set<const Inode*> visited;
  std::vector<Inode*> inodes;
  collect(root_, visited, inodes);
  for (Inode* inode : inodes)
    if (!inode->is_directory) crash_file(*inode, random);
  // Process directories top-down. A directory loses only its own entries, so the directories already queued stay
  // reachable.
  std::vector<InodePtr> directories{root_};
  for (size_t i = 0; i < directories.size(); ++i) {
    crash_directory(*directories[i], random);
    for (const auto& [name, child] : directories[i]->entries)
      if (child->is_directory) directories.push_back(child);
  }
  locked.clear();
}

void Disk::on_process_exit() {
  std::set<const Inode*> visited;
  std::vector<Inode*> inodes;
  collect(root_, visited, inodes);
  for (Inode* inode : inodes) {
    for (const InFlightSync& sync : inode->syncs) {
      inode->dirty.add(sync.sectors);
      inode->min_size_bytes = std::min(inode->min_size_bytes, sync.min_size_bytes);
    }
    inode->syncs.clear();
  }
  locked.clear();
}

void Disk::flip_bit(const std::string& path, uint64_t byte, int bit) {
  InodePtr file;
  MOLDAU_ASSERT(find(path, file) == 0 && byte < file->cached.size());
  const auto mask = static_cast<std::byte>(1 << bit);
  file->cached[byte] ^= mask;
  if (byte < file->durable.size()) file->durable[byte] ^= mask;
}

std::vector<std::string> Disk::files(const std::string& path) const {
  std::vector<std::string> found;
  InodePtr directory;
  if (find(path, directory) != 0 || !directory->is_directory) return found;
  for (const auto& [name, inode] : directory->entries) {
    const std::string child = path.empty() ? name : path + "/" + name;
    if (inode->is_directory) {
      for (std::string& file_path : files(child)) found.push_back(std::move(file_path));
    } else {
      found.push_back(child);
    }
  }
  return found;
}

namespace {
void collect_files(const Inode& directory, std::vector<InodePtr>& out) {
  for (const auto& [name, inode] : directory.entries) {
    if (inode->is_directory)
      collect_files(*inode, out);
    else
      out.push_back(inode);
  }
}
void sync_directories_from(Inode& directory) {
  directory.durable_entries = directory.entries;
  directory.changes.clear();
  for (const auto& [name, inode] : directory.entries)
    if (inode->is_directory) sync_directories_from(*inode);
}
uint64_t tree_size(const Inode& inode) {
  uint64_t size = inode.cached.size();
  for (const auto& [name, child] : inode.entries) size += tree_size(*child);
  return size;
}
}  // namespace

std::vector<InodePtr> Disk::all_files() const {
  std::vector<InodePtr> found;
  collect_files(*root_, found);
  return found;
}

void Disk::sync_all_directories() { sync_directories_from(*root_); }

uint64_t Disk::used_bytes() const { return tree_size(*root_); }

uint64_t Disk::free_bytes() const {
  if (capacity_bytes == UINT64_MAX) return 1ULL << 40;
  const uint64_t used = used_bytes();
  return used < capacity_bytes ? capacity_bytes - used : 0;
}

}  // namespace moldau::runtime::simulated
