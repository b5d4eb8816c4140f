#include "broker/reply.h"

#include "broker/api_shard.h"

namespace moldau::broker {

static constexpr size_t size_prefix_bytes = 4;

protocol::Writer begin_reply(const RequestContext& context) {
  protocol::Writer writer;
  writer.skip(size_prefix_bytes);
  writer.int32(context.correlation_id);
  const protocol::ApiInfo* api = protocol::find_api(context.api_key);
  MOLDAU_ASSERT(api != nullptr);
  if (api->response_header_version(context.version) >= 1) writer.unsigned_varint(0);
  return writer;
}

Reply end_reply(const RequestContext& context, protocol::Writer writer) {
  Reply reply;
  if (writer.failed()) {
    reply.rejection = Rejection{RejectionKind::unanswered,
                                fmt::format("{}: {}", protocol::find_api(context.api_key)->name, unencodable_response)};
    return reply;
  }
  writer.patch_int32(0, static_cast<int32_t>(writer.total_size() - size_prefix_bytes));
  reply.ranges.reserve(writer.splices().size());
  for (const auto& splice : writer.splices())
    reply.ranges.push_back({.after_bytes = splice.position, .size_bytes = splice.bytes});
  reply.frame = writer.take();
  return reply;
}

Reply reject_malformed(const RequestContext& context, const protocol::DecodeError& error) {
  const protocol::ApiInfo* api = protocol::find_api(context.api_key);
  Reply reply;
  const bool is_too_large = error.reason == protocol::DecodeError::Reason::weight_over_limit;
  reply.rejection =
      is_too_large
          ? Rejection{RejectionKind::memory,
                      fmt::format("{} request {}. Split it into smaller requests", api->name, error.to_string())}
          : Rejection{RejectionKind::malformed_request, fmt::format("malformed {} request, version {}: {}", api->name,
                                                                    context.version, error.to_string())};
  return reply;
}

protocol::Reader body_reader(const RequestContext& context) {
  return protocol::Reader(context.body, context.shard.memory_plan.max_request_weight_bytes);
}

bool charge_request_memory(RequestContext& context, const protocol::Reader& reader) {
  // Estimate the peak memory use. For each array element in the request, a handler holds a partition call or record, a
  // larger result entry, and the encoded result, hence the factor of 8. Strings and byte arrays are copied fewer times,
  // hence the factor of 3.
  const bool is_produce = context.api_key == static_cast<int16_t>(protocol::ApiKey::produce);
  const size_t copied_bytes = is_produce ? 0 : std::min(reader.position(), reader.weight_bytes());
  const size_t bytes = 8 * (reader.weight_bytes() - copied_bytes) + 3 * copied_bytes;
  if (!is_produce) {  // release the frame, since the request may be parked for a long time
    context.body = {};
    context.frame_owner = nullptr;
  }
  RequestMemory::Account* const account = context.connection.memory;
  if (account == nullptr) return true;
  const bool was_closed = account->is_closed();
  context.memory = RequestMemory::Charge(*account, bytes, is_produce);
  return was_closed || !account->is_closed();
}

}  // namespace moldau::broker
