// Damage: what may happen to the files of one node. The sweep tries all of it, and the random worlds draw from it.
//
// Called from outside all shards. Of a file's format it knows only whether it holds batches, text or other bytes, so a
// new kind of file needs no change here.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "runtime/simulated/world.h"

namespace moldau::sim {

// The contents of files, by their paths.
using Files = std::map<std::string, Bytes>;

// A copy of the file at `path`, or of all files below it.
[[nodiscard]] Files copy_files(const runtime::simulated::Disk& disk, const std::string& path);

struct Damage {
  std::string fault;                   // flip, zero, shorten, empty, delete, older copy, foreign copy
  std::string detail;                  // which part; may be empty
  std::string path;                    // of a file or a directory
  std::function<void(Files&)> change;  // gets the files at and below `path`
};

// `older` is an earlier copy of the same volume, `foreign` one of another installation. Both may be empty, and must
// outlive the damages.
[[nodiscard]] std::vector<Damage> damages_of_file(const std::string& path, const Bytes& bytes, const Files& older);
[[nodiscard]] std::vector<Damage> damages_of_directory(const std::string& path, const Files& older,
                                                       const Files& foreign);

// Changes the page cache and the medium. If the node runs, files change in place and get the current time, as when
// another process writes them. Otherwise they keep their times, as when the medium decays.
void inflict(const Damage& damage, runtime::simulated::Node& machine);

}  // namespace moldau::sim
