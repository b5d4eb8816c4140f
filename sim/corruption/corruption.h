// Corruption: the faults that can be injected into one node's files. The corruption sweep tries every fault, and
// randomized simulation runs pick faults at random.
//
// These functions must be called from the simulator's driver code, not from a shard. They distinguish only between
// record batches, the journal, text and other binary data, so a new file type needs no change here.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "runtime/simulated/world.h"

namespace moldau::sim {

// File contents by path.
using Files = std::map<std::string, Bytes>;

// Returns a copy of the file at `path` or, for a directory, of all files under it.
[[nodiscard]] Files copy_files(const runtime::simulated::Disk& disk, const std::string& path);

struct Corruption {
  std::string fault;                   // flip, zero, shorten, empty, delete, older copy, foreign copy
  std::string detail;                  // the affected part; may be empty
  std::string path;                    // a file or directory
  std::function<void(Files&)> change;  // applied to the files at and below `path`
};

// `older` is an earlier copy of the same volume, and `foreign` is a volume from another cluster. Both may be empty, and
// must outlive the returned corruptions.
[[nodiscard]] std::vector<Corruption> file_corruptions(const std::string& path, const Bytes& bytes, const Files& older);
[[nodiscard]] std::vector<Corruption> directory_corruptions(const std::string& path, const Files& older,
                                                            const Files& foreign);

// Applies the corruption to both the page cache and the disk. If the node is running, files change in place and get a
// new modification time, as if another process wrote them. Otherwise, modification times are preserved, as with bit
// rot.
void inject(const Corruption& corruption, runtime::simulated::Node& machine);

}  // namespace moldau::sim
