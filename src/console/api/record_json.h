// Records as the console's API shows them, and the node's settings for decoding them.
#pragma once

#include <boost/json/object.hpp>

#include "metadata/config/config_map.h"
#include "tooling/decoded_records.h"

namespace moldau::console {

// Reads the moldau.console.schema.* settings. One that is invalid is logged and ignored: it must not stop a broker.
[[nodiscard]] serde::CodecOptions codec_options_of(const metadata::ConfigMap& config);

// Converts a record, truncated for a preview unless `is_full_record`, and adds the estimated size of the result to
// `memory_bytes`. For the key, and likewise for the value, it has these members:
//   key          the text, or the decoded JSON as text, so that a browser does not round its numbers
//   key_base64   the bytes, if they are not that text
//   key_size     in bytes
//   key_schema   see serde::describe_schema()
//   key_error    why it could not be decoded
//   key_guess    see serde::guess_json()
[[nodiscard]] boost::json::object record_json(int32_t partition, const client::FetchedRecord& record,
                                              const tooling::DecodedRecord& decoded, bool is_full_record,
                                              size_t& memory_bytes);

}  // namespace moldau::console
