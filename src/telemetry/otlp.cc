#include "telemetry/otlp.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <protozero/pbf_reader.hpp>

namespace moldau::telemetry {

namespace {

using protozero::pbf_reader;
using protozero::tag_and_type;
using Wire = protozero::pbf_wire_type;

constexpr size_t max_text_bytes = 1024;  // per metric: name and labels
constexpr size_t max_labels = 16;
constexpr int32_t cumulative = 2;  // AggregationTemporality
constexpr uint32_t no_recorded_value = 1;

// Calls `visit` with each submessage that has this tag.
template <class Visit>
void for_each_message(pbf_reader message, protozero::pbf_tag_type tag, Visit visit) {
  while (message.next(tag, Wire::length_delimited)) visit(message.get_message());
}

std::string string_field(pbf_reader message, protozero::pbf_tag_type tag) {
  std::string text;
  while (message.next(tag, Wire::length_delimited)) text = message.get_string();
  return text;
}

// Replaces everything except letters and digits with underscores.
std::string prometheus_identifier(std::string_view text) {
  std::string name(text);
  for (char& c : name)
    if (!((c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9'))) c = '_';
  return name;
}

std::string metric_name(std::string_view name, MetricKind kind) {
  constexpr std::string_view kafka_prefix = "org.apache.kafka.";
  if (name.starts_with(kafka_prefix)) name.remove_prefix(kafka_prefix.size());
  std::string converted = "kafka_client_" + prometheus_identifier(name);
  if (kind == MetricKind::counter && !converted.ends_with("_total")) converted += "_total";
  return converted;
}

// Formats an AnyValue. Arrays, key-value lists and bytes are skipped.
std::string value_to_string(pbf_reader value) {
  std::string text;
  while (value.next()) {
    switch (value.tag_and_type()) {
      case tag_and_type(1, Wire::length_delimited):
        text = value.get_string();
        break;
      case tag_and_type(2, Wire::varint):
        text = value.get_bool() ? "true" : "false";
        break;
      case tag_and_type(3, Wire::varint):
        text = std::to_string(value.get_int64());
        break;
      case tag_and_type(4, Wire::fixed64):
        text = fmt::format("{}", value.get_double());
        break;
      default:
        value.skip();
    }
  }
  return text;
}

void add_label(pbf_reader attribute, MetricLabels& labels) {
  if (labels.size() > max_labels) return;  // add_point() will drop the metric anyway
  std::string name = prometheus_identifier(string_field(attribute, 1));
  if (name.empty()) return;
  if (name.front() >= '0' && name.front() <= '9') name.insert(0, "_");
  if (std::ranges::find(labels, name, &MetricLabels::value_type::first) != labels.end()) return;
  std::string text;
  for_each_message(attribute, 2, [&](pbf_reader value) { text = value_to_string(value); });
  if (!text.empty()) labels.emplace_back(std::move(name), std::move(text));
}

size_t text_bytes(const ReportedMetric& metric) {
  size_t size = metric.name.size();
  for (const auto& [name, value] : metric.labels) size += name.size() + value.size();
  return size;
}

class Decoder {
 public:
  explicit Decoder(size_t limit) : limit_(limit) {}

  void add(pbf_reader metric) {
    // Truncate the name to bound the cost of copying it. A truncated name still exceeds max_text_bytes, so the metric
    // is dropped.
    const std::string name = string_field(metric, 1).substr(0, 2 * max_text_bytes);
    while (metric.next()) {
      switch (metric.tag_and_type()) {
        case tag_and_type(5, Wire::length_delimited):
          return add_points(metric.get_message(), metric_name(name, MetricKind::gauge), MetricKind::gauge);
        case tag_and_type(7, Wire::length_delimited):
          return add_sum(metric.get_message(), name);
        case tag_and_type(9, Wire::length_delimited):   // Histogram
        case tag_and_type(10, Wire::length_delimited):  // ExponentialHistogram
        case tag_and_type(11, Wire::length_delimited):  // Summary
          ++report.dropped;
          metric.skip();
          break;
        default:
          metric.skip();
      }
    }
  }

  Report report;

 private:
  void add_sum(pbf_reader sum, std::string_view name) {
    int32_t temporality = cumulative;
    bool is_monotonic = false;
    for (pbf_reader fields = sum; fields.next();) {
      if (fields.tag_and_type() == tag_and_type(2, Wire::varint))
        temporality = fields.get_enum();
      else if (fields.tag_and_type() == tag_and_type(3, Wire::varint))
        is_monotonic = fields.get_bool();
      else
        fields.skip();
    }
    const MetricKind kind = is_monotonic ? MetricKind::counter : MetricKind::gauge;
    if (temporality == cumulative)
      add_points(sum, metric_name(name, kind), kind);
    else
      ++report.dropped;
  }

  void add_points(pbf_reader data, const std::string& name, MetricKind kind) {
    for_each_message(data, 1, [&](pbf_reader point) { add_point(point, name, kind); });
  }

  void add_point(pbf_reader point, const std::string& name, MetricKind kind) {
    ReportedMetric metric{.name = name, .kind = kind, .labels = {}};
    uint32_t flags = 0;
    while (point.next()) {
      switch (point.tag_and_type()) {
        case tag_and_type(4, Wire::fixed64):
          metric.value = point.get_double();
          break;
        case tag_and_type(6, Wire::fixed64):
          metric.value = static_cast<double>(point.get_sfixed64());
          break;
        case tag_and_type(7, Wire::length_delimited):
          add_label(point.get_message(), metric.labels);
          break;
        case tag_and_type(8, Wire::varint):
          flags = point.get_uint32();
          break;
        default:
          point.skip();
      }
    }
    if ((flags & no_recorded_value) != 0 || std::isnan(metric.value)) return;  // nothing was measured yet
    if (report.metrics.size() >= limit_ || metric.labels.size() > max_labels || text_bytes(metric) > max_text_bytes)
      ++report.dropped;
    else
      report.metrics.push_back(std::move(metric));
  }

  size_t limit_;
};

}  // namespace

result<Report, std::string> decode_otlp(ByteView bytes, size_t limit) {
  Decoder decoder(limit);
  try {
    const std::string_view text = as_text(bytes);
    for_each_message(pbf_reader(text.data(), text.size()), 1, [&](pbf_reader resource_metrics) {
      for_each_message(resource_metrics, 2, [&](pbf_reader scope_metrics) {
        for_each_message(scope_metrics, 2, [&](pbf_reader metric) { decoder.add(metric); });
      });
    });
  } catch (const protozero::exception& error) {
    return fail(std::string(error.what()));
  }
  return std::move(decoder.report);
}

}  // namespace moldau::telemetry
