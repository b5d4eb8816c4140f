// ElectLeaders: operator-requested preferred and unclean elections (KIP-183, KIP-460).
#include <fmt/format.h>

#include "controller/controller.h"
#include "controller/partition_updater.h"

namespace moldau::controller {

namespace {

using protocol::ElectLeadersResponse;
using protocol::ErrorCode;
using PartitionResult = ElectLeadersResponse::PartitionResult;

enum class ElectionType : int8_t { preferred = 0, unclean = 1 };

void set_result(PartitionResult& result, ErrorCode error, std::string reason) {
  result.error_code = error;
  result.error_message = std::move(reason);
}

bool is_election_unneeded(const metadata::Partition& partition, ElectionType type) {
  return type == ElectionType::preferred ? partition.leader == partition.replicas.front()
                                         : partition.leader != metadata::no_leader;
}

// Runs one request's elections and collects their records.
class Elections {
 public:
  Elections(const metadata::MetadataImage& image, const ControllerOptions& options, ElectionType type)
      : updater_(image, options), type_(type) {}

  PartitionResult elect(const metadata::Topic& topic, const metadata::Partition& partition) {
    PartitionResult result{.partition_id = partition.index, .error_message = std::nullopt};
    if (is_election_unneeded(partition, type_)) {
      set_result(result, ErrorCode::election_not_needed, "Leader election not needed for topic partition.");
      return result;
    }
    const bool preferred = type_ == ElectionType::preferred;
    if (auto record = updater_.elect_leader(topic, partition, preferred, !preferred)) {
      records_.push_back(std::move(*record));
      return result;
    }
    const ErrorCode error =
        preferred ? ErrorCode::preferred_leader_not_available : ErrorCode::eligible_leaders_not_available;
    set_result(result, error, std::string(protocol::error_message(error)));
    return result;
  }
  [[nodiscard]] metadata::MetadataRecords take_records() { return std::move(records_); }

 private:
  PartitionUpdater updater_;
  ElectionType type_;
  metadata::MetadataRecords records_;
};

}  // namespace

ControllerResult<ElectLeadersResponse> Controller::handle(const protocol::ElectLeadersRequest& request,
                                                          const RequestContext&) {
  const metadata::MetadataImage& current = *image();
  ControllerResult<ElectLeadersResponse> outcome;
  const auto type = static_cast<ElectionType>(request.election_type);
  const bool is_known_type = type == ElectionType::preferred || type == ElectionType::unclean;
  if (!is_known_type) outcome.response.error_code = ErrorCode::invalid_request;
  Elections elections(current, options_, type);

  if (!request.topic_partitions) {
    if (!is_known_type) return outcome;
    for (const auto& [name, id] : current.topic_ids) {
      const metadata::Topic* topic = current.find_topic(id);
      auto& results = outcome.response.replica_election_results.emplace_back();
      results.topic = name;
      for (const metadata::Partition& partition : topic->partitions) {
        PartitionResult result = elections.elect(*topic, partition);
        if (result.error_code != ErrorCode::election_not_needed) results.partition_result.push_back(std::move(result));
      }
    }
    outcome.records = elections.take_records();
    return outcome;
  }

  for (const auto& topic_request : *request.topic_partitions) {
    const metadata::Topic* topic = current.find_topic(topic_request.topic);
    auto& results = outcome.response.replica_election_results.emplace_back();
    results.topic = topic_request.topic;
    for (const int32_t index : topic_request.partitions) {
      const metadata::Partition* partition = topic == nullptr ? nullptr : topic->find(index);
      auto& result = results.partition_result.emplace_back();
      result.partition_id = index;
      if (!is_known_type)
        set_result(result, ErrorCode::invalid_request, fmt::format("Unknown election type {}", request.election_type));
      else if (topic == nullptr)
        set_result(result, ErrorCode::unknown_topic_or_partition,
                   fmt::format("No such topic as {}", topic_request.topic));
      else if (partition == nullptr)
        set_result(result, ErrorCode::unknown_topic_or_partition,
                   fmt::format("No such partition as {}-{}", topic_request.topic, index));
      else
        result = elections.elect(*topic, *partition);
    }
  }
  outcome.records = elections.take_records();
  return outcome;
}

}  // namespace moldau::controller
