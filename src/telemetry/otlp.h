// Reads what clients push: MetricsData of OpenTelemetry's protocol 1.0, in protobuf
// (opentelemetry/proto/metrics/v1/metrics.proto). The bytes are untrusted.
//
// Clients of Kafka send gauges and sums (KIP-714). A name such as org.apache.kafka.producer.record.send.total becomes
// kafka_client_producer_record_send_total, and the attributes of a data point become labels.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "telemetry/reported_metric.h"

namespace moldau::telemetry {

// Returns at most `limit` metrics. Drops histograms, sums of differences, and metrics with very long text or many
// labels.
[[nodiscard]] result<Report, std::string> decode_otlp(ByteView bytes, size_t limit);

}  // namespace moldau::telemetry
