// Decodes client telemetry payloads: OTLP 1.0 MetricsData in protobuf (opentelemetry/proto/metrics/v1/metrics.proto).
// The input is untrusted.
//
// Kafka clients send gauges and sums (KIP-714). A name such as org.apache.kafka.producer.record.send.total becomes
// kafka_client_producer_record_send_total, and data point attributes become labels.
#pragma once

#include "base/bytes.h"
#include "base/result.h"
#include "telemetry/reported_metric.h"

namespace moldau::telemetry {

// Returns at most `limit` metrics. Drops histograms, sums with delta temporality, and metrics with overlong strings or
// too many labels.
[[nodiscard]] result<Report, std::string> decode_otlp(ByteView bytes, size_t limit);

}  // namespace moldau::telemetry
