// DescribeTransactions and ListTransactions (KIP-664): the transactions that this node coordinates.
#include <algorithm>

#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/match_names.h"
#include "broker/repeats.h"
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
  Repeats<std::string>().drop_from(request.transactional_ids, std::identity());
  for (const std::string& id : request.transactional_ids) {
    auto& state = response.transaction_states.emplace_back();
    state.transactional_id = id;
    const auto access = gate.may<Operation::describe, ResourceType::transactional_id>(id);
    if (!access || id.empty()) {
      state.error_code = access ? ErrorCode::invalid_request : ErrorCode::transactional_id_authorization_failed;
      continue;
    }
    const auto answer = co_await context.broker.transactions.ask(*access, id, transactions::Describe{id});
    const auto described =
        answer ? std::get<transactions::Described>(*answer) : transactions::Described{.error = answer.error()};
    state.error_code = described.error;
    if (described.error != ErrorCode::none) continue;
    const Transaction& transaction = described.transaction;
    state.transaction_state = name_of(transaction.state);
    state.transaction_timeout_ms = transaction.timeout_ms;
    state.transaction_start_time_ms = transaction.start_ms;
    state.producer_id = transaction.producer.id.value();
    state.producer_epoch = transaction.producer.epoch.value();
    for (const transactions::TopicPartition& one : transaction.partitions) {
      if (!gate.may<Operation::describe, ResourceType::topic>(one.topic, false)) continue;
      if (state.topics.empty() || state.topics.back().topic != one.topic) state.topics.emplace_back().topic = one.topic;
      state.topics.back().partitions.push_back(one.partition);
    }
  }
  co_return make_reply(context, response);
}

static std::optional<std::string_view> known_state(const std::string& name) {
  for (int8_t state = 0; state <= static_cast<int8_t>(TransactionState::complete_abort); ++state)
    if (name_of(static_cast<TransactionState>(state)) == name) return name;
  // Apache Kafka's own states between two records.
  if (name == "Dead" || name == "PrepareEpochFence") return name;
  return std::nullopt;
}

// False if the pattern is invalid.
static task<bool> keep_matching(const RequestContext& context, const std::string& pattern,
                                std::vector<protocol::ListTransactionsResponse::TransactionState>& listed) {
  auto next = listed.begin();
  auto ids = co_await match_names(context, pattern,
                                  [&] { return next == listed.end() ? nullptr : &(next++)->transactional_id; });
  if (!ids) co_return false;
  std::ranges::sort(*ids);
  std::erase_if(listed, [&](const auto& one) { return !std::ranges::binary_search(*ids, one.transactional_id); });
  co_return true;
}

task<Reply> handle_list_transactions(RequestContext& context, Gate<ApiKey::list_transactions> gate) {
  MOLDAU_DECODE(ListTransactionsRequest, request, context);
  protocol::ListTransactionsResponse response;
  for (const std::string& filter : request.state_filters)
    if (!known_state(filter)) response.unknown_state_filters.push_back(filter);
  std::ranges::sort(request.state_filters);
  std::ranges::sort(request.producer_id_filters);
  const int64_t now_ms = context.broker.replicas.environment.wall_clock_ms();
  const auto is_wanted = [&](const std::string& id, const Transaction& transaction) {
    const auto contains = [](const auto& filters, const auto& value) {
      return filters.empty() || std::binary_search(filters.begin(), filters.end(), value);
    };
    return contains(request.state_filters, name_of(transaction.state)) &&
           contains(request.producer_id_filters, transaction.producer.id.value()) &&
           (request.duration_filter < 0 || now_ms - transaction.start_ms > request.duration_filter) &&
           gate.may<Operation::describe, ResourceType::transactional_id>(id, false);
  };
  for (const transactions::Response& answer : co_await context.broker.transactions.ask_all(transactions::List{})) {
    const auto& listed = std::get<transactions::Listed>(answer);
    if (listed.error != ErrorCode::none) response.error_code = listed.error;
    for (const auto& [id, transaction] : listed.transactions)
      if (is_wanted(id, transaction))
        response.transaction_states.push_back({.transactional_id = id,
                                               .producer_id = transaction.producer.id.value(),
                                               .transaction_state = std::string(name_of(transaction.state))});
  }
  const std::string pattern = request.transactional_id_pattern.value_or("");
  if (!pattern.empty() && !co_await keep_matching(context, pattern, response.transaction_states))
    response.error_code = ErrorCode::invalid_regular_expression;
  if (response.error_code != ErrorCode::none) response.transaction_states.clear();
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
