#include "serde/schema.h"

#include <fmt/format.h>

#include <utility>

#include "base/human_readable.h"

namespace moldau::serde {

std::string_view name_of(Format format) {
  switch (format) {
    case Format::avro:
      return "avro";
    case Format::protobuf:
      return "protobuf";
    case Format::json:
      return "json";
  }
  std::unreachable();
}

result<void, std::string> Schema::check_type(std::string_view type) const {
  if (type.empty()) return {};
  return fail(std::string("only a Protobuf schema has message types to choose from"));
}

CompiledSchema compile_schema(const SchemaSource& source) {
  switch (source.format) {
    case Format::avro:
      return compile_avro(source);
    case Format::protobuf:
      return compile_protobuf(source);
    case Format::json:
      return compile_json_schema(source);
  }
  std::unreachable();
}

std::string expands_too_far(size_t max_bytes) {
  return fmt::format("it expands to more than {}", format_size(max_bytes));
}

std::string schema_too_large() {
  return fmt::format("it needs more than {} of memory", format_size(max_schema_memory_bytes));
}

}  // namespace moldau::serde
