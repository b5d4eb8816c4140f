// Decoded keys and values for people, in the command line, the console and the doctor.
#pragma once

#include <map>

#include "client/cluster.h"
#include "client/fetched_records.h"
#include "doctor/finding.h"
#include "serde/record_codec.h"

namespace moldau::tooling {

// Points into the record that it was made from. The members are empty for a null key or value.
struct DecodedRecord {
  serde::Decoded key;
  serde::Decoded value;
  std::vector<serde::Decoded> headers{};  // empty if none has a type
  bool is_internal = false;               // a record of one of Kafka's internal topics

  [[nodiscard]] const serde::Decoded& header(size_t index) const;
};

// Types that a user has chosen: Kafka's own (serde/kafka_types.h), or for keys and values a Protobuf message.
struct RecordTypes {
  std::string key;
  std::string value;
  std::map<std::string, std::string, std::less<>> headers;

  // Adds a header's type from "NAME=TYPE".
  [[nodiscard]] result<void, std::string> add_header(std::string_view text);
};

// Blocks, like RecordCodec::decode().
[[nodiscard]] DecodedRecord decode_record(serde::RecordCodec& codec, std::string_view topic,
                                          const client::FetchedRecord& record, const RecordTypes& types = {});

// Runs `work`, which uses `codec`, on a worker thread if it may wait for a registry or a file.
client::task<void> run_with_codec(runtime::Environment& environment, const serde::RecordCodec& codec,
                                  runtime::Job work);

// Returns one line without control characters: the decoded JSON, or else as much as is known, as in
// `[schema id 7] {"1":"fig"}`, or else the escaped bytes.
[[nodiscard]] std::string readable_text(const serde::Decoded& decoded, ByteView bytes);

// Cuts UTF-8 text to at most `max_bytes`, and appends "..." if that removed anything.
[[nodiscard]] std::string shortened(std::string text, size_t max_bytes);

// Adds the decoded record to the evidence of the first few findings that quote one. A record that cannot be read is
// left as it is.
client::task<void> add_decoded_evidence(client::Cluster& cluster, serde::RecordCodec& codec,
                                        std::vector<doctor::Finding>& findings);

}  // namespace moldau::tooling
