// Decodes the records of Kafka's internal topics, and control records, to JSON.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace moldau::tooling {

enum class RecordDecoder : uint8_t { none, metadata, groups, transactions, shares, remote };

// Returns the decoder for __cluster_metadata, __consumer_offsets, __transaction_state, __share_group_state or
// __remote_log_metadata, and `none` for any other topic.
[[nodiscard]] RecordDecoder decoder_for(std::string_view topic);

// Decodes a record to JSON. Returns {"type": ..., "version": ..., "data": {...}} for a metadata record, {"type": ...,
// "key": {...}, "value": {...} or null} for a coordinator record, {"undecoded": reason} if decoding fails, and an empty
// object for RecordDecoder::none.
[[nodiscard]] boost::json::object decode_record_to_json(RecordDecoder decoder, const std::optional<ByteView>& key,
                                                        const std::optional<ByteView>& value);

// Decodes a control record to JSON, such as {"type": "commit", ...}. Returns {"undecoded": reason} if decoding fails.
[[nodiscard]] boost::json::object decode_control_record_to_json(const std::optional<ByteView>& key,
                                                                const std::optional<ByteView>& value);

}  // namespace moldau::tooling
