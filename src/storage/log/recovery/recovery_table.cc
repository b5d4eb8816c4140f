#include "storage/log/recovery/recovery_table.h"

#include <algorithm>

#include "base/assert.h"

namespace moldau::storage::recovery {

using enum Finding;
using enum Verdict;
using E = const Evidence&;

static bool may_be_lost(E e) { return e.shutdown == Shutdown::power_loss && !e.is_flushed; }
static bool lists(E e, Listing listing) { return e.manifest == Manifest::current && e.listing == listing; }

// clang-format off
static constexpr Case cases[] = {
  {"recorded gap",         gap, keep,     [](E e) { return e.listing == Listing::same; }},
  {"salvaged log",         gap, keep,     [](E e) { return e.manifest == Manifest::salvaged; }},
  {"missing segment",      gap, corrupt,  [](E e) { return lists(e, Listing::next_is_missing); }},
  {"torn segment",         gap, truncate, [](E e) { return may_be_lost(e) && (e.is_dense || lists(e, Listing::longer)); }},
  {"interrupted roll",     gap, truncate, [](E e) { return may_be_lost(e) && e.is_last && (!e.is_compacted ||
                                                    e.manifest == Manifest::unwritten || lists(e, Listing::changed)); }},
  {"gap in a dense log",   gap, corrupt,  [](E e) { return e.is_dense; }},
  {"unchecked log",        gap, keep,     [](E e) { return e.manifest == Manifest::disabled; }},
  {"interrupted cleaning", gap, keep,     [](E e) { return e.is_compacted && lists(e, Listing::omitted); }},
  {"compacted by Kafka",   gap, keep,     [](E e) { return !e.is_sealed && e.is_compacted && e.manifest != Manifest::corrupt &&
                                                    (e.listing == Listing::none || e.listing == Listing::omitted); }},
  {"once compacted",       gap, keep,     [](E e) { return !e.is_sealed && e.is_cleaned &&
                                                    (e.manifest == Manifest::missing || e.manifest == Manifest::outdated); }},
  {"unexplained gap",      gap, suspect},
  {"missing first segment",   missing_head,      corrupt,    [](E e) { return e.manifest == Manifest::current; }},
  {"unexplained start",       missing_head,      suspect},
  {"resized segment",         wrong_size,        corrupt},
  {"unreadable flushed data", unreadable_bytes,  incomplete, [](E e) { return e.is_flushed; }},
  {"torn write",              unreadable_bytes,  truncate},
  {"torn batch",              wrong_crc,         truncate,   [](E e) { return may_be_lost(e) || (!e.is_flushed && e.is_last); }},
  {"corrupt batch",           wrong_crc,         corrupt},
  {"replaced batches",        epoch_mismatch,    corrupt,    [](E e) { return e.listing == Listing::same; }},
  {"unverifiable epochs",     epoch_mismatch,    corrupt,    [](E e) { return e.listing == Listing::changed && e.shutdown != Shutdown::clean; }},
  {"corrupt epoch file",      epoch_mismatch,    rebuild},
  {"foreign epoch",           future_epoch,      corrupt},
  {"missing last segments",   ends_before_start, incomplete, [](E e) { return e.is_flushed; }},
  {"deleted tail",            ends_before_start, truncate},
  {"lost tail",               short_log,         lost_tail,  may_be_lost},
  {"missing tail",            short_log,         incomplete},
  {"lost journal",            lost_journal,      lost_tail,  may_be_lost},
  {"needless journal",        lost_journal,      keep},
};
// clang-format on

std::span<const Case> all_cases() { return cases; }

const Case& decide(const Evidence& evidence) {
  const Case* found = std::ranges::find_if(
      cases, [&](const Case& row) { return row.finding == evidence.finding && row.applies(evidence); });
  MOLDAU_ASSERT(found != std::end(cases));
  MOLDAU_ASSERT_MSG(found->verdict != truncate || !evidence.is_flushed, "recovery must not discard flushed records");
  return *found;
}

}  // namespace moldau::storage::recovery
