// Detects clients that have met a known defect of their library. docs/compatibility.md lists the defects, and
// tests/clients/traps reproduces them.
#include <fmt/format.h>

#include <map>
#include <optional>
#include <ranges>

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

// The finding for one client, without the evidence that names it.
std::optional<Finding> trap_of(const FlaggedClient& client) {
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
  }
  return std::nullopt;  // reported by a newer broker
}

}  // namespace

Findings find_client_traps(const ClusterSnapshot& snapshot) {
  constexpr size_t max_listed_clients = 5;
  struct Trap {
    Finding finding;
    std::map<std::string, std::string> library_by_sender;
  };
  std::map<std::string, Trap> by_summary;
  for (const FlaggedClient& client : snapshot.flagged_clients) {
    if (client.last_timestamp < snapshot.now_ms - snapshot.window_ms) continue;
    if (!client.topic.empty() && !snapshot.topics.contains(client.topic)) continue;
    const std::optional<Finding> finding = trap_of(client);
    if (!finding) continue;
    Trap& trap = by_summary.try_emplace(finding->summary, Trap{.finding = *finding}).first->second;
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
    trap.finding.evidence.insert(trap.finding.evidence.begin(), lines.begin(), lines.end());
    findings.push_back(std::move(trap.finding));
  }
  return findings;
}

}  // namespace moldau::doctor
