// Each record and the note that its letter was sent back are one transaction, so no record comes twice, whenever this
// command ends.
#include <fmt/core.h>

#include <boost/json/object.hpp>
#include <memory>

#include "cli/commands.h"
#include "cli/dead_letters.h"
#include "cli/session.h"
#include "cli/units.h"
#include "client/transactional_producer.h"

namespace moldau::cli {

namespace {

using client::client_result;
using client::DeadLetter;
using client::Error;

struct Resent {
  int64_t records = 0;
  int64_t deleted = 0;  // the letter has no copy, and retention has deleted the record
};

constexpr int fetch_rounds = 20;

// Returns the record that a letter without a copy stands for; nothing if it has been deleted.
task<client_result<std::optional<client::OutgoingRecord>>> find_record(client::Cluster& cluster,
                                                                       const DeadLetter& letter) {
  std::optional<client::OutgoingRecord> none;
  MOLDAU_CO_TRY(const auto start, co_await client::find_offsets(cluster, {{letter.source, client::earliest_offset}}));
  if (start.front().error) co_return fail(*start.front().error);
  if (start.front().offset > letter.source_offset) co_return none;
  client::Fetcher fetcher(cluster, {.partition_max_bytes = 1});  // the broker returns one whole batch anyway
  fetcher.assign(letter.source, letter.source_offset);
  for (int round = 0; round < fetch_rounds; ++round) {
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

task<client_result<>> send_back(const Context& context, client::Cluster& cluster,
                                client::TransactionalProducer& producer, DeadLetter& letter, Resent& resent) {
  std::optional<client::OutgoingRecord> record;
  if (letter.has_copy()) {
    record = std::move(letter.record);
  } else {
    MOLDAU_CO_TRY(record, co_await find_record(cluster, letter));
  }
  if (!record) {
    ++resent.deleted;
    warn(context, fmt::format("the record at offset {} of {}-{} has been deleted, and its letter has no copy",
                              letter.source_offset, letter.source.topic, letter.source.partition));
    co_return client_result<>{};
  }
  ++resent.records;
  co_return co_await producer.send(std::move(*record));
}

task<client_result<>> resend_all(const Context& context, const std::string& topic, client::Cluster& cluster,
                                 client::TransactionalProducer& producer, Resent& resent) {
  // First, so that a resending that still runs elsewhere has come to its end.
  MOLDAU_CO_CHECK(co_await producer.init());
  DeadLetterReader reader(cluster, topic);
  MOLDAU_CO_CHECK(co_await reader.begin(false));
  while (true) {
    MOLDAU_CO_TRY(auto letters, co_await reader.read());
    if (letters.empty()) co_return client_result<>{};
    Resent now = resent;
    producer.begin();
    for (DeadLetter& letter : letters) MOLDAU_CO_CHECK(co_await send_back(context, cluster, producer, letter, now));
    std::vector<client::CommittedOffset> offsets;
    for (const auto& [partition, offset] : reader.positions())
      offsets.push_back({.partition = partition, .offset = offset});
    MOLDAU_CO_CHECK(co_await producer.commit_offsets(std::string(client::resending_group), std::move(offsets)));
    MOLDAU_CO_CHECK(co_await producer.commit());
    resent = now;
  }
}

task<ExitCode> resend(const Context& context, const std::string& topic, client::Cluster& cluster) {
  client::TransactionalProducer producer(cluster,
                                         {.transactional_id = fmt::format("{}.{}", client::resending_group, topic),
                                          .records = {.allow_auto_create = false}});
  Resent resent;
  const auto done = co_await resend_all(context, topic, cluster, producer, resent);
  if (!done && producer.is_open()) (void)co_await producer.abort();
  co_await producer.close();
  if (context.is_json)
    print_json(boost::json::object{{"topic", topic}, {"sent_back", resent.records}, {"deleted", resent.deleted}});
  else if (done || resent.records > 0)
    print(fmt::format("Sent back {} record{}.\n", count_text(resent.records), resent.records == 1 ? "" : "s"));
  if (!done) co_return fail_with(context, done.error());
  co_return resent.deleted > 0 ? ExitCode::failed : ExitCode::ok;
}

}  // namespace

void add_dead_letter_resend(Command dead_letter, Context& context) {
  auto topic = std::make_shared<std::string>();
  auto is_sure = std::make_shared<bool>(false);
  Command command = dead_letter.add_command("resend", "Write the records of dead letters to their topics again");
  command.add_option("topic", *topic, "The topic of dead letters").required();
  command.add_flag("-y,--yes", *is_sure, "Do not ask for confirmation");
  command.runs([topic, is_sure, &context] {
    if (!confirm(*is_sure, fmt::format("Send back all records of {}? Every group of their topics will get them again",
                                       printable(*topic))))
      return ExitCode::failed;
    return run_with_cluster(context, [&](client::Cluster& cluster) { return resend(context, *topic, cluster); });
  });
}

}  // namespace moldau::cli
