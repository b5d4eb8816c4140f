// Produces one record, whose key and value may be JSON to encode by a schema.
#include <fmt/format.h>

#include <algorithm>
#include <boost/json/array.hpp>

#include "base/base64.h"
#include "base/human_readable.h"
#include "client/producer.h"
#include "console/api/handlers.h"
#include "serde/kafka_types.h"
#include "tooling/decoded_records.h"

namespace moldau::console {

namespace {

std::optional<Bytes> bytes_field(const boost::json::object& json, const std::string& name) {
  if (const auto* text = json.if_contains(name); text != nullptr && text->is_string())
    return to_bytes(std::string_view(text->get_string()));
  if (const auto* encoded = json.if_contains(name + "_base64"); encoded != nullptr && encoded->is_string())
    return from_base64(std::string_view(encoded->get_string()));
  return std::nullopt;
}

// Applies the body's key_schema and key_type, or value_schema and value_type. The node's files cannot be named.
task<client_result<>> encode_field(client::Cluster& cluster, const ApiRequest& request, serde::Side side,
                                   std::optional<Bytes>& field) {
  const std::string name(name_of(side));
  const auto is_given = [&request](const std::string& member) {
    return request.body.contains(member) && !request.body.at(member).is_null();
  };
  // Writing a tombstone or unencoded text instead would do damage.
  for (const std::string& member : {name, name + "_schema", name + "_type"})
    if (is_given(member) && !request.body_string(member))
      co_return fail(bad_request(fmt::format("'{}' must be a string", member)));
  if (!field && is_given(name + "_base64")) co_return fail(bad_request(fmt::format("'{}_base64' is not base64", name)));
  const serde::SchemaChoice choice{.schema = request.body_string(name + "_schema").value_or(""),
                                   .type = request.body_string(name + "_type").value_or("")};
  if ((choice.schema.empty() && serde::find_kafka_type(choice.type).empty()) || !field) co_return client_result<>{};
  MOLDAU_CO_CHECK(
      co_await cluster.topic(request.path[1], false, false));  // before an unauthorized user learns about a schema
  result<Bytes, std::string> encoded;
  co_await tooling::run_with_codec(cluster.environment(), *request.codec, [&] {
    const auto encoder = request.codec->make_encoder(request.path[1], side, choice, false);
    encoded = encoder ? encoder->encode(as_text(*field)) : fail(encoder.error());
    if (encoder && !encoded) encoded = fail(fmt::format("the {} does not fit its schema: {}", name, encoded.error()));
  });
  if (!encoded) co_return fail(bad_request(printable(encoded.error())));
  field = *std::move(encoded);
  co_return client_result<>{};
}

}  // namespace

task<ApiResult> produce_record(client::Cluster& cluster, const ApiRequest& request) {
  client::OutgoingRecord record{
      .topic = request.path[1], .key = bytes_field(request.body, "key"), .value = bytes_field(request.body, "value")};
  MOLDAU_CO_CHECK(co_await encode_field(cluster, request, serde::Side::key, record.key));
  MOLDAU_CO_CHECK(co_await encode_field(cluster, request, serde::Side::value, record.value));
  if (const auto* partition = request.body.if_contains("partition"); partition != nullptr && partition->is_int64())
    record.partition = static_cast<int32_t>(std::clamp<int64_t>(partition->get_int64(), INT32_MIN, INT32_MAX));
  if (const auto* headers = request.body.if_contains("headers"); headers != nullptr && headers->is_array())
    for (const auto& header : headers->get_array()) {
      const auto* name = header.is_object() ? header.get_object().if_contains("name") : nullptr;
      if (name == nullptr || !name->is_string()) co_return fail(bad_request("a header has no name"));
      record.headers.emplace_back(std::string(name->get_string()), bytes_field(header.get_object(), "value"));
    }
  std::optional<client_result<client::RecordMetadata>> outcome;
  client::Producer producer(cluster, {.linger_ms = 0, .delivery_timeout_ms = 10'000, .allow_auto_create = false});
  const auto queued =
      co_await producer.send(std::move(record), [&outcome](const auto& send_result) { outcome = send_result; });
  co_await producer.close();
  if (!queued) co_return fail(client::Error(queued.error()));
  MOLDAU_ASSERT_MSG(outcome.has_value(), "the producer closed without invoking the delivery callback");
  if (!*outcome) co_return fail(client::Error(outcome->error()));
  co_return boost::json::value(
      boost::json::object{{"partition", (*outcome)->partition}, {"offset", number_or_null((*outcome)->offset)}});
}

}  // namespace moldau::console
