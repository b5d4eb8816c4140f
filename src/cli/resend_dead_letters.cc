#include "cli/resend_dead_letters.h"

#include <fmt/core.h>

#include "cli/dead_letters.h"
#include "client/transactional_producer.h"

namespace moldau::cli {

namespace {

using client::client_result;
using client::DeadLetter;
using client::Error;
using client::task;

constexpr int record_fetch_rounds = 20;

// Returns the record that a letter without a copy stands for; nothing if it has been deleted.
task<client_result<std::optional<client::OutgoingRecord>>> find_record(client::Cluster& cluster,
                                                                       const DeadLetter& letter) {
  std::optional<client::OutgoingRecord> none;
  MOLDAU_CO_TRY(const auto start, co_await client::find_offsets(cluster, {{letter.source, client::earliest_offset}}));
  if (start.front().error) co_return fail(*start.front().error);
  if (start.front().offset > letter.source_offset) co_return none;
  client::Fetcher fetcher(cluster, {.partition_max_bytes = 1});  // the broker returns one whole batch anyway
  fetcher.assign(letter.source, letter.source_offset);
  for (int round = 0; round < record_fetch_rounds; ++round) {
    MOLDAU_CO_TRY(auto fetched, co_await fetcher.poll(500));
    for (client::FetchedPartition& one : fetched) {
      if (one.error && !client::is_worth_retrying(*one.error)) co_return fail(*one.error);
      if (one.next_offset <= letter.source_offset) continue;
      if (one.records.empty() || one.records.front().offset != letter.source_offset) co_return none;
      client::FetchedRecord& record = one.records.front();
      client::OutgoingRecord found = letter.record;
      found.key = std::move(record.key);
      found.value = std::move(record.value);
      found.headers = std::move(record.headers);
      co_return found;
    }
  }
  co_return fail(Error{.kind = Error::Kind::timed_out,
                       .message = fmt::format("cannot read offset {} of {}-{}", letter.source_offset,
                                              letter.source.topic, letter.source.partition)});
}

task<client_result<>> send_back(client::Cluster& cluster, client::TransactionalProducer& producer,
                                const ResendOptions& options, DeadLetter& letter, Resent& resent) {
  std::optional<client::OutgoingRecord> record;
  if (letter.has_copy()) {
    record = std::move(letter.record);
  } else {
    MOLDAU_CO_TRY(record, co_await find_record(cluster, letter));
  }
  if (!record) {
    ++resent.deleted;
    if (options.on_deleted) options.on_deleted(letter);
    co_return client_result<>{};
  }
  ++resent.records;
  co_return co_await producer.send(std::move(*record));
}

task<client_result<>> resend_all(client::Cluster& cluster, client::TransactionalProducer& producer,
                                 const std::string& topic, const ResendOptions& options, Resent& resent) {
  const int64_t began_ms = cluster.environment().uptime_ms();
  // First, so that a resending that still runs elsewhere has come to its end.
  MOLDAU_CO_CHECK(co_await producer.init());
  DeadLetterReader reader(cluster, topic);
  MOLDAU_CO_CHECK(co_await reader.begin(false));
  do {
    MOLDAU_CO_TRY(auto letters, co_await reader.read());
    if (letters.empty()) co_return client_result<>{};
    Resent now = resent;
    producer.begin();
    for (DeadLetter& letter : letters) MOLDAU_CO_CHECK(co_await send_back(cluster, producer, options, letter, now));
    std::vector<client::CommittedOffset> offsets;
    for (const auto& [partition, offset] : reader.positions())
      offsets.push_back({.partition = partition, .offset = offset});
    MOLDAU_CO_CHECK(co_await producer.commit_offsets(std::string(client::resending_group), std::move(offsets)));
    MOLDAU_CO_CHECK(co_await producer.commit());
    resent = now;
  } while (cluster.environment().uptime_ms() - began_ms < options.time_limit_ms);
  resent.has_more = reader.unread() > 0;
  co_return client_result<>{};
}

}  // namespace

task<Resent> resend_dead_letters(client::Cluster& cluster, std::string topic, ResendOptions options) {
  client::TransactionalProducer producer(cluster,
                                         {.transactional_id = fmt::format("{}.{}", client::resending_group, topic),
                                          .records = {.allow_auto_create = false}});
  Resent resent;
  const auto done = co_await resend_all(cluster, producer, topic, options, resent);
  if (!done) resent.error = done.error();
  if (!done && producer.is_open()) (void)co_await producer.abort();
  co_await producer.close();
  co_return resent;
}

}  // namespace moldau::cli
