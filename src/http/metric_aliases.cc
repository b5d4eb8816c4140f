#include "http/metric_aliases.h"

#include <algorithm>
#include <string_view>

#include "http/sum_partitions.h"

namespace moldau::http {

namespace {

struct MetricAlias {
  std::string_view source;
  std::string_view alias;
  std::string_view source_label = {};  // renamed to `alias_label`; empty if no label is renamed
  std::string_view alias_label = {};
  bool aggregate_by_topic = false;  // aggregate by topic, and add a series with the total of all topics
};

constexpr MetricAlias metric_aliases[] = {
    {"moldau_partition_records_total", "kafka_server_brokertopicmetrics_messagesin_total", {}, {}, true},
    {"moldau_partition_received_bytes_total", "kafka_server_brokertopicmetrics_bytesin_total", {}, {}, true},
    {"moldau_partition_sent_bytes_total", "kafka_server_brokertopicmetrics_bytesout_total", {}, {}, true},
    {"moldau_replica_received_bytes_total", "kafka_server_brokertopicmetrics_replicationbytesin_total"},
    {"moldau_leader_partitions", "kafka_server_replicamanager_leadercount"},
    {"moldau_under_replicated_partitions", "kafka_server_replicamanager_underreplicatedpartitions"},
    {"moldau_under_min_isr_partitions", "kafka_server_replicamanager_underminisrpartitioncount"},
    {"moldau_partitions", "kafka_server_replicamanager_partitioncount"},
    {"moldau_active_controller", "kafka_controller_kafkacontroller_activecontrollercount"},
    {"moldau_active_brokers", "kafka_controller_kafkacontroller_activebrokercount"},
    {"moldau_fenced_brokers", "kafka_controller_kafkacontroller_fencedbrokercount"},
    {"moldau_cluster_topics", "kafka_controller_kafkacontroller_globaltopiccount"},
    {"moldau_cluster_partitions", "kafka_controller_kafkacontroller_globalpartitioncount"},
    {"moldau_not_preferred_leaders", "kafka_controller_kafkacontroller_preferredreplicaimbalancecount"},
    {"moldau_offline_partitions", "kafka_controller_kafkacontroller_offlinepartitionscount"},
    {"moldau_offline_log_directories", "kafka_log_logmanager_offlinelogdirectorycount"},
    {"moldau_log_size_bytes", "kafka_log_log_size"},
    {"moldau_requests_total", "kafka_network_requestmetrics_requests_total", "api", "request"},
    {"moldau_connections", "kafka_server_socket_server_metrics_connection_count"},
    {"moldau_disk_read_bytes_total", "kafka_server_kafkaserver_linux_disk_read_bytes"},
    {"moldau_disk_written_bytes_total", "kafka_server_kafkaserver_linux_disk_write_bytes"},
    {"moldau_group_members", "kafka_consumergroup_members", "group", "consumergroup"},
    {"moldau_group_committed_offset", "kafka_consumergroup_current_offset", "group", "consumergroup"},
    {"moldau_group_lag_records", "kafka_consumergroup_lag", "group", "consumergroup"},
};

}  // namespace

void add_metric_aliases(std::vector<MetricFamily>& families) {
  std::vector<MetricFamily> alias_families;
  for (const MetricAlias& mapping : metric_aliases) {
    const auto found = std::ranges::find(families, mapping.source, &MetricFamily::name);
    if (found == families.end()) continue;
    MetricFamily& copy = alias_families.emplace_back(*found);
    copy.name = mapping.alias;
    if (!copy.name.ends_with("_total")) copy.kind = MetricKind::gauge;  // matches the JMX exporter's metric type
    for (MetricSample& sample : copy.samples)
      for (auto& [label, value] : sample.labels)
        if (label == mapping.source_label) label = mapping.alias_label;
    if (mapping.aggregate_by_topic) {
      sum_partitions(copy);
      double sum = 0;
      for (const MetricSample& sample : copy.samples) sum += sample.value;
      copy.samples.push_back({.value = sum});
    }
  }
  std::ranges::move(alias_families, std::back_inserter(families));
}

}  // namespace moldau::http
