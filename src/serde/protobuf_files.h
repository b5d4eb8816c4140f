// Builds the descriptors of a Protobuf schema and its imports with libprotobuf.
//
// Services, extensions and custom options are dropped, because they do not affect a message's fields. The types of a
// missing import become messages without fields, whose contents are then shown by field number.
#pragma once

#include <google/protobuf/descriptor.h>

#include "serde/schema.h"

namespace moldau::serde {

namespace pb = google::protobuf;

struct ProtobufFiles {
  std::unique_ptr<pb::DescriptorPool> pool = std::make_unique<pb::DescriptorPool>();
  const pb::FileDescriptor* root = nullptr;
  size_t memory_bytes = 0;  // an estimate
};

[[nodiscard]] result<ProtobufFiles, std::string> load_protobuf_files(const SchemaSource& source);

// Like the methods of FieldDescriptor, but these know the features of editions.
[[nodiscard]] bool is_written_packed(const pb::FieldDescriptor& field);
[[nodiscard]] bool has_presence(const pb::FieldDescriptor& field);
// Whether an edition encodes this message field like a group.
[[nodiscard]] bool is_delimited(const pb::FieldDescriptor& field);
// Whether the type has Confluent's fields for a decimal: the unscaled value, the precision and the scale.
[[nodiscard]] bool is_confluent_decimal(const pb::Descriptor& type);

}  // namespace moldau::serde
