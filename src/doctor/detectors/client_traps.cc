// Detects clients that have met a known defect of their library. docs/compatibility.md lists the defects, and
// tests/clients/traps reproduces them.
#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <ranges>
#include <utility>

#include "base/text.h"
#include "doctor/detectors/detectors.h"
#include "doctor/detectors/formatting.h"
#include "protocol/api_key.h"
#include "protocol/client_behavior.h"

namespace moldau::doctor {

namespace {

using protocol::ClientBehavior;

constexpr std::string_view kafka_go = "kafka-go";
constexpr std::string_view platformatic = "@platformatic/kafka";
constexpr std::string_view aiokafka = "aiokafka";
constexpr std::string_view librdkafka = "librdkafka";
constexpr std::string_view kafkajs = "KafkaJS";
constexpr std::string_view raise_quota = "Or raise its producer_byte_rate: see moldau quota list";

struct Library {
  std::string_view name;  // empty if unknown
  bool is_guess = false;
};

// kafka-go and aiokafka send no software name, and @platformatic/kafka sends it only on its first connection. Other
// libraries without a name stop at Produce v7, because software names (KIP-511) came with the same release as v8.
Library library_of(const FlaggedClient& client) {
  const std::string& software = client.software_name;
  if (software == "platformatic-kafka") return {platformatic};
  if (software == "kafka-python") return {"kafka-python"};
  if (software == "librdkafka" || software.starts_with("confluent-kafka-")) return {librdkafka};
  if (!software.empty()) return {};
  if (client.client_id.ends_with("(github.com/segmentio/kafka-go)")) return {kafka_go};
  if (client.client_id.starts_with("aiokafka-")) return {aiokafka};
  if (client.client_id == "kafkajs") return {kafkajs};
  if (client.behavior == std::to_underlying(ClientBehavior::kafkajs_writes_to_partitions)) return {kafkajs, true};
  const auto api = static_cast<protocol::ApiKey>(client.api_key);
  if (api == protocol::ApiKey::add_partitions_to_txn && client.api_version >= 4) return {platformatic, true};
  if (api != protocol::ApiKey::produce || client.api_version < 8) return {};
  return {client.api_version == 8 ? kafka_go : platformatic, true};
}

std::string describe_sender(const FlaggedClient& client) {
  std::string text = client.client_id.empty() ? "no client id" : fmt::format("client id \"{}\"", client.client_id);
  if (client.user != "ANONYMOUS") text += fmt::format(", user {}", client.user);
  return printable(fmt::format("{}, host {}", text, client.host));
}

// Empty if nothing is known.
std::string describe_library(const FlaggedClient& client) {
  const Library library = library_of(client);
  if (library.name.empty()) return printable(client.software_name);
  return fmt::format("{}{}", library.is_guess ? "Probably " : "", library.name);
}

Finding exposed_transactions(const FlaggedClient& client, bool has_aborted) {
  return {.pitfall = has_aborted ? "aborted records" : "transaction markers",
          .subject = {.topic = client.topic},
          .summary =
              has_aborted
                  ? fmt::format("kafka-go returns the aborted records of topic {}, despite ReadCommitted", client.topic)
                  : fmt::format("kafka-go returns the transaction markers of topic {} as records", client.topic),
          .remedies = {"Consume topics that have transactions with another library, such as franz-go or sarama"}};
}

std::optional<Finding> throttled_duplicates(const FlaggedClient& client) {
  const std::string_view library = library_of(client).name;
  int64_t timeout_ms = 0;
  std::string remedy;
  if (library == kafka_go) {
    timeout_ms = int64_t{client.timeout_ms} * 2;  // it puts half of its WriteTimeout into the request
    remedy = "Set the Writer's WriteTimeout above the longest throttle time; kafka-go has no idempotence";
  } else if (library == platformatic) {
    timeout_ms = 30'000;  // the default requestTimeout
    remedy = "Create the producer with idempotent: true";
  } else if (library == librdkafka) {
    timeout_ms = 60'000;  // the default socket.timeout.ms
    remedy = "Set enable.idempotence=true in the producer";
  } else {
    return std::nullopt;
  }
  if (client.throttle_time_ms <= timeout_ms) return std::nullopt;
  return Finding{
      .pitfall = "duplicates under a quota",
      .subject = {.topic = client.topic},
      .summary = fmt::format("A produce quota can make {} store records twice in topic {}", library, client.topic),
      .evidence = {fmt::format(
          "Throttled for {}, but its {}timeout is {}: it does not wait, times out, and sends again",
          format_duration(client.throttle_time_ms), library == kafka_go ? "" : "default ",
          format_duration(timeout_ms))},
      .remedies = {std::move(remedy), std::string(raise_quota)}};
}

// aiokafka does not retry after a timeout, and puts its request_timeout_ms into the request.
Finding throttled_timeouts(const FlaggedClient& client) {
  return {.pitfall = "timeouts under a quota",
          .subject = {.topic = client.topic},
          .summary = fmt::format(
              "A produce quota can make aiokafka report failures for records that topic {} has stored", client.topic),
          .evidence = {fmt::format("Throttled for {}, but its timeout is {}: it does not wait, and times out",
                                   format_duration(client.throttle_time_ms), format_duration(client.timeout_ms))},
          .remedies = {"Set request_timeout_ms above the longest throttle time", std::string(raise_quota)}};
}

Finding expired_sessions(bool is_without_acks) {
  Finding finding{
      .severity = is_without_acks ? Severity::critical : Severity::notice,
      .pitfall = "no re-authentication",
      .summary = is_without_acks
                     ? "Records were lost: producers with acks=0 sent them after their SASL sessions had expired"
                     : "Clients do not renew their SASL sessions, so brokers close their connections",
      .remedies = {"To keep connections open, raise connections.max.reauth.ms or the lifetime of tokens, "
                   "or use a library that re-authenticates (KIP-368)"}};
  if (is_without_acks)
    finding.remedies.insert(finding.remedies.begin(),
                            "Use acks=all, so that the producer notices and retries. In kafka-go, whose default is "
                            "acks=0: RequiredAcks: kafka.RequireAll");
  return finding;
}

Finding rejected_transactions() {
  return {.severity = Severity::critical,
          .pitfall = "rejected transactions",
          .summary =
              "Transactions fail with CLUSTER_AUTHORIZATION_FAILED: producers send the version of "
              "AddPartitionsToTxn that is reserved for brokers",
          .remedies = {"Limit the producer to version 3 of that request, as docs/compatibility.md shows under "
                       "\"What clients get wrong\"",
                       "Do not grant it ClusterAction: that would let it act as a broker"}};
}

Finding unescaped_user_names() {
  return {.pitfall = "SCRAM user names",
          .summary = "Logins fail because clients do not escape the , or = in a SCRAM user name",
          .remedies = {"In the client's user name, write =2C for each , and =3D for each ="}};
}

std::string rejection_remedy(const FlaggedClient& client) {
  using enum protocol::ErrorCode;
  switch (client.error_code) {
    case invalid_timestamp:
      return fmt::format(
          "Fix the producer's clock or event times (in Telegraf: producer_timestamp = \"now\"), or allow them: moldau "
          "topic alter {} --set message.timestamp.after.max.ms=...",
          client.topic);
    case message_too_large:
    case record_list_too_large:
      return fmt::format("Send smaller batches, or: moldau topic alter {} --set max.message.bytes=...", client.topic);
    case topic_authorization_failed:
    case transactional_id_authorization_failed:
      return fmt::format(
          "Grant user {} Write on the topic, and on its transactional id if it has one: see moldau acl add",
          client.user);
    case unknown_topic_or_partition:
    case unknown_topic_id:
      return "Create the topic or its missing partitions, or restart the producer";
    case not_enough_replicas:
    case kafka_storage_error:
      return "Check moldau cluster status, and /health on the partition's leader";
    default:
      return "Fix what the error names. One bad record rejects its whole batch";
  }
}

std::optional<Finding> rejected_records(const ClusterSnapshot& snapshot, const FlaggedClient& client, bool is_final) {
  // Producers ride out a failover.
  const int64_t min_retried_ms = snapshot.lag_threshold_ms() / 10;
  if (!is_final && (client.last_timestamp - client.first_timestamp < min_retried_ms ||
                    snapshot.now_ms - client.last_timestamp > 60'000))
    return std::nullopt;
  Finding finding{.pitfall = "rejected records",
                  .subject = {.topic = client.topic},
                  .summary = fmt::format("Records for topic {} are rejected with {}", client.topic,
                                         protocol::error_name(client.error_code)),
                  .evidence = {fmt::format("Error: {}", client.detail)},
                  .remedies = {rejection_remedy(client)}};
  if (client.is_without_acks) {
    finding.evidence.emplace_back("With acks=0 the producer is not told, so they are lost");
    finding.remedies.emplace_back("Use acks=all");
  } else if (is_final) {
    finding.remedies.emplace_back("Check that the producer reports failed deliveries: Telegraf and Bytewax drop them");
  }
  if (is_final && library_of(client).name == "kafka-python")
    finding.remedies.emplace_back(
        "After a rejection, every later send of an idempotent kafka-python producer fails: replace the producer");
  return finding;
}

// Only a group commits on close().
std::optional<Finding> commits_on_close(const ClusterSnapshot& snapshot, const FlaggedClient& client) {
  for (const auto& [id, group] : snapshot.groups)
    for (const client::GroupMember& member : group.description.members)
      if (member.client_id == client.client_id &&
          std::ranges::count(member.assignment, client.topic, &client::TopicPartition::topic) > 0)
        return Finding{.severity = Severity::notice,
                       .pitfall = "commit on close",
                       .subject = {.topic = client.topic, .group = id},
                       .summary = fmt::format("Group {} can skip records of topic {}, which has transactions: on "
                                              "close(), librdkafka commits past what it has only prefetched",
                                              id, client.topic),
                       .remedies = {"Unless that is done already, set enable.auto.offset.store=false and store each "
                                    "offset after processing"}};
  return std::nullopt;
}

Finding lost_on_leader_move(const FlaggedClient& client) {
  return {.severity = Severity::notice,
          .pitfall = "loss after a leader move",
          .subject = {.topic = client.topic},
          .summary = fmt::format("KafkaJS can lose records of topic {} if a leader moves during a send() to several "
                                 "partitions, and reports success",
                                 client.topic),
          .remedies = {"Write to one partition with each send(), or pause these producers while leaders move"}};
}

Finding uncommitted_reads(const FlaggedClient& client) {
  return {.severity = Severity::notice,
          .pitfall = "aborted records",
          .subject = {.topic = client.topic},
          .summary = fmt::format("Consumers receive the records of aborted transactions in topic {}", client.topic),
          .remedies = {"Unless that is intended, set isolation.level=read_committed"}};
}

// One late acknowledgement is a pause. Spring's listeners acknowledge a whole poll late.
Finding expired_locks(const FlaggedClient& client) {
  return {
      .severity = client.record_count > 1 ? Severity::warning : Severity::notice,
      .pitfall = "expired locks",
      .subject = {.topic = client.topic, .group = client.detail},
      .summary = fmt::format(
          "Group {} acknowledges records of topic {} after their locks have expired, so they are processed again",
          client.detail, client.topic),
      .remedies = {"Acquire fewer records at a time: share.acquire.mode=record_limit, and a lower max.poll.records",
                   fmt::format("Or lock them for longer: moldau group alter {} --set share.record.lock.duration.ms=...",
                               client.detail)}};
}

std::optional<Finding> dropped_configs(const ClusterSnapshot& snapshot, const FlaggedClient& client) {
  const client::ConfigEntries& settings = snapshot.topics.at(client.topic).settings;
  const auto is_in_effect = [&](std::string_view setting) {
    const auto entry = settings.find(std::string(setting.substr(0, setting.find('='))));
    return entry != settings.end() && (entry->second.source == client::ConfigEntry::Source::topic ||
                                       entry->second.value == setting.substr(setting.find('=') + 1));
  };
  if (std::ranges::all_of(parts_of(client.detail, ' '), is_in_effect)) return std::nullopt;
  return Finding{
      .pitfall = "dropped settings",
      .subject = {.topic = client.topic},
      .summary = fmt::format("A client has removed {} from topic {}, which can make records expire", client.detail,
                             client.topic),
      .evidence = {"It used AlterConfigs, as kaf does, which removes all settings that it does not name"},
      .remedies = {fmt::format("To restore them: moldau topic alter {} --set {}", client.topic, client.detail)}};
}

bool needs_no_topic(protocol::ErrorCode error) {
  using enum protocol::ErrorCode;
  return error == unknown_topic_or_partition || error == unknown_topic_id || error == topic_authorization_failed;
}

// The finding for one client, without the evidence that names it.
std::optional<Finding> trap_of(const ClusterSnapshot& snapshot, const FlaggedClient& client) {
  const auto behavior = static_cast<ClientBehavior>(client.behavior);
  switch (behavior) {
    case ClientBehavior::kafka_go_reads_aborted_records:
    case ClientBehavior::kafka_go_reads_markers:
      return exposed_transactions(client, behavior == ClientBehavior::kafka_go_reads_aborted_records);
    case ClientBehavior::throttled_past_timeout:
      return library_of(client).name == aiokafka ? throttled_timeouts(client) : throttled_duplicates(client);
    case ClientBehavior::session_expired:
      // Libraries that send a software name re-authenticate, but may be late on a busy machine.
      if (!client.software_name.empty() || library_of(client).name == platformatic) return std::nullopt;
      return expired_sessions(false);
    case ClientBehavior::session_expired_without_acks:
      return expired_sessions(true);
    case ClientBehavior::denied_broker_version:
      // Any other caller is a broker that lacks an ACL.
      return library_of(client).name == platformatic ? std::optional(rejected_transactions()) : std::nullopt;
    case ClientBehavior::unescaped_scram_name:
      return unescaped_user_names();
    case ClientBehavior::rejected_records:
    case ClientBehavior::retried_records:
      return rejected_records(snapshot, client, behavior == ClientBehavior::rejected_records);
    case ClientBehavior::librdkafka_reads_markers:
      return commits_on_close(snapshot, client);
    case ClientBehavior::kafkajs_writes_to_partitions:
      return snapshot.brokers.size() > 1 ? std::optional(lost_on_leader_move(client)) : std::nullopt;
    case ClientBehavior::reads_aborted_records:
      return uncommitted_reads(client);
    case ClientBehavior::acknowledged_too_late:
      return expired_locks(client);
    case ClientBehavior::dropped_topic_configs:
      return dropped_configs(snapshot, client);
  }
  return std::nullopt;  // reported by a newer broker
}

}  // namespace

Findings find_client_traps(const ClusterSnapshot& snapshot) {
  constexpr size_t max_listed_clients = 5;
  struct Trap {
    Finding finding;
    std::map<std::string, std::string> library_by_sender;
    int64_t rejected_records = 0;
  };
  std::map<std::string, Trap> by_summary;
  for (const FlaggedClient& client : snapshot.flagged_clients) {
    if (client.last_timestamp < snapshot.now_ms - snapshot.window_ms) continue;
    if (!client.topic.empty() && !snapshot.topics.contains(client.topic) && !needs_no_topic(client.error_code))
      continue;
    const std::optional<Finding> finding = trap_of(snapshot, client);
    if (!finding) continue;
    Trap& trap = by_summary.try_emplace(finding->summary, Trap{.finding = *finding}).first->second;
    trap.finding.severity = std::min(trap.finding.severity, finding->severity);
    if (client.error_code != protocol::ErrorCode::none) trap.rejected_records += client.record_count;
    // Only some of a client's requests may reveal its library.
    std::string& library = trap.library_by_sender[describe_sender(client)];
    if (library.empty()) library = describe_library(client);
  }
  Findings findings;
  for (auto& [summary, trap] : by_summary) {
    std::vector<std::string> lines;
    for (const auto& [sender, library] : trap.library_by_sender | std::views::take(max_listed_clients))
      lines.push_back(fmt::format("{}: {}", library.empty() ? "Unknown library" : library, sender));
    if (trap.library_by_sender.size() > lines.size())
      lines.push_back(fmt::format("and {} more", trap.library_by_sender.size() - lines.size()));
    if (trap.rejected_records > 0)
      lines.push_back(fmt::format("Rejected so far: {}, counting each attempt",
                                  pluralize(static_cast<size_t>(trap.rejected_records), "record")));
    trap.finding.evidence.insert(trap.finding.evidence.begin(), lines.begin(), lines.end());
    findings.push_back(std::move(trap.finding));
  }
  return findings;
}

}  // namespace moldau::doctor
