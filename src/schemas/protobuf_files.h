// Builds the descriptors of a Protobuf schema and its imports with libprotobuf.
//
// Services, extensions and custom options are dropped, because they do not affect a message's fields. The types of a
// missing import become messages without fields, whose contents are then shown by field number.
#pragma once

#include <google/protobuf/descriptor.h>

#include "schemas/schema.h"

namespace moldau::schemas {

namespace pb = google::protobuf;

struct ProtobufFiles {
  std::unique_ptr<pb::DescriptorPool> pool = std::make_unique<pb::DescriptorPool>();
  const pb::FileDescriptor* root = nullptr;
  size_t memory_bytes = 0;  // an estimate
};

[[nodiscard]] result<ProtobufFiles, std::string> load_protobuf_files(const SchemaSource& source);

// Whether parsing `bytes` as a `type` needs at most about `max_bytes` of memory. Two bytes on the wire can stand for a
// message of any size. Malformed input is left for the parser to reject.
[[nodiscard]] bool is_small_when_parsed(const pb::Descriptor& type, ByteView bytes, size_t max_bytes);

}  // namespace moldau::schemas
