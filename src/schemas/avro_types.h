// The types of an Avro schema (Avro specification 1.12). libavro parses the schema and resolves its names, but drops
// logical types and defaults, so this graph adds them.
#pragma once

#include <avro/schema.h>

#include <deque>
#include <map>
#include <memory_resource>

#include "schemas/json_node.h"
#include "schemas/logical_values.h"
#include "schemas/schema.h"

namespace moldau::schemas {

struct AvroType {
  struct Field {
    std::string name;
    const AvroType* type = nullptr;
    const JsonNode* default_value = nullptr;
  };
  enum class Logical : uint8_t { none, decimal, big_decimal, uuid, duration, time };

  avro_type_t kind = AVRO_NULL;  // never AVRO_LINK
  avro_schema_t schema = nullptr;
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

class AvroTypes {
 public:
  [[nodiscard]] static result<std::unique_ptr<AvroTypes>, std::string> parse(const SchemaSource& source);

  [[nodiscard]] const AvroType& root() const { return *root_; }
  [[nodiscard]] size_t memory_bytes() const { return memory_bytes_; }

 private:
  const AvroType* add(const JsonNode& json, avro_schema_t schema);

  JsonNode json_;
  std::pmr::monotonic_buffer_resource arena_;  // owns libavro's schema
  std::deque<AvroType> types_;
  std::map<avro_schema_t, const AvroType*> named_types_;
  const AvroType* root_ = nullptr;
  size_t memory_bytes_ = 0;
};

// Converts Avro's binary encoding to JSON, and back. See Schema::decode() and Schema::encode().
[[nodiscard]] result<std::string, std::string> read_avro(const AvroType& type, ByteView bytes, size_t max_bytes);
[[nodiscard]] result<Bytes, std::string> write_avro(const AvroType& type, const JsonNode& value, size_t max_bytes);

}  // namespace moldau::schemas
