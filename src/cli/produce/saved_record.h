// Reads a line of `moldau consume -f json` back into a record.
#pragma once

#include "cli/produce/line_encoder.h"
#include "client/producer.h"

namespace moldau::cli {

// Restores the partition, timestamp, key, value and headers; the topic and offset are ignored. What `consume` has
// decoded is encoded again if `encoder` can, and is an error otherwise. The error does not name the line.
[[nodiscard]] result<client::OutgoingRecord, std::string> parse_saved_record(std::string_view line,
                                                                             const LineEncoder& encoder);

}  // namespace moldau::cli
