// Replays the journal that a crash has left in a log directory. It needs neither the metadata nor an open log, so the
// node and `moldau log replay` do the same. See docs/internals/journal.md.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "base/ids.h"
#include "runtime/file.h"
#include "storage/error.h"

namespace moldau::storage {

struct JournalReplay {
  // Whether there was a journal, and all that it held is now in the segments. If not, a log with a token may lack
  // records.
  bool is_complete = false;
  // By partition directory: the offset below which all records were durable.
  std::map<std::string, Offset, std::less<>> end_offsets;
  uint64_t bytes = 0;       // written to segments
  size_t skipped_logs = 0;  // closed, truncated, deleted or opened by another program since their entries were written
  std::string damage;       // why a journal could not be replayed completely
};

// Returns the path of a partition directory with this name in any log directory of the node, or empty.
using FindMovedLog = std::function<std::string(std::string_view name)>;

// Writes the entries to their segments, flushes those, and then empties the journal. After damage, it renames the file
// to `moldau.journal.damaged` instead, so that a later replay is not complete either. It can be repeated after an error
// or a crash. The caller must hold the directory's lock, and no log may be open. Fails with unsupported_version if a
// newer release wrote the journal.
runtime::task<log_result<JournalReplay>> replay_journal(runtime::FileSystem& files, std::string log_dir,
                                                        FindMovedLog find_moved = {});

// Whether the directory has a journal that is not empty.
runtime::task<bool> needs_replay(runtime::FileSystem& files, std::string log_dir);

// Fails like replay_journal() if the journal is too new, and changes nothing.
runtime::task<log_result<>> check_journal_version(runtime::FileSystem& files, std::string log_dir);

}  // namespace moldau::storage
