// Checks share group deliveries: each record is delivered until it is accepted or rejected, to one member at a time,
// and in key order.
#include <algorithm>
#include <map>
#include <set>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

struct Course {
  std::vector<const ShareDelivery*> deliveries;
  int64_t may_end_us = INT64_MAX;  // when a member first sent a terminal acknowledgment
  int64_t ended_us = INT64_MAX;    // when one was first confirmed
};
using Courses = std::map<std::pair<Partition, int64_t>, Course>;

// At the delivery limit, the leader may archive the record without any acknowledgment.
bool is_last(const ShareDelivery& delivery) { return delivery.delivery_count >= share_delivery_limit; }

void check_record(const std::pair<Partition, int64_t>& where, const Course& course, int64_t stale_us,
                  Findings& findings) {
  const auto& [partition, offset] = where;
  for (const ShareDelivery* later : course.deliveries) {
    if (later->asked_us - stale_us > course.ended_us)
      findings.add(Anomaly::delivered_again,
                   "offset {} of {} was acknowledged at {} us, but was delivered to {} at {} us", offset, partition,
                   course.ended_us, later->member, later->got_us);
    if (stale_us > 0) continue;  // a leader change releases all acquisition locks
    for (const ShareDelivery* earlier : course.deliveries)
      if (earlier->got_us < later->asked_us && later->got_us < earlier->held_until_us)
        findings.add(Anomaly::locked_twice,
                     "offset {} of {} was locked by {} until {} us, but was delivered to {} at {} us", offset,
                     partition, earlier->member, earlier->held_until_us, later->member, later->got_us);
  }
}

}  // namespace

void check_share_group(const History& history, Findings& findings) {
  if (!history.has_share_group) return;
  // A power loss may bring back records that retention removed before they were delivered.
  const bool has_retention = history.retention_ms >= 0 || history.retention_bytes >= 0;
  Courses courses;
  for (const ShareDelivery& one : history.share_deliveries) {
    Course& course = courses[{one.partition, one.offset}];
    course.deliveries.push_back(&one);
    if (is_last(one)) course.may_end_us = std::min(course.may_end_us, one.asked_us);
  }
  for (const ShareAnswer& one : history.share_answers) {
    if (!one.ends) continue;
    Course& course = courses[{one.partition, one.offset}];
    course.may_end_us = std::min(course.may_end_us, one.invoked_us);
    course.ended_us = std::min(course.ended_us, one.stored_us);
  }
  for (const auto& [where, course] : courses) check_record(where, course, history.stale_us, findings);

  for (const History::FinalRead& log : history.final_reads) {
    std::map<int, int64_t> free_us;  // by key: the earliest time that all its earlier records may have completed
    for (const Read& record : log.read) {
      const auto found = courses.find({log.partition, record.offset});
      const bool is_done = found != courses.end() && found->second.may_end_us < INT64_MAX;
      if (!is_done && history.shared_partitions.contains(log.partition) && !has_retention)
        findings.add(Anomaly::never_done,
                     "no member accepted or rejected offset {} of {}, which was delivered {} times", record.offset,
                     log.partition, found == courses.end() ? 0 : found->second.deliveries.size());
      if (found == courses.end()) continue;
      for (const ShareDelivery* delivery : found->second.deliveries)
        if (delivery->value != record.value)
          findings.add(Anomaly::inconsistent_offset, "{} got {} at offset {} of {}, which has {}", delivery->member,
                       delivery->value, record.offset, log.partition, record.value);
      const auto keyed = history.keys.find(record.value);
      if (history.share_keys == 0 || keyed == history.keys.end()) continue;
      int64_t& free = free_us[keyed->second];
      for (const ShareDelivery* delivery : found->second.deliveries)
        if (delivery->got_us < free)
          findings.add(Anomaly::overtaken,
                       "{} received offset {} of {} at {} us, before an earlier record with key {} was completed",
                       delivery->member, record.offset, log.partition, delivery->got_us, keyed->second);
      free = std::max(free, found->second.may_end_us);
    }
  }
}

}  // namespace moldau::sim
