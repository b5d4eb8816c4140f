// Decodes the records of Kafka's internal topics, and control records, to JSON.
#pragma once

#include <boost/json/object.hpp>
#include <optional>
#include <string_view>

#include "base/bytes.h"

namespace moldau::cli {

enum class RecordDecoder : uint8_t { none, metadata, groups, transactions, shares };

// Chooses by the topic's name: __cluster_metadata, __consumer_offsets, __transaction_state, __share_group_state.
[[nodiscard]] RecordDecoder decoder_for(std::string_view topic);

// Returns {"type": ..., "version": ..., "data": {...}} for metadata, {"type": ..., "key": {...}, "value": {...} or
// null} for coordinators, {"undecoded": reason} if the bytes cannot be decoded, and an empty object for `none`.
[[nodiscard]] boost::json::object decoded_record(RecordDecoder decoder, const std::optional<ByteView>& key,
                                                 const std::optional<ByteView>& value);

// Does the same for a record of a control batch: {"type": "commit", ...}.
[[nodiscard]] boost::json::object decoded_control_record(const std::optional<ByteView>& key,
                                                         const std::optional<ByteView>& value);

}  // namespace moldau::cli
