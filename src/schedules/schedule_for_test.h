// For tests on a single node: the schedule topic `s`, which delivers to `t`.
#pragma once

#include <gmock/gmock.h>

#include "protocol/messages/describe_producers_request.h"
#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "replicas/directories/log_directories_for_test.h"
#include "schedules/delivery/record_times.h"
#include "schedules/schedule.h"

namespace moldau::schedules {

using protocol::ErrorCode;
using runtime::sleep_ms;
using runtime::task;
using server::TestBroker;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using Pairs = std::vector<std::pair<std::string, std::string>>;
using Values = std::vector<std::string>;

inline const std::vector<std::string> durable_node_configs = {
    "log.dirs=/a", "moldau.durable.acks=true", "offsets.topic.num.partitions=1",
    "transaction.state.log.num.partitions=1", "log.retention.check.interval.ms=1000"};

inline task<void> create_topics(TestBroker& broker, Pairs schedule_configs = {}, Pairs target_configs = {}) {
  co_await replicas::create(broker, "t", 1, std::move(target_configs));
  schedule_configs.emplace_back("moldau.schedule.target", "t");
  schedule_configs.emplace_back("message.timestamp.type", "LogAppendTime");
  co_await replicas::create(broker, "s", 1, std::move(schedule_configs));
  co_await sleep_ms(2'000);  // wait for the journal topic
}

inline Pairs deliver_after(int64_t delay_ms) { return {{"moldau.deliver.after", std::to_string(delay_ms)}}; }

// Produces one batch whose records have a very old timestamp.
inline task<ErrorCode> write_batch(TestBroker& broker, std::vector<std::pair<std::string, Pairs>> records,
                                   protocol::BatchOptions options = {}) {
  protocol::BatchBuilder builder(options);
  for (const auto& [value, header_pairs] : records) {
    std::vector<protocol::RecordHeader> headers;
    for (const auto& [key, text] : header_pairs) headers.push_back({key, as_bytes(text)});
    builder.append(77, std::nullopt, as_bytes(value), headers);
  }
  const Bytes batch = builder.finish();
  protocol::ProduceRequest request{.acks = -1, .timeout_ms = 1'000};
  if (options.is_transactional) request.transactional_id = "tx";
  request.topic_data.push_back({.name = "s", .partition_data = {{.records = protocol::Records(batch)}}});
  const auto response = co_await broker.send<protocol::ProduceResponse>(request, 12);
  co_return response.responses.at(0).partition_responses.at(0).error_code;
}

inline task<void> write(TestBroker& broker, std::string value, Pairs headers = {},
                        protocol::BatchOptions options = {}) {
  const ErrorCode error = co_await write_batch(broker, {{std::move(value), std::move(headers)}}, options);
  EXPECT_EQ(error, ErrorCode::none);
}

inline task<void> set_topic_config(TestBroker& broker, std::string topic, std::string key, std::string value) {
  protocol::IncrementalAlterConfigsRequest request;
  request.resources.push_back({.resource_type = 2, .resource_name = topic, .configs = {{.name = key, .value = value}}});
  const auto response = co_await broker.send<protocol::IncrementalAlterConfigsResponse>(request);
  EXPECT_EQ(response.responses.at(0).error_code, ErrorCode::none);
}

inline task<ScheduleStatus> status(TestBroker& broker) {
  protocol::DescribeProducersRequest request{.topics = {{"s", {0}}}, .describes_schedules = true};
  co_return (co_await broker.send<protocol::DescribeProducersResponse>(request)).topics.at(0).partitions.at(0).schedule;
}

inline storage::Log& log_of(TestBroker& broker, const std::string& topic) {
  return replicas::find(broker, topic, 0)->log();
}

// Consumes the target, resuming from its last position.
struct Consumer {
  TestBroker& broker;
  int64_t offset = 0;
  Pairs last_headers{};

  // Sleeps for `after_ms`, then returns all new values.
  task<Values> read(int64_t after_ms) {
    co_await sleep_ms(after_ms);
    Values values;
    while (offset < log_of(broker, "t").high_watermark().value()) {
      protocol::FetchRequest fetch;
      fetch.topics.push_back({.topic = "t", .partitions = {{.fetch_offset = offset, .partition_max_bytes = 1}}});
      const auto response = co_await broker.send<protocol::FetchResponse>(fetch, 12);
      protocol::RecordIterator records(response.responses.at(0).partitions.at(0).records.bytes);
      while (const protocol::Record* record = records.next().value()) {
        values.emplace_back(as_text(*record->value));
        last_headers.clear();
        for (const auto& header : record->headers) last_headers.emplace_back(header.key, as_text(*header.value));
      }
      offset = records.header().next_offset().value();
    }
    co_return values;
  }
};

}  // namespace moldau::schedules
