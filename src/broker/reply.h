// Decodes requests and encodes responses, for all handlers.
#pragma once

#include <fmt/format.h>

#include "broker/describe_limiter.h"
#include "broker/request.h"
#include "protocol/api_table.h"
#include "protocol/reader.h"
#include "protocol/writer.h"
#include "runtime/environment.h"

namespace moldau::broker {

inline constexpr const char* unencodable_response =
    "The response cannot be encoded: it contains a string longer than 32767 bytes or exceeds 2 GiB.";

// Starts a response frame: reserves the size prefix and writes the response header.
[[nodiscard]] protocol::Writer begin_reply(const RequestContext& context);
// Finishes a response frame by filling in the size prefix. The reply has one file range per splice in the writer, and
// the caller must set the file and position of each range. If encoding failed, the reply closes the connection.
[[nodiscard]] Reply end_reply(const RequestContext& context, protocol::Writer writer);

[[nodiscard]] Reply reject_malformed(const RequestContext& context, const protocol::DecodeError& error);

[[nodiscard]] protocol::Reader body_reader(const RequestContext& context);
// Charges the decoded request to the connection's memory account. Releases the request frame, except for Produce, whose
// records point into the frame. Returns false if the charge caused the connection to be closed.
[[nodiscard]] bool charge_request_memory(RequestContext& context, const protocol::Reader& reader);

template <class Request>
[[nodiscard]] result<Request, protocol::DecodeError> decode_request(RequestContext& context) {
  protocol::Reader reader = body_reader(context);
  auto request = protocol::decode<Request>(reader, context.version);
  if (request && !charge_request_memory(context, reader))
    return fail(protocol::DecodeError{.reason = protocol::DecodeError::Reason::weight_over_limit});
  return request;
}

// If the response cannot be encoded, only this request fails: with UNKNOWN_SERVER_ERROR, as in Kafka, or by closing the
// connection if this response version has no top-level error code.
template <class Response>
[[nodiscard]] Reply make_reply(const RequestContext& context, const Response& response) {
  const auto encode_frame = [&context](const Response& message) {
    protocol::Writer writer = begin_reply(context);
    if constexpr (is_describe_or_list_api(Response::api_key))
      writer.reserve(protocol::encoded_size(message, context.version));
    protocol::encode(writer, message, context.version);
    return writer;
  };
  protocol::Writer writer = encode_frame(response);
  if constexpr (requires { response.error_code; }) {
    if (writer.failed()) [[unlikely]] {
      Response failure;
      const protocol::Writer success = encode_frame(failure);
      failure.error_code = protocol::ErrorCode::unknown_server_error;
      if (!equal(encode_frame(failure).view(), success.view())) {
        if constexpr (requires { failure.error_message; }) failure.error_message = unencodable_response;
        writer = encode_frame(failure);
      }
    }
  }
  return end_reply(context, std::move(writer));
}

// A response with more partitions than this is not built or encoded in one event loop iteration.
inline constexpr size_t max_inline_partitions = 1000;

// Replies with what `build()` returns. With many `partitions`, that is called, encoded and destroyed on a worker
// thread.
template <class Build>
[[nodiscard]] runtime::task<Reply> make_bulk_reply(runtime::Environment& environment, const RequestContext& context,
                                                   size_t partitions, Build build) {
  if (partitions <= max_inline_partitions) co_return make_reply(context, build());
  Reply reply;
  co_await environment.run_off_shard([&] { reply = make_reply(context, build()); });
  co_return reply;
}

}  // namespace moldau::broker

// MOLDAU_DECODE(ProduceRequest, request, context) declares the decoded `request`, or returns a rejection from the
// handler.
#define MOLDAU_DECODE(Type, name, context)                                                            \
  auto name##_decoded = ::moldau::broker::decode_request<::moldau::protocol::Type>(context);          \
  if (!name##_decoded) co_return ::moldau::broker::reject_malformed(context, name##_decoded.error()); \
  ::moldau::protocol::Type& name = *name##_decoded
