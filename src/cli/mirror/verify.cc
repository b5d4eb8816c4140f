// `moldau mirror verify`: reads both clusters as a client, and compares them batch by batch.
#include <fmt/format.h>

#include <boost/json/array.hpp>
#include <boost/json/object.hpp>

#include "base/human_readable.h"
#include "cli/mirror/mirror.h"
#include "cli/progress.h"
#include "client/admin/configs.h"
#include "client/batch_reader.h"
#include "mirrors/batch_checks.h"

namespace moldau::cli {
namespace {

using client::BatchReader;
using client::client_result;

struct VerifyMirrorArguments {
  MirrorSelection selection;
  std::string from;
  SourceArguments source;
};

class MirrorComparison {
 public:
  MirrorComparison(client::Cluster& copy, client::Cluster& source, bool shows_progress)
      : copy_(copy), source_(source), progress_(shows_progress) {}

  task<client_result<>> compare(const client::MirrorTopic& topic) {
    std::vector<std::string> keys{"cleanup.policy", "moldau.mirror.epoch"};
    MOLDAU_CO_TRY(auto configs,
                  co_await client::describe_topic_configs(copy_, std::vector(1, topic.name), std::move(keys)));
    is_compacted_ = configs[topic.name]["cleanup.policy"].value.value_or("").contains("compact");
    first_own_epoch_ = client::config_as_number(configs[topic.name], "moldau.mirror.epoch").value_or(INT32_MAX);
    for (int32_t index = 0; index < topic.partition_count; ++index) {
      const client::TopicPartition name{topic.name, index};
      auto difference = co_await compare(name);
      // Retention may have overtaken the comparison.
      if (!difference && difference.error().code == protocol::ErrorCode::offset_out_of_range)
        difference = co_await compare(name);
      if (!difference)
        unexamined.push_back(fmt::format("{}: {}", client::name_of(name), difference.error().message));
      else if (!difference->empty())
        differences.push_back(fmt::format("{}: {}", client::name_of(name), *difference));
      else if (const client::MirrorPartition& status = topic.partitions.at(static_cast<size_t>(index));
               status.state == "FAILED")
        unexamined.push_back(fmt::format("{} is FAILED: {}", client::name_of(name), status.reason));
      ++partition_count;
    }
    progress_.clear();
    co_return client_result<>{};
  }

  std::vector<std::string> differences;
  std::vector<std::string> unexamined;
  int64_t partition_count = 0;
  int64_t batch_count = 0;
  uint64_t size_bytes = 0;
  int64_t compacted_count = 0;  // batches that a cleaner has changed or removed on one side
  int64_t lag_records = 0;
  int64_t deleted_offsets = 0;  // at the start of a log, and only here

 private:
  struct Range {
    int64_t start = 0;
    int64_t end = 0;
  };
  static task<client_result<Range>> range_of(client::Cluster& cluster, client::TopicPartition name) {
    std::vector<client::OffsetQuery> queries{{name, client::earliest_offset}, {name, client::latest_offset}};
    MOLDAU_CO_TRY(const auto found, co_await client::find_offsets(cluster, std::move(queries)));
    for (const client::ListOffsetsResult& result : found)
      if (result.error) co_return fail(client::Error(*result.error));
    co_return Range{found[0].offset, found[1].offset};
  }

  // Returns the first difference; empty if there is none.
  task<client_result<std::string>> compare(client::TopicPartition name) {
    // In this order, so that the copy cannot have overtaken what is known of the source.
    MOLDAU_CO_TRY(const Range here, co_await range_of(copy_, name));
    MOLDAU_CO_TRY(const Range there, co_await range_of(source_, name));
    const int64_t from = std::max(here.start, there.start);
    deleted_offsets += std::max<int64_t>(std::min(here.start, there.end) - there.start, 0);
    BatchReader copy_reader(copy_, name, from, here.end);
    BatchReader source_reader(source_, name, from, std::min(here.end, there.end));
    MOLDAU_CO_TRY(auto copied, co_await copy_reader.next());
    MOLDAU_CO_TRY(auto original, co_await source_reader.next());
    while (copied && copied->header.leader_epoch.value() < first_own_epoch_) {
      const Offset offset = copied->header.last_offset();
      if (offset.value() >= there.end)
        co_return fmt::format("the source ends at offset {}, and the copy goes on", there.end);
      const bool is_only_here = !original || original->header.last_offset() > offset;
      const bool is_only_there = original && original->header.last_offset() < offset;
      const bool is_paired = !is_only_here && !is_only_there;
      if (is_paired && std::ranges::equal(copied->bytes, original->bytes)) {
        ++batch_count;
        size_bytes += copied->bytes.size();
      } else if (is_compacted_ && (!is_paired || was_compacted(copied->header, original->header))) {
        ++compacted_count;
      } else {
        co_return fmt::format("the batches at offset {} differ",
                              std::min(copied->header.base_offset, original ? original->header.base_offset : offset));
      }
      if (!is_only_there) {
        MOLDAU_CO_TRY(copied, co_await copy_reader.next());
      }
      if (!is_only_here) {
        MOLDAU_CO_TRY(original, co_await source_reader.next());
      }
      if (progress_.is_due())
        progress_.show(
            fmt::format("{} at offset {}; {} compared", client::name_of(name), offset, format_size(size_bytes)));
    }
    // After a failback, the source has the copy's own records too.
    if (copied && original && original->header.leader_epoch.value() >= first_own_epoch_) co_return "";
    lag_records +=
        std::max<int64_t>(there.end - (copied ? copied->header.base_offset.value() : std::max(here.end, from)), 0);
    co_return "";
  }

  static bool was_compacted(const protocol::RecordBatchHeader& a, const protocol::RecordBatchHeader& b) {
    const bool has_changed = a.magic < 2 || a.count != b.count || a.delete_horizon_ms() || b.delete_horizon_ms() ||
                             a.count <= a.last_offset_delta;
    return has_changed && mirrors::is_same_batch(a, b, true);
  }

  client::Cluster& copy_;
  client::Cluster& source_;
  Progress progress_;
  bool is_compacted_ = false;
  int64_t first_own_epoch_ = INT32_MAX;
};

void print_comparison(const Context& context, const MirrorComparison& comparison) {
  const auto array_of = [](const std::vector<std::string>& texts) {
    return boost::json::array(texts.begin(), texts.end());
  };
  if (context.is_json)
    return print_json(boost::json::object{{"partitions", comparison.partition_count},
                                          {"equal_batches", comparison.batch_count},
                                          {"equal_bytes", comparison.size_bytes},
                                          {"compacted_batches", comparison.compacted_count},
                                          {"records_not_copied", comparison.lag_records},
                                          {"records_deleted_here", comparison.deleted_offsets},
                                          {"differences", array_of(comparison.differences)},
                                          {"not_compared", array_of(comparison.unexamined)}});
  print(fmt::format("{} batches ({}) in {} are the same, byte for byte.\n", format_count(comparison.batch_count),
                    format_size(comparison.size_bytes),
                    pluralize(static_cast<size_t>(comparison.partition_count), "partition")));
  if (comparison.compacted_count > 0)
    print(fmt::format("{} more are compacted on one side, so their records were not compared.\n",
                      format_count(comparison.compacted_count)));
  if (comparison.lag_records > 0)
    print(fmt::format("Not copied: {}.\n", pluralize(static_cast<size_t>(comparison.lag_records), "record")));
  if (comparison.deleted_offsets > 0)
    print(fmt::format("Retention has deleted {} here that the source still has.\n",
                      pluralize(static_cast<size_t>(comparison.deleted_offsets), "record")));
  for (const std::string& difference : comparison.differences)
    print(fmt::format("DIFFERENT {}\n", printable(difference)));
  for (const std::string& reason : comparison.unexamined) print(fmt::format("NOT COMPARED {}\n", printable(reason)));
}

task<client_result<ExitCode>> compare_mirror(const Context& context, const client::MirrorStatus& mirror,
                                             client::Cluster& copy, client::Cluster& source) {
  auto metadata = co_await source.metadata(std::vector<std::string>());
  if (!metadata)
    metadata.error().advice =
        "This command connects to the source itself. Give it the login with --source-config, and any other address "
        "with --from";
  MOLDAU_CO_CHECK(metadata);
  if (metadata->cluster_id != client::setting_of(mirror, "source.cluster.id"))
    co_return fail(client::Error{.kind = client::Error::Kind::server,
                                 .message = "another cluster is at the source's address",
                                 .advice = "Give the source's own with --from"});
  MirrorComparison comparison(copy, source, !context.is_json);
  for (const client::MirrorTopic& topic : mirror.topics) MOLDAU_CO_CHECK(co_await comparison.compare(topic));
  std::ranges::copy(mirror.notes, std::back_inserter(comparison.unexamined));
  print_comparison(context, comparison);
  co_return !comparison.differences.empty() ? ExitCode::corrupt
  : comparison.unexamined.empty()           ? ExitCode::ok
                                            : ExitCode::not_examined;
}

task<client_result<ExitCode>> connect_and_compare(const Context& context, const VerifyMirrorArguments& arguments,
                                                  client::Cluster& cluster) {
  // So that the source's newest topics and partitions are compared too.
  MOLDAU_CO_CHECK(co_await client::describe_mirror(cluster, arguments.selection.name, true));
  MOLDAU_CO_TRY(client::MirrorStatus mirror, co_await arguments.selection.describe(cluster));
  std::erase_if(mirror.notes, [&](std::string_view note) {
    constexpr std::string_view prefix = "topic ";
    return !note.starts_with(prefix) ||
           !arguments.selection.has(std::string(note.substr(prefix.size(), note.find(':') - prefix.size())));
  });
  MOLDAU_CO_TRY(const ClientProperties properties, arguments.source.read(context));
  const Context for_source{
      .bootstrap = arguments.from.empty() ? client::setting_of(mirror, "bootstrap.servers") : arguments.from,
      .timeout = context.timeout};
  MOLDAU_CO_TRY(client::ClusterOptions options, cluster_options(for_source));
  MOLDAU_CO_TRY(options.connection.security, co_await properties.load_security(cluster.environment()));
  client::Cluster source(cluster.environment(), std::move(options));
  client_result<ExitCode> code = co_await compare_mirror(context, mirror, cluster, source);
  co_await source.close();
  co_return code;
}

task<ExitCode> verify_mirror(const Context& context, const VerifyMirrorArguments& arguments, client::Cluster& cluster) {
  const client_result<ExitCode> code = co_await connect_and_compare(context, arguments, cluster);
  co_return code ? *code : fail_with(context, code.error());
}

}  // namespace

void add_mirror_verify(Command mirror, Context& context) {
  auto arguments = std::make_shared<VerifyMirrorArguments>();
  Command verify = mirror.add_command("verify", "Read both clusters, and compare them batch by batch");
  arguments->selection.add_to(verify);
  verify.add_option("--from HOST:PORT", arguments->from,
                    "The source's brokers, if this machine reaches them at another address");
  arguments->source.add_to(verify);
  verify.set_handler([arguments, &context] {
    return run_with_cluster(context,
                            [&](client::Cluster& cluster) { return verify_mirror(context, *arguments, cluster); });
  });
}

}  // namespace moldau::cli
