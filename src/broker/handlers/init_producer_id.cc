// InitProducerId (KIP-98): allocates a producer id for an idempotent or transactional producer. Ids are reserved in
// blocks through the metadata log, so they are never reused, even after a crash.
#include "broker/api_handlers.h"
#include "broker/broker.h"
#include "broker/producer_ids.h"
#include "broker/reply.h"
#include "protocol/messages/init_producer_id_request.h"
#include "protocol/messages/init_producer_id_response.h"

namespace moldau::broker {

using protocol::ErrorCode;
using security::Operation;
using security::ResourceType;

namespace {

using protocol::InitProducerIdRequest;

// The checks of a transactional request that do not need the coordinator.
ErrorCode validate_init_request(const InitProducerIdRequest& request, const metadata::TransactionsConfig& config) {
  if (request.transactional_id->empty()) return ErrorCode::invalid_request;
  // two-phase commit (KIP-939) is not supported.
  if (request.enable_2pc) return ErrorCode::transactional_id_authorization_failed;
  if (request.keep_prepared_txn) return ErrorCode::unsupported_version;
  if (request.transaction_timeout_ms <= 0 || request.transaction_timeout_ms > config.transaction_max_timeout_ms)
    return ErrorCode::invalid_transaction_timeout;
  const bool has_id = request.producer_id != no_producer_id.value();
  return has_id == (request.producer_epoch != no_producer_epoch.value()) ? ErrorCode::none : ErrorCode::invalid_request;
}

runtime::task<transactions::TransactionResult> init_transactional(Broker& broker, security::Authorized access,
                                                                  const InitProducerIdRequest& request) {
  const ErrorCode error = validate_init_request(request, broker.config.transactions);
  if (error != ErrorCode::none) co_return transactions::TransactionResult{.error = error};
  transactions::InitProducerParams producer_request{.timeout_ms = request.transaction_timeout_ms};
  if (request.producer_id != no_producer_id.value())
    producer_request.expected = {ProducerId(request.producer_id), ProducerEpoch(request.producer_epoch)};
  const std::string& id = *request.transactional_id;
  const auto outcome =
      co_await broker.transactions.submit(access, id, transactions::InitProducer{id, producer_request});
  co_return outcome ? std::get<transactions::TransactionResult>(*outcome)
                    : transactions::TransactionResult{.error = outcome.error()};
}

}  // namespace

runtime::task<Reply> handle_init_producer_id(RequestContext& context, Gate<ApiKey::init_producer_id> gate) {
  MOLDAU_DECODE(InitProducerIdRequest, request, context);
  protocol::InitProducerIdResponse response;
  const auto reject = [&](ErrorCode error) {
    response.error_code = error;
    response.producer_epoch = -1;
    return make_reply(context, response);
  };
  if (request.transactional_id) {
    const auto access = gate.may<Operation::write, ResourceType::transactional_id>(*request.transactional_id);
    if (!access) co_return reject(ErrorCode::transactional_id_authorization_failed);
    const transactions::TransactionResult outcome = co_await init_transactional(context.broker, *access, request);
    constexpr int16_t first_version_with_producer_fenced = 4;
    if (outcome.error == ErrorCode::producer_fenced && context.version < first_version_with_producer_fenced)
      co_return reject(ErrorCode::invalid_producer_epoch);
    if (outcome.error != ErrorCode::none) co_return reject(outcome.error);
    response.producer_id = outcome.producer.id.value();
    response.producer_epoch = outcome.producer.epoch.value();
    co_return make_reply(context, response);
  }
  // WRITE permission on any topic implies IDEMPOTENT_WRITE (KIP-679).
  if (!gate.may_on_cluster<Operation::idempotent_write>(false) &&
      !gate.authorize_by_resource_type<Operation::write, ResourceType::topic>())
    co_return reject(ErrorCode::cluster_authorization_failed);
  const auto id = co_await context.broker.producer_ids.next();
  if (!id) co_return reject(id.error());
  response.producer_id = id->value();
  co_return make_reply(context, response);
}

}  // namespace moldau::broker
