// libavro reads the binary encoding into any implementation of its value interface. Its own implementation builds a
// tree of unbounded size and depth. This one writes JSON as the values arrive, and stops at the limits.
#include <avro/io.h>
#include <avro/value.h>
#include <fmt/format.h>

#include <cerrno>
#include <memory_resource>

#include "base/human_readable.h"
#include "schemas/avro_memory.h"
#include "schemas/avro_types.h"
#include "schemas/json_text.h"
#include "schemas/zigzag.h"

namespace moldau::schemas {

namespace {

constexpr size_t max_avro_depth = 256;

// A big-decimal holds the unscaled number as Avro bytes, and then the scale as an Avro int.
std::optional<std::string> format_big_decimal(ByteView bytes) {
  const auto size = take_zigzag(bytes);
  if (!size || *size < 0 || *size > std::ssize(bytes)) return std::nullopt;
  const ByteView unscaled = bytes.first(static_cast<size_t>(*size));
  bytes = bytes.subspan(unscaled.size());
  const auto scale = take_zigzag(bytes);
  return scale && bytes.empty() ? format_decimal(unscaled, *scale) : std::nullopt;
}

class AvroReader {
 public:
  AvroReader(size_t input_bytes, size_t max_bytes) : input_bytes_(input_bytes), max_bytes_(max_bytes) {}
  result<std::string, std::string> read(const AvroType& type, avro_reader_t input);

 private:
  // A value that is being read. libavro does not report where one ends; that shows when an outer value continues.
  struct OpenValue {
    AvroReader* reader;
    const AvroType* type;
    size_t depth;
    size_t child_count;
    char closing_bracket;  // or 0
  };

  static avro_value_iface_t make_interface();
  static OpenValue& value_at(const void* self) { return *static_cast<OpenValue*>(const_cast<void*>(self)); }
  static std::string& json_at(const void* self) { return value_at(self).reader->json_; }

  int open(const AvroType& type, avro_value_t* value);
  void close_down_to(size_t depth);
  void begin_child(OpenValue& parent);
  int put_integer(const AvroType& type, int64_t number);
  int put_text(std::string_view text);
  int put_bytes(const AvroType& type, ByteView bytes);
  int reject(std::string reason);
  [[nodiscard]] std::string location() const;

  size_t input_bytes_;
  size_t max_bytes_;
  std::string json_;
  std::string error_;
  OpenValue open_[max_avro_depth];
  size_t depth_ = 0;
  std::byte first_scratch_[512];
  std::pmr::monotonic_buffer_resource scratch_{first_scratch_, sizeof first_scratch_};  // holds one string at a time
  AvroMemory memory_{scratch_, input_bytes_ + 64};
};

avro_value_iface_t AvroReader::make_interface() {
  using Interface = const avro_value_iface_t*;
  constexpr auto put_number = [](Interface, void* self, auto number) {
    append_number(json_at(self), number);
    return 0;
  };
  constexpr auto put_integer = [](Interface, void* self, auto number) {
    return value_at(self).reader->put_integer(*value_at(self).type, number);
  };
  constexpr auto put_bytes = [](Interface, void* self, avro_wrapped_buffer_t* buffer) {
    return value_at(self).reader->put_bytes(*value_at(self).type,
                                            {static_cast<const std::byte*>(buffer->buf), buffer->size});
  };
  avro_value_iface_t calls{};
  calls.reset = [](Interface, void*) { return 0; };
  calls.get_type = [](Interface, const void* self) {
    const AvroType& type = *value_at(self).type;
    return type.kind == AVRO_FIXED && type.size == 0 ? AVRO_NULL : type.kind;  // libavro cannot read an empty fixed
  };
  calls.get_schema = [](Interface, const void* self) { return value_at(self).type->schema; };
  calls.set_null = [](Interface, void* self) {
    json_at(self) += value_at(self).type->kind == AVRO_NULL ? "null" : "\"\"";
    return 0;
  };
  calls.set_boolean = [](Interface, void* self, int value) {
    json_at(self) += value == 0 ? "false" : "true";
    return value == 0 || value == 1 ? 0 : value_at(self).reader->reject("a boolean is neither 0 nor 1");
  };
  calls.set_int = put_integer;
  calls.set_long = put_integer;
  calls.set_float = put_number;
  calls.set_double = put_number;
  calls.give_bytes = put_bytes;
  calls.give_fixed = put_bytes;
  calls.give_string_len = [](Interface, void* self, avro_wrapped_buffer_t* buffer) {
    return value_at(self).reader->put_text({static_cast<const char*>(buffer->buf), buffer->size - 1});
  };
  calls.set_enum = [](Interface, void* self, int index) {
    const OpenValue& value = value_at(self);
    if (index < 0 || index >= std::ssize(value.type->symbols))
      return value.reader->reject(fmt::format("the enum has no symbol {}", index));
    return value.reader->put_text(value.type->symbols[static_cast<size_t>(index)]);
  };
  calls.get_size = [](Interface, const void* self, size_t* size) {
    *size = value_at(self).type->fields.size();
    return 0;
  };
  calls.get_by_index = [](Interface, const void* self, size_t index, avro_value_t* child, const char**) {
    OpenValue& record = value_at(self);
    const AvroType::Field& field = record.type->fields[index];
    record.reader->begin_child(record);
    append_json_string(json_at(self), field.name);
    json_at(self) += ':';
    return record.reader->open(*field.type, child);
  };
  calls.append = [](Interface, void* self, avro_value_t* child, size_t*) {
    OpenValue& array = value_at(self);
    array.reader->begin_child(array);
    return array.reader->open(*array.type->children.front(), child);
  };
  calls.add = [](Interface, void* self, const char* key, avro_value_t* child, size_t*, int*) {
    OpenValue& map = value_at(self);
    map.reader->begin_child(map);
    // A key may contain NUL, so only its allocation tells its length.
    if (const int error = map.reader->put_text({key, map.reader->memory_.last_block_bytes() - 1})) return error;
    json_at(self) += ':';
    return map.reader->open(*map.type->children.front(), child);
  };
  calls.set_branch = [](Interface, void* self, int index, avro_value_t* child) {
    OpenValue& choice = value_at(self);
    const AvroType& branch = *choice.type->children[static_cast<size_t>(index)];
    if (choice.type->needs_branch_name && branch.kind != AVRO_NULL) {
      json_at(self) += '{';
      append_json_string(json_at(self), branch.name);
      json_at(self) += ':';
      choice.closing_bracket = '}';
    }
    return choice.reader->open(branch, child);
  };
  return calls;
}

int AvroReader::open(const AvroType& type, avro_value_t* value) {
  static avro_value_iface_t calls = make_interface();
  if (json_.size() > max_bytes_) return reject(expands_too_far(max_bytes_));
  if (depth_ == max_avro_depth) return reject(fmt::format("it is nested more than {} levels deep", max_avro_depth));
  const bool is_object = type.kind == AVRO_RECORD || type.kind == AVRO_MAP;
  const char closing_bracket = is_object ? '}' : type.kind == AVRO_ARRAY ? ']' : '\0';
  if (closing_bracket != 0) json_ += is_object ? '{' : '[';
  open_[depth_] = {this, &type, depth_ + 1, 0, closing_bracket};
  *value = {.iface = &calls, .self = &open_[depth_++]};
  return 0;
}

void AvroReader::close_down_to(size_t depth) {
  while (depth_ > depth)
    if (const char bracket = open_[--depth_].closing_bracket) json_ += bracket;
}

void AvroReader::begin_child(OpenValue& parent) {
  close_down_to(parent.depth);
  if (parent.child_count++ > 0) json_ += ',';
}

int AvroReader::put_integer(const AvroType& type, int64_t number) {
  if (type.logical == AvroType::Logical::time)
    append_time(json_, number, type.time_unit);
  else
    append_number(json_, number);
  return 0;
}

int AvroReader::put_text(std::string_view text) {
  if (!is_utf8(text)) return reject("a string is not UTF-8");
  append_json_string(json_, text);
  scratch_.release();
  return 0;
}

int AvroReader::put_bytes(const AvroType& type, ByteView bytes) {
  using enum AvroType::Logical;
  if (type.logical == decimal || type.logical == big_decimal) {
    const auto text = type.logical == decimal ? format_decimal(bytes, type.scale) : format_big_decimal(bytes);
    if (!text) return reject("a decimal is empty, malformed or too long");
    append_json_string(json_, *text);
  } else if (type.logical == uuid) {
    append_json_string(json_, format_uuid(bytes));
  } else if (type.logical == duration) {
    const auto part = [bytes](size_t index) { return std::byteswap(load_be<uint32_t>(&bytes[4 * index])); };
    json_ += fmt::format(R"({{"months":{},"days":{},"milliseconds":{}}})", part(0), part(1), part(2));
  } else {
    append_base64(json_, bytes);
  }
  scratch_.release();
  return 0;
}

int AvroReader::reject(std::string reason) {
  error_ = std::move(reason);
  return EINVAL;
}

// Returns the path of the value that is being read, as in ".items[2].price".
std::string AvroReader::location() const {
  constexpr size_t max_path_bytes = 100;
  std::string path;
  for (const OpenValue& value : std::span(open_, depth_)) {
    if (path.size() > max_path_bytes) return path + "...";
    if (value.child_count == 0) continue;
    path += value.type->kind == AVRO_RECORD ? "." + value.type->fields[value.child_count - 1].name
                                            : fmt::format("[{}]", value.child_count - 1);
  }
  return path;
}

result<std::string, std::string> AvroReader::read(const AvroType& type, avro_reader_t input) {
  json_.reserve(std::min<size_t>(4 * input_bytes_ + 64, 64 << 10));
  avro_value_t root;
  open(type, &root);
  if (const int error = avro_value_read(input, &root); error != 0) {
    if (error_.empty())
      error_ = error == ENOSPC || error == ENOMEM ? "the payload ends early, or a length is wrong"
                                                  : "a number or a union's branch index is out of range";
    const std::string path = location();
    return fail(path.empty() ? error_ : fmt::format("at {}: {}", path, error_));
  }
  if (avro_skip(input, 1) == 0) return fail(std::string("there are bytes after the last field"));
  close_down_to(0);
  return std::move(json_);
}

}  // namespace

result<std::string, std::string> read_avro(const AvroType& type, ByteView bytes, size_t max_bytes) {
  std::byte storage[128];
  std::pmr::monotonic_buffer_resource arena(storage, sizeof storage);
  const avro_reader_t input = [&] {
    const AvroMemory memory(arena, SIZE_MAX);
    // NOLINTNEXTLINE(*-stringview-data-usage): the call is given both ends
    return avro_reader_memory(as_text(bytes).data(), std::ssize(bytes));
  }();
  return AvroReader(bytes.size(), max_bytes).read(type, input);
}

}  // namespace moldau::schemas
