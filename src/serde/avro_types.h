// The types of an Avro schema (Avro specification 1.12), as a graph with resolved names.
#pragma once

#include "serde/json_node.h"
#include "serde/logical_values.h"
#include "serde/schema.h"

namespace moldau::serde {

enum class AvroKind : uint8_t {
  null,
  boolean,
  int32,
  int64,
  float32,
  float64,
  bytes,
  string,
  record,
  enumeration,
  array,
  map,
  fixed,
  choice
};

struct AvroType {
  struct Field {
    std::string name;
    const AvroType* type = nullptr;
    const JsonNode* default_value = nullptr;
  };
  enum class Logical : uint8_t { none, decimal, big_decimal, uuid, duration, time };

  AvroKind kind = AvroKind::null;         // a union is a `choice`
  std::string name;                       // the full name of a named type, or else "int", "array" and so on
  std::vector<Field> fields;              // of a record
  std::vector<const AvroType*> children;  // a union's branches, or the items of an array or map
  std::vector<std::string> symbols;       // of an enum
  size_t size = 0;                        // of a fixed, in bytes
  bool needs_branch_name = false;         // of a union: it has several branches besides null
  Logical logical = Logical::none;
  TimeUnit time_unit;
  int64_t scale = 0;
  int64_t precision = 0;
};

// Converts Avro's binary encoding to JSON, and back. See Schema::decode() and Schema::encode().
[[nodiscard]] result<std::string, std::string> read_avro(const AvroType& type, ByteView bytes, size_t max_bytes);
[[nodiscard]] result<Bytes, std::string> write_avro(const AvroType& type, const JsonNode& value, size_t max_bytes);

}  // namespace moldau::serde
