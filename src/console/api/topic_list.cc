// One page of the topic list, and the summary of all topics. Both start from the node's own metadata, and ask the
// brokers only for what they show.
#include <cmath>

#include "console/api/handlers.h"
#include "console/api/history_json.h"
#include "console/api/list_query.h"
#include "console/api/topic_sizes.h"
#include "console/api/visibility.h"
#include "protocol/topic_name.h"
#include "runtime/slices.h"
#include "server/node.h"

namespace moldau::console {

namespace {

constexpr size_t topics_per_slice = 256;

// The sizes of more topics would not fit into the response of a broker.
bool knows_sizes(const metadata::MetadataImage& image) {
  return image.topic_ids.size() <= 10 * metadata::max_examined_topics;
}

// Only chooses the topics of a page, whose records are then counted.
double sampled_offsets(const History& history, const std::string& name) {
  int64_t records = 0;
  if (const History::Topic* topic = history.find_topic(name))
    for (const History::Topic::Range& range : topic->partitions) records += range.end - range.start;
  return static_cast<double>(records);
}

double current_records(const client::TopicMetadata& topic, const PartitionSizes& sizes) {
  int64_t records = 0;
  for (auto size = sizes.lower_bound({topic.name, 0}); size != sizes.end() && size->first.topic == topic.name; ++size)
    records += std::max<int64_t>(0, size->second.count.records);
  return static_cast<double>(records);
}

double rate_or_zero(const History& history, const std::string& name) {
  const float rate = latest_rate(history, name);
  return std::isnan(rate) ? 0 : static_cast<double>(rate);
}

// An offline partition outweighs any number of under-replicated ones.
double trouble_of(const metadata::Topic& topic) {
  double trouble = 0;
  for (const metadata::Partition& partition : topic.partitions) {
    if (partition.leader == metadata::no_leader) trouble += 1e9;
    if (partition.isr.size() < partition.replicas.size()) trouble += 1;
  }
  return trouble;
}

struct PartitionCounts {
  int64_t topics = 0;
  int64_t partitions = 0;
  int64_t offline = 0;
  int64_t under_replicated = 0;

  [[nodiscard]] boost::json::object json() const {
    return {
        {"topics", topics}, {"partitions", partitions}, {"offline", offline}, {"under_replicated", under_replicated}};
  }
};

}  // namespace

task<ApiResult> list_topic_page(client::Cluster& cluster, const ApiRequest& request) {
  static const std::vector<std::string_view> sort_keys{"name", "partitions", "records", "size", "rate", "state"};
  MOLDAU_CO_TRY(const ListQuery query, parse_list_query(request, sort_keys));
  const metadata::MetadataImagePtr image = request.node->image();
  MOLDAU_CO_TRY(const VisibleNames visible, co_await visible_topics(cluster, request));
  std::unordered_map<const metadata::Topic*, int64_t> bytes;
  const std::string_view sort = query.sort == "size" && !knows_sizes(*image) ? "records" : std::string_view(query.sort);
  if (sort == "size") bytes = co_await fetch_topic_bytes(cluster, *image);
  const auto key_of = [&](const std::string& name, const Uuid& id) -> double {
    if (sort == "name") return 0;
    if (sort == "records") return sampled_offsets(*request.history, name);
    if (sort == "rate") return rate_or_zero(*request.history, name);
    const metadata::Topic& topic = *image->find_topic(id);
    if (sort == "partitions") return static_cast<double>(topic.partitions.size());
    return sort == "size" ? static_cast<double>(bytes[&topic]) : trouble_of(topic);
  };
  const bool has_internal = request.query_parameter("internal") == "1";
  size_t total = 0;
  std::vector<ListRow> rows;
  rows.reserve(image->topic_ids.size());
  runtime::Slices slices(topics_per_slice);
  for (const auto& [name, id] : image->topic_ids) {
    co_await slices.next();
    if (!visible.contains(name) || (!has_internal && protocol::is_internal_topic(name))) continue;
    ++total;
    if (query.matches(name)) rows.push_back({.key = key_of(name, id), .name = name});
  }
  const size_t matching = rows.size();
  std::vector<ListRow> page;
  co_await cluster.environment().run_off_shard([&] { page = select_page(std::move(rows), query); });
  std::vector<client::TopicMetadata> topics;
  for (ListRow& row : page) {
    row.index = topics.size();
    topics.push_back(to_topic_metadata(*image->find_topic(row.name)));
  }
  MOLDAU_CO_TRY(const PartitionSizes sizes, co_await fetch_partition_sizes(cluster, topics));
  if (query.sort == "records") {
    for (ListRow& row : page) row.key = current_records(topics[row.index], sizes);
    sort_page(page, query);
  }
  boost::json::array items;
  for (const ListRow& row : page) {
    boost::json::object json = topic_json(topics[row.index], sizes);
    add_rate_json(json, *request.history, topics[row.index].name);
    items.push_back(std::move(json));
  }
  co_return boost::json::value(
      boost::json::object{{"total", total}, {"matching", matching}, {"items", std::move(items)}});
}

task<ApiResult> show_summary(client::Cluster& cluster, const ApiRequest& request) {
  const metadata::MetadataImagePtr image = request.node->image();
  MOLDAU_CO_TRY(const VisibleNames visible, co_await visible_topics(cluster, request));
  MOLDAU_CO_TRY(const bool sees_cluster, co_await may_describe_cluster(cluster, request));
  const bool sees_sizes = sees_cluster && knows_sizes(*image);
  std::unordered_map<const metadata::Topic*, int64_t> bytes;
  if (sees_sizes) bytes = co_await fetch_topic_bytes(cluster, *image);
  const History& history = *request.history;
  PartitionCounts user;
  PartitionCounts internal;
  std::map<int32_t, std::pair<int64_t, int64_t>> by_broker;  // leaders and replicas
  int64_t size_bytes = 0;
  double rate = 0;
  std::vector<ListRow> active;
  runtime::Slices slices(topics_per_slice);
  for (const auto& [id, topic] : image->topics_by_id) {
    co_await slices.next(topic->partitions.size());
    const std::string& name = topic->name;
    if (!visible.contains(name)) continue;
    const bool is_internal = protocol::is_internal_topic(name);
    PartitionCounts& counts = is_internal ? internal : user;
    ++counts.topics;
    for (const metadata::Partition& partition : topic->partitions) {
      ++counts.partitions;
      counts.offline += partition.leader == metadata::no_leader ? 1 : 0;
      counts.under_replicated += partition.isr.size() < partition.replicas.size() ? 1 : 0;
      if (partition.leader != metadata::no_leader) ++by_broker[partition.leader].first;
      for (const int32_t broker : partition.replicas) ++by_broker[broker].second;
    }
    if (const auto found = bytes.find(topic.get()); found != bytes.end()) size_bytes += found->second;
    const double topic_rate = is_internal ? 0 : rate_or_zero(history, name);
    rate += topic_rate;
    if (topic_rate > 0) active.push_back({.key = topic_rate, .name = name});
  }
  boost::json::array busiest;
  for (const ListRow& row : select_page(std::move(active), {.is_descending = true, .limit = 5})) {
    boost::json::object json{{"topic", row.name}};
    add_rate_json(json, history, std::string(row.name));
    busiest.push_back(std::move(json));
  }
  boost::json::object brokers;
  for (const auto& [id, counts] : by_broker)
    brokers[std::to_string(id)] = boost::json::object{{"leaders", counts.first}, {"replicas", counts.second}};
  co_return boost::json::value(boost::json::object{
      {"user", user.json()},
      {"internal", internal.json()},
      {"brokers", std::move(brokers)},
      {"size_bytes", number_or_null(sees_sizes ? size_bytes : -1)},
      {"rate", figure_json(history.totals().empty() && user.topics > 0 ? unknown_value : static_cast<float>(rate))},
      {"busiest", std::move(busiest)}});
}

}  // namespace moldau::console
