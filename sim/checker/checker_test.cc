#include "checker/checker.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <random>

namespace moldau::sim {
namespace {

const Partition p = "t-0";

Operation send(int process, int64_t from_us, int64_t to_us, Value value, std::optional<int64_t> offset,
               Outcome outcome = Outcome::ok) {
  return {.process = process,
          .invoked_us = from_us,
          .completed_us = to_us,
          .outcome = outcome,
          .sent = {{p, value, offset}}};
}
Operation poll(int process, int64_t from_us, int64_t to_us, std::vector<std::pair<int64_t, Value>> reads) {
  Operation operation{.process = process, .invoked_us = from_us, .completed_us = to_us};
  for (const auto& [offset, value] : reads) operation.read.push_back({p, offset, value});
  return operation;
}
History::FinalRead final_read(std::vector<std::pair<int64_t, Value>> reads, int64_t log_start = 0) {
  History::FinalRead read{.partition = p, .log_start_offset = log_start};
  for (const auto& [offset, value] : reads) read.read.push_back({p, offset, value});
  return read;
}
// A valid history of two producers and a consumer. Offset 2 belongs to a transaction marker.
History valid_history() {
  return {.operations = {send(1, 10, 20, 101, 0), send(2, 15, 30, 201, 1), send(1, 40, 50, 102, 3),
                         send(2, 40, 60, 202, {}, Outcome::info), send(1, 70, 80, 103, {}, Outcome::fail),
                         poll(3, 25, 35, {{0, 101}, {1, 201}}), poll(3, 65, 75, {{3, 102}, {4, 202}})},
          .final_reads = {final_read({{0, 101}, {1, 201}, {3, 102}, {4, 202}})}};
}

std::vector<Anomaly> anomalies_in(const History& history) {
  std::vector<Anomaly> found;
  for (const Finding& finding : check(history).findings) found.push_back(finding.anomaly);
  return found;
}
bool has_anomaly(const History& history, Anomaly anomaly) {
  const std::vector<Anomaly> found = anomalies_in(history);
  return std::ranges::find(found, anomaly) != found.end();
}

TEST(Checker, accepts_a_valid_history) {
  EXPECT_TRUE(check(valid_history()).findings.empty());
  EXPECT_TRUE(check({}).findings.empty());
}

TEST(Checker, finds_a_lost_acknowledged_value) {
  History history = valid_history();
  history.final_reads[0].read.erase(history.final_reads[0].read.begin() + 1);
  EXPECT_TRUE(has_anomaly(history, Anomaly::lost_write));
  history.final_reads[0] = final_read({{0, 101}, {1, 201}, {4, 202}});  // the record at offset 3 is missing
  EXPECT_TRUE(has_anomaly(history, Anomaly::lost_write));
}

TEST(Checker, finds_a_lost_value_of_unknown_outcome_if_it_was_read) {
  History history = valid_history();
  history.final_reads[0].read.pop_back();
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::lost_write}));
  history.operations.pop_back();  // if no consumer read the value, it may never have been written
  EXPECT_TRUE(check(history).findings.empty());
}

TEST(Checker, accepts_that_retention_removes_values) {
  History history = valid_history();
  history.final_reads[0] = final_read({{3, 102}, {4, 202}}, 3);
  EXPECT_TRUE(check(history).findings.empty());
  history.final_reads[0].log_start_offset = 1;
  EXPECT_TRUE(has_anomaly(history, Anomaly::lost_write));
}

TEST(Checker, finds_a_value_at_two_offsets) {
  History history = valid_history();
  history.final_reads[0].read.push_back({p, 5, 101});
  EXPECT_TRUE(has_anomaly(history, Anomaly::duplicate));
}

TEST(Checker, accepts_duplicate_only_from_a_leader_that_never_had_the_original) {
  const auto is_accepted = [](const History::AppendAfterFullTruncation& append) {
    History history = valid_history();
    history.final_reads[0].read.push_back({p, 5, 101});
    history.appends_after_full_truncation = {append};
    return !has_anomaly(history, Anomaly::duplicate);
  };
  EXPECT_TRUE(is_accepted({p, 3, 5, 5}));
  EXPECT_FALSE(is_accepted({p, 0, 5, 5})) << "it had the original";
  EXPECT_FALSE(is_accepted({p, 3, 3, 4})) << "a later leader wrote the copy";
  EXPECT_FALSE(is_accepted({p, 3, 6, 7})) << "an earlier leader wrote the copy";
  EXPECT_FALSE(is_accepted({"t-1", 3, 5, 5}));
}

TEST(Checker, counts_only_checks_that_had_something_to_examine) {
  const Verdict empty = check({});
  for (const auto& [anomaly, count] : empty.checks) EXPECT_EQ(count, 0U) << name_of(anomaly);
  const Verdict verdict = check(valid_history());
  EXPECT_GT(verdict.checks.at(Anomaly::lost_write), 0U);
  EXPECT_EQ(verdict.checks.at(Anomaly::torn_transaction), 0U);
  EXPECT_EQ(verdict.checks.at(Anomaly::key_order_violation), 0U);
}

TEST(Checker, finds_two_values_at_one_offset) {
  History history = valid_history();
  history.operations.push_back(poll(4, 90, 95, {{1, 999}}));
  EXPECT_TRUE(has_anomaly(history, Anomaly::inconsistent_offset));
}

TEST(Checker, finds_an_acknowledged_offset_that_holds_another_value) {
  History history = valid_history();
  history.operations.push_back(send(5, 90, 95, 501, 3));
  EXPECT_TRUE(has_anomaly(history, Anomaly::inconsistent_offset));
}

TEST(Checker, finds_a_failed_value_that_was_read) {
  History history = valid_history();
  history.operations.push_back(poll(4, 90, 95, {{5, 103}}));
  EXPECT_TRUE(has_anomaly(history, Anomaly::aborted_read));
}

TEST(Checker, finds_skips_and_rewinds_within_and_between_polls) {
  History history = valid_history();
  history.operations[5].read.pop_back();  // reads 0, then 3: skips 1
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::skipped_between_polls}));
  history.operations[6].repositioned.insert(p);
  EXPECT_TRUE(check(history).findings.empty());

  history = valid_history();
  history.operations.push_back(poll(4, 90, 95, {{0, 101}, {3, 102}}));
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::skipped_in_poll}));

  history = valid_history();
  history.operations.push_back(poll(4, 90, 95, {{1, 201}, {0, 101}}));
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::backwards_in_poll}));

  history = valid_history();
  history.operations.push_back(poll(3, 90, 95, {{4, 202}}));
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::backwards_between_polls}));
}

TEST(Checker, finds_reordered_sends_when_the_offset_is_known_only_from_a_read) {
  History history = valid_history();
  history.operations[2].sent[0].offset.reset();
  history.operations[2].outcome = Outcome::info;
  std::swap(history.operations[0].sent[0].value, history.operations[2].sent[0].value);
  history.operations[0].sent[0].offset = 3;
  EXPECT_TRUE(has_anomaly(history, Anomaly::reordered_send));
}

TEST(Checker, finds_real_time_order_violations) {
  History history = valid_history();
  history.operations[1] = send(7, 51, 55, 201, 1);  // starts after value 102 got offset 3
  history.operations[5] = poll(3, 25, 35, {{0, 101}});
  history.operations[6].repositioned.insert(p);
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::real_time_order_violation}));
}

TEST(Checker, finds_decreasing_watermarks_unless_the_requests_overlap) {
  History history{.watermarks = {{p, 10, 20, 5, 5}, {p, 15, 30, 4, 4}, {p, 40, 50, 6, 6}}};
  EXPECT_TRUE(check(history).findings.empty());
  history.watermarks.push_back({p, 60, 70, 5, 5});
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::watermark_regression, Anomaly::watermark_regression}));
  history.watermarks.back() = {p, 60, 70, 6, 5};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::invalid_last_stable_offset, Anomaly::watermark_regression}));
}

TEST(Checker, accepts_lower_watermark_from_new_leader) {
  History history{.watermarks = {{p, 10, 20, 5, 5, 1}, {p, 30, 40, 4, 4, 2}}};
  EXPECT_TRUE(check(history).findings.empty());
  history.watermarks.push_back({p, 50, 60, 4, 4, 1});
  EXPECT_TRUE(has_anomaly(history, Anomaly::watermark_regression));
}

TEST(Checker, finds_a_last_stable_offset_that_lags_without_transactions) {
  EXPECT_EQ(anomalies_in({.watermarks = {{p, 10, 20, 5, 4}}}), (std::vector{Anomaly::invalid_last_stable_offset}));
}

Commit commit(int64_t from_us, int64_t to_us, int generation, int64_t offset, Outcome outcome = Outcome::ok) {
  return {.group = "g",
          .partition = p,
          .invoked_us = from_us,
          .completed_us = to_us,
          .outcome = outcome,
          .generation = generation,
          .offset = offset,
          .processed_offset = offset};
}
CommittedOffset fetched_offset(int64_t at_us, int64_t offset) {
  return {.group = "g", .partition = p, .invoked_us = at_us, .completed_us = at_us + 1, .offset = offset};
}

TEST(Checker, accepts_group_offsets_that_follow_the_commits) {
  EXPECT_TRUE(check({.commits = {commit(10, 20, 1, 5), commit(30, 40, 1, 8), commit(50, 60, 2, 9, Outcome::info),
                                 commit(70, 80, 2, 7, Outcome::fail)},
                     .fetched_offsets = {fetched_offset(5, -1), fetched_offset(15, -1), fetched_offset(16, 5),
                                         fetched_offset(25, 5), fetched_offset(35, 5), fetched_offset(36, 8),
                                         fetched_offset(65, 8), fetched_offset(90, 9), fetched_offset(91, 8)}})
                  .findings.empty());
}

TEST(Checker, finds_lost_and_phantom_group_offsets) {
  const std::vector<Commit> commits = {commit(10, 20, 1, 5), commit(30, 40, 1, 8), commit(50, 60, 1, 9, Outcome::fail)};
  EXPECT_EQ(anomalies_in({.commits = commits, .fetched_offsets = {fetched_offset(41, 5)}}),
            (std::vector{Anomaly::lost_commit}));
  EXPECT_EQ(anomalies_in({.commits = commits, .fetched_offsets = {fetched_offset(41, -1)}}),
            (std::vector{Anomaly::lost_commit}));
  EXPECT_EQ(anomalies_in({.commits = commits, .fetched_offsets = {fetched_offset(70, 9)}}),
            (std::vector{Anomaly::aborted_commit_visible}));
  EXPECT_EQ(anomalies_in({.commits = commits, .fetched_offsets = {fetched_offset(70, 6)}}),
            (std::vector{Anomaly::phantom_commit}));
  EXPECT_EQ(anomalies_in({.commits = commits, .fetched_offsets = {fetched_offset(5, 8)}}),
            (std::vector{Anomaly::phantom_commit}));
}

TEST(Checker, accepts_stale_group_offsets_only_while_deposed_leader_may_respond) {
  History history{.commits = {commit(10, 20, 1, 5), commit(30, 40, 1, 8)}, .fetched_offsets = {{"g", p, 50, 60, 5}}};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::lost_commit}));
  history.max_staleness_us = 10;
  EXPECT_TRUE(check(history).findings.empty());
  history.fetched_offsets = {{"g", p, 51, 60, 5}};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::lost_commit}));
}

TEST(Checker, finds_commits_of_an_old_generation_and_of_unprocessed_records) {
  EXPECT_EQ(anomalies_in({.commits = {commit(10, 20, 2, 5), commit(30, 40, 1, 8)}}),
            (std::vector{Anomaly::stale_commit}));
  EXPECT_TRUE(check({.commits = {commit(10, 20, 2, 5), commit(15, 40, 1, 8)}}).findings.empty());
  Commit early = commit(10, 20, 1, 5);
  early.processed_offset = 4;
  EXPECT_EQ(anomalies_in({.commits = {early}}), (std::vector{Anomaly::commit_ahead_of_processing}));
}

TEST(Checker, finds_a_commit_after_a_member_learned_of_a_newer_generation) {
  const std::vector<Membership> second = {
      {.group = "g", .identity = "a", .generation = 2, .assigned_us = 25, .partitions = {p}}};
  EXPECT_EQ(anomalies_in({.commits = {commit(30, 40, 1, 8)}, .memberships = second}),
            (std::vector{Anomaly::stale_commit}));
  EXPECT_TRUE(check({.commits = {commit(20, 40, 1, 8)}, .memberships = second}).findings.empty());
  EXPECT_TRUE(check({.commits = {commit(30, 40, 1, 8, Outcome::info), commit(30, 40, 2, 8)}, .memberships = second})
                  .findings.empty());
}

TEST(Checker, ignores_a_generation_whose_assignment_no_member_received) {
  const auto membership_at = [](int generation, int64_t at_us) {
    return Membership{.group = "g", .identity = "a", .generation = generation, .assigned_us = at_us, .partitions = {p}};
  };
  const std::vector<Commit> commits = {commit(10, 20, 8, 5), commit(40, 50, 6, 8)};
  EXPECT_TRUE(
      check({.commits = commits, .memberships = {membership_at(6, 30), membership_at(8, 60)}}).findings.empty());
  EXPECT_EQ(anomalies_in({.commits = commits, .memberships = {membership_at(8, 15), membership_at(6, 30)}}),
            (std::vector{Anomaly::stale_commit}));
}

TEST(Checker, finds_a_partition_owned_by_two_members_in_one_generation) {
  History history{.memberships = {{.group = "g", .identity = "a", .generation = 1, .partitions = {"t-0", "t-1"}},
                                  {.group = "g", .identity = "b", .generation = 1, .partitions = {"t-2"}},
                                  {.group = "g", .identity = "a", .generation = 1, .partitions = {"t-0", "t-1"}},
                                  {.group = "g", .identity = "b", .generation = 2, .partitions = {"t-0", "t-1"}},
                                  {.group = "h", .identity = "c", .generation = 1, .partitions = {"t-0"}}}};
  EXPECT_TRUE(check(history).findings.empty());
  history.memberships[1].partitions.insert("t-1");
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::owned_twice, Anomaly::owned_twice}));
}

TEST(Checker, finds_a_group_offset_that_skipped_an_unread_value) {
  History history = valid_history();
  for (size_t i : {5, 6}) history.operations[i].group = "g";
  history.commits = {commit(36, 38, -1, 2), commit(76, 78, -1, 5)};
  history.fetched_offsets = {fetched_offset(40, 2), fetched_offset(80, 5)};
  EXPECT_TRUE(check(history).findings.empty());
  history.operations[5].group = "other";
  EXPECT_EQ(anomalies_in(history),
            (std::vector{Anomaly::commit_past_unread_record, Anomaly::commit_past_unread_record}));
  history.operations[5].group = "g";
  history.commits = {commit(10, 12, -1, 5)};
  history.fetched_offsets = {fetched_offset(50, 5)};  // offsets 3 and 4 are not read until later
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::commit_past_unread_record}));
}

TEST(Checker, accepts_that_a_group_skips_removed_values) {
  History history = valid_history();
  history.operations[6].group = "g";
  history.commits = {commit(76, 78, -1, 5)};
  history.fetched_offsets = {fetched_offset(80, 5)};
  history.retention_ms = 0;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::commit_past_unread_record}));
  int64_t first_read = INT64_MAX;
  for (const ConsumedRecord& read : history.operations[6].read) first_read = std::min(first_read, read.offset);
  history.log_starts = {{.partition = p, .completed_us = 71, .offset = first_read, .wall_clock_ms = 10'000}};
  EXPECT_TRUE(check(history).findings.empty());
}

TEST(Checker, finds_timestamp_lookups_that_missed_the_first_record) {
  History history = valid_history();
  const std::vector<int64_t> times_ms = {100, 300, 200, 400};
  for (size_t i = 0; i < 4; ++i) history.final_reads[0].read[i].timestamp_ms = times_ms[i];
  const auto lookup = [](int64_t timestamp_ms, int64_t found, int64_t at_us = 90) {
    return TimeLookup{.partition = p,
                      .invoked_us = at_us,
                      .completed_us = at_us + 1,
                      .timestamp_ms = timestamp_ms,
                      .found_offset = found};
  };
  history.lookups = {lookup(0, 0), lookup(101, 1), lookup(200, 1), lookup(301, 4), lookup(401, -1), lookup(300, -1, 5)};
  EXPECT_TRUE(check(history).findings.empty());
  for (const TimeLookup& wrong : {lookup(200, 3), lookup(301, 3), lookup(401, 4), lookup(300, -1)}) {
    history.lookups = {wrong};
    EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::wrong_timestamp_lookup})) << wrong.timestamp_ms;
  }
  // Retention deleted the first three records, and a power loss undid the deletion.
  history.retention_ms = 500;
  history.lookups = {lookup(200, 3)};
  history.lookups[0].wall_clock_ms = 801;
  EXPECT_TRUE(check(history).findings.empty());
  history.lookups[0].wall_clock_ms = 800;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::wrong_timestamp_lookup}))
      << "retention could not remove the second record yet";
  history.lookups = {lookup(150, 2)};
  history.lookups[0].wall_clock_ms = 801;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::wrong_timestamp_lookup})) << "no record has offset 2";
  history.retention_ms = -1;
  history.final_reads[0] = final_read({{3, 102}, {4, 202}}, 3);  // lookups below the log start offset cannot be checked
  history.lookups = {lookup(100, 0)};
  EXPECT_TRUE(check(history).findings.empty());
}

TEST(Checker, accepts_a_log_start_only_up_to_the_offset_of_delete_records) {
  History history = valid_history();
  history.final_reads[0] = final_read({{3, 102}, {4, 202}}, 3);
  history.log_starts = {{.partition = p, .completed_us = 81, .offset = 3}};
  history.deleted_before[p] = 3;
  EXPECT_TRUE(check(history).findings.empty());
  history.deleted_before[p] = 2;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::removed_too_early}));
}

TEST(Checker, finds_values_that_retention_should_have_kept) {
  History history = valid_history();
  history.final_reads[0] = final_read({{3, 102}, {4, 202}}, 3);
  history.operations[0].sent[0].timestamp_ms = 1000;
  history.operations[1].sent[0].timestamp_ms = 900;  // older, but in the same segment as the newer record
  history.log_starts = {{.partition = p, .completed_us = 81, .offset = 3, .wall_clock_ms = 1501}};
  history.retention_ms = 500;
  EXPECT_TRUE(check(history).findings.empty());
  history.log_starts[0].wall_clock_ms = 1499;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::removed_too_early}));
  history.retention_ms = -1;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::removed_too_early})) << "retention is off";
  history.retention_bytes = 100;
  history.final_reads[0].size_bytes = 100;
  EXPECT_TRUE(check(history).findings.empty());
  history.final_reads[0].size_bytes = 99;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::removed_too_early}));
}

// A member of a consumer group (KIP-848).
Membership member(std::string identity, int epoch, int64_t requested_us, int64_t assigned_us, int64_t held_until_us) {
  return {.group = "g",
          .identity = std::move(identity),
          .generation = epoch,
          .requested_us = requested_us,
          .assigned_us = assigned_us,
          .held_until_us = held_until_us,
          .partitions = {p}};
}

TEST(Checker, finds_two_owners_of_a_partition_in_a_group_with_member_epochs) {
  History history{.memberships = {member("a", 5, 10, 12, 20), member("b", 6, 15, 22, 30)},
                  .groups_with_member_epochs = {"g"}};
  EXPECT_TRUE(check(history).findings.empty());
  history.memberships[0].held_until_us = 25;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::owned_twice}));
  history.max_staleness_us = 5;
  EXPECT_TRUE(check(history).findings.empty()) << "a stale coordinator may have responded";
  // The group was recreated.
  EXPECT_TRUE(check({.memberships = {member("a", 5, 10, 12, 20), member("b", 5, 25, 28, 30)},
                     .groups_with_member_epochs = {"g"}})
                  .findings.empty());
}

TEST(Checker, finds_commit_for_partition_reassigned_to_another_member) {
  Commit late = commit(30, 40, 5, 8);
  late.member = "a";
  late.assigned_us = 12;
  History history{.commits = {late}, .memberships = {member("b", 6, 15, 22, 0)}, .groups_with_member_epochs = {"g"}};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::stale_commit}));
  history.commits[0].assigned_us = 16;  // member a may have been assigned the partition after member b
  EXPECT_TRUE(check(history).findings.empty());
  history.commits[0] = late;
  history.memberships[0].partitions = {"t-1"};
  EXPECT_TRUE(check(history).findings.empty()) << "an older epoch alone is not an anomaly";
}

Operation transaction(int process, int64_t from_us, int64_t to_us, std::vector<SentRecord> sent,
                      Outcome outcome = Outcome::ok) {
  return {
      .process = process, .invoked_us = from_us, .completed_us = to_us, .outcome = outcome, .sent = std::move(sent)};
}

TEST(Checker, finds_partially_applied_transaction) {
  History history = valid_history();
  history.has_transactions = true;
  history.operations.push_back(transaction(4, 80, 90, {{p, 401, {}}, {p, 402, {}}}, Outcome::info));
  EXPECT_TRUE(check(history).findings.empty()) << "none of its records are visible";
  history.final_reads[0].read.push_back({p, 6, 401});
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::torn_transaction}));
  history.final_reads[0].read.push_back({p, 7, 402});
  EXPECT_TRUE(check(history).findings.empty());
  history.operations.back().outcome = Outcome::fail;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::aborted_read, Anomaly::aborted_read}));
}

TEST(Checker, accepts_that_retention_removes_a_part_of_a_transaction) {
  History history{.operations = {transaction(4, 80, 90, {{p, 401, 3}, {p, 402, 4}, {p, 403, {}}}, Outcome::info)},
                  .final_reads = {final_read({{4, 402}}, 4)}};
  EXPECT_TRUE(check(history).findings.empty());
  history.final_reads = {final_read({{3, 401}}, 3)};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::torn_transaction}));
}

TEST(Checker, finds_a_last_stable_offset_beyond_the_high_watermark) {
  EXPECT_TRUE(check({.watermarks = {{p, 10, 20, 5, 4}}, .has_transactions = true}).findings.empty());
  EXPECT_EQ(anomalies_in({.watermarks = {{p, 10, 20, 5, 6}}, .has_transactions = true}),
            (std::vector{Anomaly::invalid_last_stable_offset}));
}

// A group that derived 901 from 101 and 902 from 201, and committed offset 2 in the same transaction.
History processing_history() {
  History history = valid_history();
  history.has_transactions = true;
  history.operations.push_back(transaction(5, 80, 90, {{"u-0", 901, 0, -1, 101}, {"u-0", 902, 1, -1, 201}}));
  history.operations.back().group = "g";
  history.operations[5].group = "g";
  history.commits = {commit(85, 90, -1, 2)};
  history.fetched_offsets = {fetched_offset(95, 2)};
  history.final_reads.push_back({.partition = "u-0", .read = {{"u-0", 0, 901}, {"u-0", 1, 902}}});
  return history;
}

TEST(Checker, finds_records_that_a_group_processed_twice_or_never) {
  EXPECT_TRUE(check(processing_history()).findings.empty());

  History duplicated_history = processing_history();
  duplicated_history.operations.push_back(transaction(6, 92, 94, {{"u-0", 903, 2, -1, 101}}));
  duplicated_history.operations.back().group = "g";
  duplicated_history.final_reads[1].read.push_back({"u-0", 2, 903});
  EXPECT_EQ(anomalies_in(duplicated_history), (std::vector{Anomaly::processed_twice}));
  duplicated_history.operations.back().group = "another";
  EXPECT_TRUE(check(duplicated_history).findings.empty());

  History skipped_history = processing_history();
  skipped_history.operations[7].sent.pop_back();
  skipped_history.final_reads[1].read.pop_back();
  EXPECT_EQ(anomalies_in(skipped_history), (std::vector{Anomaly::never_processed}));
  skipped_history.log_starts = {{.partition = p, .completed_us = 96, .offset = 2}};
  skipped_history.retention_bytes = 0;
  EXPECT_TRUE(check(skipped_history).findings.empty()) << "records deleted before they were read need no processing";
}

TEST(Checker, finds_transactional_offsets_visible_after_abort_or_lost_after_commit) {
  History history = processing_history();
  history.commits[0].outcome = Outcome::fail;
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::aborted_commit_visible}));
  history = processing_history();
  history.fetched_offsets = {fetched_offset(95, -1)};
  EXPECT_EQ(anomalies_in(history), (std::vector{Anomaly::lost_commit}));
}

// Returns a valid history with unknown outcomes, gaps and several readers.
History random_history(uint64_t seed, int writes) {
  std::mt19937_64 random(seed);
  History history;
  std::vector<std::pair<int64_t, Value>> log;
  int64_t offset = 0;
  int64_t now_us = 0;
  std::vector<size_t> position(3, 0);
  for (int i = 0; i < writes; ++i) {
    const int process = static_cast<int>(random() % 3);
    const auto value = static_cast<Value>(i + 1);
    const auto roll = random() % 10;
    now_us += 2;
    if (roll == 0) {
      history.operations.push_back(send(process, now_us, now_us + 1, value, {}, Outcome::fail));
    } else {
      const bool was_acknowledged = roll > 2;
      if (was_acknowledged || roll == 1) {
        offset += static_cast<int64_t>(random() % 20 == 0);
        log.emplace_back(offset, value);
      }
      history.operations.push_back(send(process, now_us, now_us + 1, value,
                                        was_acknowledged ? std::optional(offset) : std::nullopt,
                                        was_acknowledged ? Outcome::ok : Outcome::info));
      if (was_acknowledged || roll == 1) ++offset;
    }
    const auto reader = random() % 3;
    const size_t end = std::min(log.size(), position[reader] + random() % 5);
    now_us += 2;
    history.operations.push_back(
        poll(10 + static_cast<int>(reader), now_us, now_us + 1,
             {log.begin() + static_cast<ptrdiff_t>(position[reader]), log.begin() + static_cast<ptrdiff_t>(end)}));
    position[reader] = end;
  }
  history.final_reads.push_back(final_read(log));
  return history;
}

// Extends valid_history() with a share group that receives and accepts each record in order. Values 101 and 102 have
// the same key.
History share_group_history() {
  History history = valid_history();
  history.has_share_group = true;
  history.share_keys = 1;
  history.keys = {{101, 0}, {102, 0}};
  history.drained_share_partitions = {p};
  int64_t now_us = 100;
  for (const ConsumedRecord& record : history.final_reads[0].read) {
    history.share_deliveries.push_back({p, record.offset, record.value, 1, "a", now_us, now_us + 5, now_us + 10});
    history.share_acknowledgements.push_back({p, record.offset, true, now_us + 10, now_us + 15});
    now_us += 20;
  }
  return history;
}

TEST(Checker, finds_share_group_delivery_anomalies) {
  EXPECT_TRUE(check(share_group_history()).findings.empty());
  History history = share_group_history();
  history.share_deliveries.push_back({p, 0, 101, 2, "b", 120, 125, 130});
  EXPECT_EQ(anomalies_in(history), std::vector{Anomaly::delivered_again});
  history = share_group_history();
  history.share_deliveries.push_back({p, 0, 101, 1, "b", 106, 108, 130});
  EXPECT_EQ(anomalies_in(history), std::vector{Anomaly::locked_twice});
  history = share_group_history();
  history.share_acknowledgements.erase(history.share_acknowledgements.begin() + 1);
  EXPECT_EQ(anomalies_in(history), std::vector{Anomaly::never_acknowledged});
  history = share_group_history();
  history.share_deliveries.push_back({p, 3, 102, 1, "b", 101, 104, 104});
  EXPECT_EQ(anomalies_in(history), std::vector{Anomaly::key_order_violation});
}

TEST(Checker, accepts_random_valid_histories_and_finds_a_fault_planted_in_each) {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    const History valid = random_history(seed, 60);
    ASSERT_TRUE(check(valid).findings.empty()) << check(valid).findings[0].text;
    std::mt19937_64 random(seed);
    auto& last = valid.final_reads[0].read;
    const size_t victim = random() % last.size();
    History wrong = valid;
    switch (seed % 4) {
      case 0:
        wrong.final_reads[0].read[victim].value = 1'000'000;
        break;
      case 1:
        wrong.final_reads[0].read.push_back({p, last.back().offset + 1, last[victim].value});
        break;
      case 2:
        std::swap(wrong.final_reads[0].read[victim].value, wrong.final_reads[0].read[(victim + 1) % last.size()].value);
        break;
      default:
        for (Operation& operation : wrong.operations)
          if (operation.outcome == Outcome::ok && !operation.sent.empty() && operation.sent[0].offset)
            ++*operation.sent[0].offset;
    }
    EXPECT_FALSE(check(wrong).findings.empty()) << "seed " << seed;
  }
}

}  // namespace
}  // namespace moldau::sim
