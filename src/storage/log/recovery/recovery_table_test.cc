#include "storage/log/recovery/recovery_table.h"

#include <gtest/gtest.h>

#include <functional>
#include <set>

namespace moldau::storage::recovery {
namespace {

using enum Finding;
using enum Verdict;
constexpr Shutdown power_loss = Shutdown::power_loss;

struct Example {
  std::string_view name;
  Verdict verdict;
  Evidence evidence;
};

constexpr Example examples[] = {
    {"recorded gap", keep, {.shutdown = power_loss, .listing = Listing::same, .is_dense = true}},
    {"salvaged log", keep, {.manifest = Manifest::salvaged}},
    {"missing segment", corrupt, {.shutdown = power_loss, .listing = Listing::next_is_missing, .is_dense = true}},
    {"torn segment", truncate, {.shutdown = power_loss, .is_dense = true}},
    {"torn segment", truncate, {.shutdown = power_loss, .listing = Listing::longer, .is_compacted = true}},
    {"interrupted roll", truncate, {.shutdown = power_loss, .is_last = true}},
    {"interrupted roll",
     truncate,
     {.shutdown = power_loss, .manifest = Manifest::unwritten, .is_compacted = true, .is_last = true}},
    {"gap in a dense log", corrupt, {.shutdown = power_loss, .is_flushed = true, .is_dense = true}},
    {"gap in a dense log", corrupt, {.shutdown = Shutdown::process_crash, .is_dense = true}},
    {"unchecked log", keep, {.manifest = Manifest::disabled}},
    {"interrupted cleaning",
     keep,
     {.shutdown = power_loss, .listing = Listing::omitted, .is_compacted = true, .is_last = true}},
    {"compacted by Kafka", keep, {.manifest = Manifest::missing, .is_sealed = false, .is_compacted = true}},
    {"once compacted", keep, {.manifest = Manifest::missing, .is_sealed = false, .is_cleaned = true}},
    {"unexplained gap", suspect, {.manifest = Manifest::missing, .is_sealed = false}},
    {"unexplained gap", suspect, {.manifest = Manifest::corrupt, .is_compacted = true, .is_cleaned = true}},
    {"unexplained gap",
     suspect,
     {.manifest = Manifest::unsealed,
      .listing = Listing::longer,
      .is_sealed = false,
      .is_compacted = true,
      .is_cleaned = true}},
    {"missing first segment", corrupt, {.finding = missing_head}},
    {"unexplained start", suspect, {.finding = missing_head, .manifest = Manifest::missing}},
    {"resized segment", corrupt, {.finding = wrong_size}},
    {"unreadable flushed data", incomplete, {.finding = unreadable_bytes, .shutdown = power_loss, .is_flushed = true}},
    {"torn write", truncate, {.finding = unreadable_bytes, .shutdown = power_loss}},
    {"torn batch", truncate, {.finding = wrong_crc, .shutdown = power_loss}},
    {"torn batch", truncate, {.finding = wrong_crc, .shutdown = Shutdown::process_crash, .is_last = true}},
    {"corrupt batch", corrupt, {.finding = wrong_crc, .shutdown = Shutdown::process_crash}},
    {"corrupt batch", corrupt, {.finding = wrong_crc, .shutdown = power_loss, .is_flushed = true, .is_last = true}},
    {"replaced batches", corrupt, {.finding = epoch_mismatch, .listing = Listing::same}},
    {"unverifiable epochs", corrupt, {.finding = epoch_mismatch, .shutdown = power_loss, .listing = Listing::changed}},
    {"corrupt epoch file", rebuild, {.finding = epoch_mismatch, .listing = Listing::changed}},
    {"foreign epoch", corrupt, {.finding = future_epoch}},
    {"missing last segments", incomplete, {.finding = ends_before_start, .is_flushed = true}},
    {"deleted tail", truncate, {.finding = ends_before_start}},
    {"lost tail", lost_tail, {.finding = short_log, .shutdown = power_loss}},
    {"missing tail", incomplete, {.finding = short_log, .shutdown = power_loss, .is_flushed = true}},
    {"missing tail", incomplete, {.finding = short_log, .shutdown = Shutdown::process_crash}},
    {"lost journal", lost_tail, {.finding = lost_journal, .shutdown = power_loss}},
    {"needless journal", keep, {.finding = lost_journal, .shutdown = Shutdown::process_crash}},
};

TEST(RecoveryTable, every_case_has_an_example) {
  std::set<std::string_view> untested;
  for (const Case& row : all_cases()) untested.insert(row.name);
  for (const auto& [name, verdict, evidence] : examples) {
    EXPECT_EQ(decide(evidence).name, name);
    EXPECT_EQ(decide(evidence).verdict, verdict) << name;
    untested.erase(name);
  }
  EXPECT_EQ(untested, std::set<std::string_view>{});
}

template <class Enum>
std::vector<Enum> up_to(Enum last) {
  std::vector<Enum> values;
  for (int i = 0; i <= static_cast<int>(last); ++i) values.push_back(static_cast<Enum>(i));
  return values;
}

void for_all_evidence(const std::function<void(const Evidence&)>& check) {
  for (const Finding finding : up_to(lost_journal))
    for (const Shutdown shutdown : up_to(power_loss))
      for (const Manifest manifest : up_to(Manifest::current))
        for (const Listing listing : up_to(Listing::next_is_missing))
          for (int bits = 0; bits < 64; ++bits) {
            const auto bit = [bits](int index) { return (bits >> index & 1) != 0; };
            check({finding, shutdown, manifest, listing, bit(0), bit(1), bit(2), bit(3), bit(4), bit(5)});
          }
}

TEST(RecoveryTable, flushed_records_are_never_given_up) {
  for_all_evidence([](const Evidence& evidence) {
    const Case& row = decide(evidence);
    EXPECT_FALSE(evidence.is_flushed && (row.verdict == truncate || row.verdict == lost_tail)) << row.name;
  });
}

TEST(RecoveryTable, a_gap_is_corruption_only_if_something_contradicts_it) {
  for_all_evidence([](const Evidence& evidence) {
    const Case& row = decide(evidence);
    if (evidence.finding != gap && evidence.finding != missing_head) return;
    EXPECT_FALSE(row.verdict == corrupt && !evidence.is_dense && evidence.manifest != Manifest::current) << row.name;
  });
}

}  // namespace
}  // namespace moldau::storage::recovery
