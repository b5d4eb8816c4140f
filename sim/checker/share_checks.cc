// Checks share group deliveries: each record is delivered until it is accepted or rejected, to one member at a time,
// and in key order.
#include <algorithm>
#include <map>
#include <set>

#include "checker/observed_log.h"

namespace moldau::sim {

namespace {

struct RecordLifecycle {
  std::vector<const ShareDelivery*> deliveries;
  int64_t ack_sent_us = INT64_MAX;       // when a member first sent a terminal acknowledgment
  int64_t ack_confirmed_us = INT64_MAX;  // when a terminal acknowledgment was first confirmed
};
using RecordLifecycles = std::map<std::pair<Partition, int64_t>, RecordLifecycle>;

// At the delivery limit, the leader may archive the record without any acknowledgment.
bool is_final_delivery(const ShareDelivery& delivery) { return delivery.delivery_count >= share_delivery_limit; }

void check_record(const std::pair<Partition, int64_t>& location, const RecordLifecycle& lifecycle,
                  int64_t max_staleness_us, Findings& findings) {
  const auto& [partition, offset] = location;
  for (const ShareDelivery* later : lifecycle.deliveries) {
    if (lifecycle.ack_confirmed_us < INT64_MAX) findings.look_for(Anomaly::delivered_again);
    if (later->requested_us - max_staleness_us > lifecycle.ack_confirmed_us)
      findings.add(Anomaly::delivered_again,
                   "offset {} of {} was acknowledged at {} us, but was delivered to {} at {} us", offset, partition,
                   lifecycle.ack_confirmed_us, later->member, later->received_us);
    if (max_staleness_us > 0) continue;  // skip in clusters: a leader change releases all acquisition locks
    if (lifecycle.deliveries.size() > 1) findings.look_for(Anomaly::locked_twice);
    for (const ShareDelivery* earlier : lifecycle.deliveries)
      if (earlier->received_us < later->requested_us && later->received_us < earlier->held_until_us)
        findings.add(Anomaly::locked_twice,
                     "offset {} of {} was locked by {} until {} us, but was delivered to {} at {} us", offset,
                     partition, earlier->member, earlier->held_until_us, later->member, later->received_us);
  }
}

}  // namespace

void check_share_group(const History& history, Findings& findings) {
  if (history.max_staleness_us > 0) findings.rule_out(Anomaly::locked_twice);
  if (!history.has_share_group) return;
  // With retention, a record in the final read may never have been delivered: retention may have deleted it, and a
  // power loss may then have undone the deletion.
  const bool has_retention =
      history.retention_ms >= 0 || history.retention_bytes >= 0 || !history.deleted_before.empty();
  RecordLifecycles lifecycles;
  for (const ShareDelivery& event : history.share_deliveries) {
    RecordLifecycle& lifecycle = lifecycles[{event.partition, event.offset}];
    lifecycle.deliveries.push_back(&event);
    if (is_final_delivery(event)) lifecycle.ack_sent_us = std::min(lifecycle.ack_sent_us, event.requested_us);
  }
  for (const ShareAcknowledgement& event : history.share_acknowledgements) {
    if (!event.is_terminal) continue;
    RecordLifecycle& lifecycle = lifecycles[{event.partition, event.offset}];
    lifecycle.ack_sent_us = std::min(lifecycle.ack_sent_us, event.invoked_us);
    lifecycle.ack_confirmed_us = std::min(lifecycle.ack_confirmed_us, event.confirmed_us);
  }
  for (const auto& [location, lifecycle] : lifecycles)
    check_record(location, lifecycle, history.max_staleness_us, findings);

  for (const History::FinalRead& log : history.final_reads) {
    std::map<int, int64_t>
        unblocked_us_by_key;  // earliest time at which all preceding records with the key may have completed
    for (const ConsumedRecord& record : log.read) {
      const auto found = lifecycles.find({log.partition, record.offset});
      const bool is_done = found != lifecycles.end() && found->second.ack_sent_us < INT64_MAX;
      const bool must_be_done = history.drained_share_partitions.contains(log.partition) && !has_retention;
      if (must_be_done) findings.look_for(Anomaly::never_acknowledged);
      if (must_be_done && !is_done)
        findings.add(Anomaly::never_acknowledged,
                     "no member accepted or rejected offset {} of {}, which was delivered {} times", record.offset,
                     log.partition, found == lifecycles.end() ? 0 : found->second.deliveries.size());
      if (found == lifecycles.end()) continue;
      for (const ShareDelivery* delivery : found->second.deliveries)
        if (delivery->value != record.value)
          findings.add(Anomaly::inconsistent_offset, "{} got {} at offset {} of {}, which has {}", delivery->member,
                       delivery->value, record.offset, log.partition, record.value);
      const auto keyed = history.keys.find(record.value);
      if (history.share_keys == 0 || keyed == history.keys.end()) continue;
      int64_t& unblocked_us = unblocked_us_by_key[keyed->second];
      if (unblocked_us > 0) findings.look_for(Anomaly::key_order_violation);
      for (const ShareDelivery* delivery : found->second.deliveries)
        if (delivery->received_us < unblocked_us)
          findings.add(Anomaly::key_order_violation,
                       "{} received offset {} of {} at {} us, before an earlier record with key {} was completed",
                       delivery->member, record.offset, log.partition, delivery->received_us, keyed->second);
      if (has_retention && !is_done) continue;  // its deletion may have unblocked the key
      unblocked_us = std::max(unblocked_us, found->second.ack_sent_us);
    }
  }
}

}  // namespace moldau::sim
