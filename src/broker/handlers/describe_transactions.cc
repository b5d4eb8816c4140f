// DescribeTransactions and ListTransactions (KIP-664): the transactions that this node coordinates.
#include <algorithm>

#include "broker/api_handlers.h"
#include "broker/api_shard.h"
#include "broker/broker.h"
#include "broker/duplicate_limiter.h"
#include "broker/match_names.h"
#include "broker/reply.h"
#include "protocol/messages/describe_transactions_request.h"
#include "protocol/messages/describe_transactions_response.h"
#include "protocol/messages/list_transactions_request.h"
#include "protocol/messages/list_transactions_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using runtime::task;
using security::Operation;
using security::ResourceType;
using transactions::Transaction;
using transactions::TransactionState;

task<Reply> handle_describe_transactions(RequestContext& context, Gate<ApiKey::describe_transactions> gate) {
  MOLDAU_DECODE(DescribeTransactionsRequest, request, context);
  protocol::DescribeTransactionsResponse response;
  DuplicateLimiter<std::string>().drop_from(request.transactional_ids, std::identity());
  protocol::ResponseBudget budget(context.shard.describe_pool);
  for (const std::string& id : request.transactional_ids) {
    if (context.shard.shard.should_yield()) co_await runtime::yield();
    auto& state = response.transaction_states.emplace_back();
    state.transactional_id = id;
    const auto access = gate.may<Operation::describe, ResourceType::transactional_id>(id);
    if (!access || id.empty()) {
      state.error_code = access ? ErrorCode::invalid_request : ErrorCode::transactional_id_authorization_failed;
      continue;
    }
    const auto outcome =
        co_await context.broker.transactions.submit(*access, id, transactions::DescribeTransaction{id});
    const auto description = outcome ? std::get<transactions::DescribeResult>(*outcome)
                                     : transactions::DescribeResult{.error = outcome.error()};
    state.error_code = description.error;
    if (description.error != ErrorCode::none) continue;
    const Transaction& transaction = description.transaction;
    state.transaction_state = name_of(transaction.state);
    state.transaction_timeout_ms = transaction.timeout_ms;
    state.transaction_start_time_ms = transaction.start_ms;
    state.producer_id = transaction.producer.id.value();
    state.producer_epoch = transaction.producer.epoch.value();
    for (const transactions::TopicPartition& entry : transaction.partitions) {
      if (!gate.may<Operation::describe, ResourceType::topic>(entry.topic, false)) continue;
      if (state.topics.empty() || state.topics.back().topic != entry.topic)
        state.topics.emplace_back().topic = entry.topic;
      state.topics.back().partitions.push_back(entry.partition);
    }
    if (const ErrorCode budget_error = budget.reserve_part(protocol::memory_bytes(state));
        budget_error != ErrorCode::none)
      state = {.error_code = budget_error, .transactional_id = id};
  }
  co_return make_reply(context, response);
}

static std::optional<std::string_view> known_state(const std::string& name) {
  for (int8_t state = 0; state <= static_cast<int8_t>(TransactionState::complete_abort); ++state)
    if (name_of(static_cast<TransactionState>(state)) == name) return name;
  // Transient states that exist only in Apache Kafka.
  if (name == "Dead" || name == "PrepareEpochFence") return name;
  return std::nullopt;
}

namespace {

using transactions::ListedTransaction;

struct TransactionListing {
  using NextPage = coordinators::TransactionCoordinators::Hosts::NextPage;

  const RequestContext& context;
  Gate<ApiKey::list_transactions> gate;
  const protocol::ListTransactionsRequest& request;  // its filter lists must be sorted
  protocol::ListTransactionsResponse& response;
  const int64_t now_ms = context.broker.replicas.environment.wall_clock_ms();
  protocol::ResponseBudget budget{context.shard.describe_pool};

  [[nodiscard]] bool matches_filters(const ListedTransaction& entry) const {
    const auto contains = [](const auto& filters, const auto& value) {
      return filters.empty() || std::binary_search(filters.begin(), filters.end(), value);
    };
    return contains(request.state_filters, name_of(entry.state)) &&
           contains(request.producer_id_filters, entry.producer_id.value()) &&
           (request.duration_filter < 0 || now_ms - entry.start_ms > request.duration_filter) &&
           gate.may<Operation::describe, ResourceType::transactional_id>(entry.transactional_id, false);
  }

  // Removes the transactions whose ids do not match the request's pattern. Returns false if the pattern is invalid.
  task<bool> filter_by_id_pattern(std::vector<ListedTransaction>& page) const {
    if (!request.transactional_id_pattern || request.transactional_id_pattern->empty()) co_return true;
    auto next = page.begin();
    const auto ids = co_await match_names(context, *request.transactional_id_pattern,
                                          [&] { return next == page.end() ? nullptr : &(next++)->transactional_id; });
    if (!ids) co_return false;
    std::erase_if(page, [&](const auto& entry) { return !std::ranges::binary_search(*ids, entry.transactional_id); });
    co_return true;
  }

  task<NextPage> add_page(transactions::Response page_response) {
    auto& page = std::get<transactions::ListResult>(page_response);
    if (page.error != ErrorCode::none) co_return fail(page.error);
    if (page.transactions.empty()) co_return std::nullopt;
    const transactions::ListTransactions next{page.transactions.back().transactional_id};
    std::erase_if(page.transactions, [this](const auto& entry) { return !matches_filters(entry); });
    if (!co_await filter_by_id_pattern(page.transactions)) co_return fail(ErrorCode::invalid_regular_expression);
    for (ListedTransaction& entry : page.transactions) {
      response.transaction_states.push_back({.transactional_id = std::move(entry.transactional_id),
                                             .producer_id = entry.producer_id.value(),
                                             .transaction_state = std::string(name_of(entry.state))});
      const ErrorCode budget_error = budget.reserve_entry(protocol::memory_bytes(response.transaction_states.back()));
      if (budget_error != ErrorCode::none) co_return fail(budget_error);
    }
    co_return next;
  }
};

}  // namespace

task<Reply> handle_list_transactions(RequestContext& context, Gate<ApiKey::list_transactions> gate) {
  MOLDAU_DECODE(ListTransactionsRequest, request, context);
  protocol::ListTransactionsResponse response;
  for (const std::string& filter : request.state_filters)
    if (!known_state(filter)) response.unknown_state_filters.push_back(filter);
  std::ranges::sort(request.state_filters);
  std::ranges::sort(request.producer_id_filters);
  TransactionListing listing{context, gate, request, response};
  std::vector<ListedTransaction> empty_page;
  if (co_await listing.filter_by_id_pattern(empty_page))
    response.error_code =
        co_await context.broker.transactions.list(std::bind_front(&TransactionListing::add_page, &listing));
  else
    response.error_code = ErrorCode::invalid_regular_expression;
  if (response.error_code != ErrorCode::none) response.transaction_states.clear();
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
