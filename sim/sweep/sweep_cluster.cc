#include "sweep/sweep_cluster.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "client/admin/nodes.h"
#include "client/admin/reassignments.h"
#include "client/admin/topics.h"
#include "storage/seal.h"

namespace moldau::sim {

using Role = Situation::Role;
using State = Situation::State;

static int next_node(int id) { return id % static_cast<int>(node_ids.size()) + 1; }

// --- building history ---

void SweepCluster::prepare(int restarts) {
  for (const int id : node_ids) nodes_.start(id);
  wait_for_all_nodes();
  ledger_.open();
  write_rounds(1);
  for (const char* topic : {"__consumer_offsets", "__transaction_state", "__share_group_state"})
    configure(topic, {"internal.segment.bytes", "700"});
  if (nodes_.is_tiered) configure("__remote_log_metadata", {"segment.ms", "8000"});
  write_rounds(5);
  for (int i = 0; i < restarts; ++i)
    for (const int id : node_ids) {
      nodes_.stop(id);
      older_files_[id] = copy_files(nodes_.machine(id).disk, volume_path);
      nodes_.start(id);
      wait_for_all_nodes();
      write_rounds(2);
    }
  ledger_.delete_records_before(25);
  ledger_.write_from_idle_producer();  // after DeleteRecords, so that a rebuilt replica also gets this producer's state
  // Let the cleaner remove the existing tombstones. Later ones are retained.
  nodes_.run_for(8 * second_us);
  configure(compacted_topic, {"delete.retention.ms", std::nullopt});
  controller_ = active_controller();
  leader_ = next_node(controller_);
  for (const int id : {next_node(leader_), leader_}) {
    make_leader(id);
    write_rounds(2);
  }
  ledger_.check_leaders();
  ledger_.check_replicas();
  // Let checkpointing and compaction catch up, so that only the last round of writes is not yet covered by them.
  nodes_.run_for(12 * second_us);
  write_rounds(1);
  ledger_.leave_transaction_open();
  nodes_.run_for(second_us / 10);
}

void SweepCluster::let_partitions_sleep() {
  ledger_.abort_open_transaction();
  for (const int id : {next_node(leader_), leader_}) make_leader(id);  // closes the share group's reader
  for (int i = 0; i < 150; ++i) nodes_.run_for(second_us);
  for (const int id : node_ids) {
    const Files volume = copy_files(nodes_.machine(id).disk, volume_path);
    const auto file =
        std::ranges::find_if(volume, [](const auto& entry) { return entry.first.ends_with(storage::seal_file); });
    const storage::DirectorySeal seal = storage::decode_seal(as_text(file->second)).value();
    for (const char* topic : {plain_topic, transactional_topic, compacted_topic})
      if (seal.find(topic, 0)->summary == nullptr)
        throw InvariantViolation{fmt::format("{} does not sleep on node {}", topic, id)};
  }
}

std::map<int, Files> SweepCluster::stop_and_copy_volumes() {
  std::map<int, Files> volumes;
  for (const int id : node_ids) {
    nodes_.stop(id);
    volumes[id] = copy_files(nodes_.machine(id).disk, volume_path);
  }
  return volumes;
}

// --- operator actions ---

void SweepCluster::configure(const std::string& topic, client::ConfigChange change) {
  nodes_.retry_until_ok("a config change", [&] {
    return error_message_of(client_.call(client::alter_topic_configs, topic, {change}, false));
  });
}

void SweepCluster::write_rounds(int count) {
  for (int i = 0; i < count; ++i) ledger_.write_round();
}

void SweepCluster::wait_for_all_nodes() {
  for (const int id : node_ids)
    nodes_.retry_until_ok("a node to be in sync or report an actionable error",
                          [&] { return nodes_.is_out_of_service(id) ? "" : nodes_.out_of_sync_reason(id); });
}

void SweepCluster::restart(int id) {
  nodes_.stop(id);
  nodes_.start(id);
  wait_for_all_nodes();
}

int SweepCluster::active_controller() {
  int id = -1;
  nodes_.retry_until_ok("an active controller", [&] {
    const auto quorum = client_.call(client::describe_quorum);
    if (quorum) id = quorum->leader_id;
    return error_message_of(quorum);
  });
  return id;
}

// Makes the node the leader of every partition.
void SweepCluster::make_leader(int id) {
  nodes_.retry_until_ok("a preferred leader election", [&]() -> std::string {
    if (nodes_.is_out_of_service(id)) return "";
    if (std::string lag = nodes_.out_of_sync_reason(id); !lag.empty()) return lag;
    std::vector<client::NewPartitionReassignment> reassignments;
    std::vector<client::TopicPartition> partitions;
    const metadata::MetadataImagePtr image = nodes_.metadata();
    for (const auto& [name, topic_id] : image->topic_ids) {
      const metadata::Topic* topic = image->find_topic(topic_id);
      if (topic->partitions.front().leader == id) continue;
      partitions.push_back({topic->name, 0});
      reassignments.push_back({partitions.back(), std::vector{id, next_node(id), next_node(next_node(id))}});
    }
    if (partitions.empty()) return "";
    if (const auto reassigned = client_.call(client::reassign, reassignments, client::ReplicationFactor::may_change);
        !reassigned)
      return error_message_of(reassigned);
    const auto elected = client_.call(client::elect_leaders, client::ElectionType::preferred, partitions);
    return fmt::format("node {} does not lead {} {}", id, partitions.front().topic, error_message_of(elected));
  });
}

// Tries to make the node the active controller by triggering up to two elections. Losing both is not a failure, because
// a corrupted node may no longer be able to vote.
void SweepCluster::make_active_controller(int id) {
  for (int attempt = 0; attempt < 2 && !nodes_.is_out_of_service(id); ++attempt) {
    const int active = active_controller();
    if (active == id) return;
    restart(active);
  }
}

// --- running a case ---

void SweepCluster::enter_situation(Situation situation) {
  situation_ = situation;
  victim_ = situation.role == Role::follower            ? next_node(leader_)
            : situation.role == Role::active_controller ? controller_
                                                        : leader_;
  nodes_.set_victim(victim_);
  const auto stop_node = [&](int id) { situation.state == State::killed ? nodes_.kill(id) : nodes_.stop(id); };
  if (situation.role == Role::last_to_stop)
    for (const int id : {next_node(victim_), next_node(next_node(victim_))}) stop_node(id);
  if (situation.state != State::running) stop_node(victim_);
  // A killed node restarts immediately, while it still holds its roles. A stopped node misses some writes.
  if (situation.state != State::stopped || situation.role == Role::last_to_stop) return;
  ledger_.create_topic("meanwhile", 2);
  write_rounds(1);
}

// Makes the victim the leader if the cluster considers it eligible, and runs all checks.
void SweepCluster::verify_victim() {
  wait_for_all_nodes();
  make_leader(victim_);
  ledger_.spot_check();
  ledger_.resend_last_batches();
  ledger_.drain_share_group();
  ledger_.abort_open_transaction();
  ledger_.check_leaders();
  write_rounds(1);
  ledger_.check_replicas();
}

void SweepCluster::start_all_nodes() {
  nodes_.start(victim_);
  if (situation_.role == Role::last_to_stop) nodes_.run_for(second_us);
  for (const int id : node_ids) nodes_.start(id);
}

std::string SweepCluster::corrupt_and_verify(const Corruption* corruption) {
  const Files uploaded = objects();
  if (corruption != nullptr) inject(*corruption, nodes_.machine(victim_));
  start_all_nodes();
  if (situation_.state == State::running) {
    ledger_.spot_check();
    verify_victim();
    // Restart the victim, because many files are read only at startup.
    if (!nodes_.is_out_of_service(victim_)) restart(victim_);
  }
  verify_victim();
  const bool is_partition_file =
      corruption != nullptr && corruption->path.contains("-0") && !corruption->path.contains("__cluster");
  if (!is_partition_file) {
    make_active_controller(victim_);
    write_rounds(1);
    ledger_.check_replicas();
  }
  nodes_.retry_until_ok("a reported problem to clear or persist",
                        [&] { return nodes_.is_out_of_service(victim_) ? "" : nodes_.reported_problem(); });
  check_objects_kept(uploaded, corruption);
  return nodes_.reported_problem();
}

// --- corrupt objects ---

Files SweepCluster::objects() const {
  Files objects;
  for (const auto& [key, object] : nodes_.bucket.objects) objects[key] = object.bytes;
  return objects;
}

// Also makes all objects old enough to be swept as orphans.
void SweepCluster::inject_into_store(const Corruption& corruption) {
  auto& objects = nodes_.bucket.objects;
  Files changed{{corruption.path, objects.extract(corruption.path).mapped().bytes}};
  corruption.change(changed);
  for (auto& [key, bytes] : changed) objects[key].bytes = std::move(bytes);
  for (auto& [key, object] : objects) object.modified_ms = 0;
}

// Nothing expires, and a cached block would hide a deleted object from the reads. Only the objects of the segment that
// `corruption` hits may go, and those of a segment that was uploaded again because its metadata record was corrupt.
void SweepCluster::check_objects_kept(const Files& before, const Corruption* corruption) const {
  const auto stem_of = [](const std::string& key) { return key.substr(0, key.rfind('.')); };
  const auto was_uploaded_again = [&](const std::string& key) {
    if (corruption == nullptr || !corruption->path.contains("__remote_log_metadata")) return false;
    const auto records = before.find(stem_of(key) + ".log");
    return records != before.end() && std::ranges::any_of(nodes_.bucket.objects, [&](const auto& object) {
             return !before.contains(object.first) && object.second.bytes == records->second;
           });
  };
  for (const auto& [key, bytes] : before)
    if (!nodes_.bucket.objects.contains(key) && !was_uploaded_again(key) &&
        (corruption == nullptr || stem_of(key) != stem_of(corruption->path)))
      throw InvariantViolation{"a needed object was deleted: " + key};
}

std::string SweepCluster::corrupt_only_copy_and_verify(const Corruption& corruption) {
  const Files uploaded = objects();
  inject_into_store(corruption);
  if (situation_.state == State::running) nodes_.stop(victim_);  // empties its cache
  start_all_nodes();
  wait_for_all_nodes();
  make_leader(victim_);
  ledger_.abort_open_transaction();
  std::string error;
  for (int i = 0; i < 2; ++i) {
    nodes_.run_for(4 * second_us);
    error = ledger_.probe_tiered_topics();
  }
  if (!error.empty())
    nodes_.retry_until_ok("the health check to report the error",
                          [&] { return nodes_.reported_problem().empty() ? error : ""; });
  const std::string problem = nodes_.reported_problem();
  nodes_.bucket.objects[corruption.path].bytes = uploaded.at(corruption.path);
  ledger_.check_leaders();
  check_objects_kept(uploaded, nullptr);
  return problem;
}

void SweepCluster::corrupt_upload_and_verify(const Corruption& corruption) {
  const Files uploaded = objects();
  inject_into_store(corruption);
  start_all_nodes();
  wait_for_all_nodes();
  write_rounds(5);
  nodes_.run_for(15 * second_us);
  verify_victim();
  nodes_.retry_until_ok("a reported problem to clear", [&] { return nodes_.reported_problem(); });
  check_objects_kept(uploaded, &corruption);
}

}  // namespace moldau::sim
