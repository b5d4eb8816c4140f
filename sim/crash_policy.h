// CrashPolicy: decides which broker in a cluster may be killed, lose power or lose its disk without losing committed
// records.
//
// With min.insync.replicas=2, a committed record may exist on only two replicas, so only one replica at a time may lose
// records. In addition, the controller no longer considers a broker an eligible leader after an unclean shutdown, even
// if the broker lost nothing (KIP-966). So from the time one broker loses records until it is back in the ISR, no other
// broker may crash. Crashes that lose no records may overlap. A lost sector can go unnoticed while its replica is in
// the ISR, so that replica no longer counts as a copy.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "server.h"

namespace moldau::sim {

class CrashPolicy {
 public:
  // `controllers` is empty for a standalone node.
  explicit CrashPolicy(std::vector<Server*> controllers) : controllers_(std::move(controllers)) {}

  // Whether this running broker may crash now. If so, the crash is recorded, and the caller must carry it out.
  // `loses_records` means that the broker will lose some or all of its records.
  [[nodiscard]] bool try_reserve_crash(const Server& broker, bool loses_records);
  // Whether all brokers may lose power simultaneously while `victim` loses flushed records. If so, the caller must
  // crash them all.
  [[nodiscard]] bool try_reserve_cluster_crash(const std::vector<Server*>& brokers, const Server& victim);
  // `partition` is the name of the log's directory, such as "t-1".
  void record_lost_sector(const Server& broker, const std::string& partition) { damaged_[partition].insert(broker.id); }

 private:
  struct Crash {
    int64_t broker_epoch;  // epoch of the crashed process
    bool lost_records;
  };
  [[nodiscard]] metadata::MetadataImagePtr latest_metadata() const;
  void remove_recovered();
  [[nodiscard]] bool has_last_intact_replica(const Server& broker) const;

  std::vector<Server*> controllers_;
  std::map<int, Crash> crashes_;                  // the last crash of each broker that may not be back in sync yet
  std::map<std::string, std::set<int>> damaged_;  // by partition, the brokers that have lost a sector of its log
};

}  // namespace moldau::sim
