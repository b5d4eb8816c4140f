// Reads Avro's binary encoding, and writes JSON as the values arrive.
#include <fmt/format.h>

#include <cstring>

#include "base/human_readable.h"
#include "serde/avro_types.h"
#include "serde/json_mismatch.h"
#include "serde/json_text.h"
#include "serde/zigzag.h"

namespace moldau::serde {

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

struct AvroReader {
  ByteView rest;
  size_t max_bytes;
  std::string json{};

  static auto ends_early() { return fail(Mismatch{"the payload ends early, or a length is wrong"}); }

  result<ByteView, Mismatch> take(int64_t size) {
    if (size < 0 || size > std::ssize(rest)) return ends_early();
    return std::exchange(rest, rest.subspan(static_cast<size_t>(size))).first(static_cast<size_t>(size));
  }
  result<int64_t, Mismatch> take_number(int64_t min = INT64_MIN, int64_t max = INT64_MAX) {
    const auto number = take_zigzag(rest);
    if (!number) return ends_early();
    if (*number < min || *number > max) return fail(Mismatch{"a number or a union's branch index is out of range"});
    return *number;
  }
  void put_name(std::string_view name) {
    append_json_string(json, name);
    json += ':';
  }
  void separate() {
    if (json.back() != '{' && json.back() != '[') json += ',';
  }

  template <class Number>
  Written read_floating_point() {
    MOLDAU_TRY(const ByteView bytes, take(sizeof(Number)));
    Number number = 0;
    std::memcpy(&number, bytes.data(), sizeof number);
    append_number(json, number);
    return {};
  }

  Written read_string() {
    MOLDAU_TRY(const int64_t size, take_number());
    MOLDAU_TRY(const ByteView bytes, take(size));
    if (!is_utf8(as_text(bytes))) return fail(Mismatch{"a string is not UTF-8"});
    append_json_string(json, as_text(bytes));
    return {};
  }

  Written read_bytes(const AvroType& type) {
    using enum AvroType::Logical;
    MOLDAU_TRY(const int64_t size, type.kind == AvroKind::fixed ? static_cast<int64_t>(type.size) : take_number());
    MOLDAU_TRY(const ByteView bytes, take(size));
    if (type.logical == decimal || type.logical == big_decimal) {
      const auto text = type.logical == decimal ? format_decimal(bytes, type.scale) : format_big_decimal(bytes);
      if (!text) return fail(Mismatch{"a decimal is empty, malformed or too long"});
      append_json_string(json, *text);
    } else if (type.logical == uuid) {
      append_json_string(json, format_uuid(bytes));
    } else if (type.logical == duration) {
      const auto part = [bytes](size_t index) { return std::byteswap(load_be<uint32_t>(&bytes[4 * index])); };
      json += fmt::format(R"({{"months":{},"days":{},"milliseconds":{}}})", part(0), part(1), part(2));
    } else {
      append_base64(json, bytes);
    }
    return {};
  }

  // A negative count is followed by the block's size in bytes.
  Written read_blocks(const AvroType& type, size_t depth) {
    const bool is_map = type.kind == AvroKind::map;
    json += is_map ? '{' : '[';
    for (size_t index = 0;;) {
      MOLDAU_TRY(const int64_t count, take_number(-INT64_MAX));
      if (count == 0) break;
      if (count < 0) MOLDAU_CHECK(take_number());
      for (int64_t left = std::abs(count); left > 0; --left, ++index) {
        separate();
        if (is_map) MOLDAU_CHECK(read_string());
        if (is_map) json += ':';
        MOLDAU_CHECK(inside(read(*type.children.front(), depth), [index] { return fmt::format("[{}]", index); }));
      }
    }
    json += is_map ? '}' : ']';
    return {};
  }

  Written read(const AvroType& type, size_t depth) {
    using enum AvroKind;
    if (json.size() > max_bytes) return fail(Mismatch{expands_too_far(max_bytes)});
    if (++depth > max_avro_depth)
      return fail(Mismatch{fmt::format("it is nested more than {} levels deep", max_avro_depth)});
    switch (type.kind) {
      case null:
        json += "null";
        return {};
      case boolean: {
        MOLDAU_TRY(const ByteView value, take(1));
        if (value[0] > std::byte{1}) return fail(Mismatch{"a boolean is neither 0 nor 1"});
        json += value[0] == std::byte{0} ? "false" : "true";
        return {};
      }
      case int32:
      case int64: {
        MOLDAU_TRY(const int64_t number, type.kind == int32 ? take_number(INT32_MIN, INT32_MAX) : take_number());
        if (type.logical == AvroType::Logical::time)
          append_time(json, number, type.time_unit);
        else
          append_number(json, number);
        return {};
      }
      case float32:
        return read_floating_point<float>();
      case float64:
        return read_floating_point<double>();
      case string:
        return read_string();
      case bytes:
      case fixed:
        return read_bytes(type);
      case enumeration: {
        MOLDAU_TRY(const int64_t index, take_number());
        if (index < 0 || index >= std::ssize(type.symbols))
          return fail(Mismatch{fmt::format("the enum has no symbol {}", index)});
        append_json_string(json, type.symbols[static_cast<size_t>(index)]);
        return {};
      }
      case array:
      case map:
        return read_blocks(type, depth);
      case record:
        json += '{';
        for (const AvroType::Field& field : type.fields) {
          separate();
          put_name(field.name);
          MOLDAU_CHECK(inside(read(*field.type, depth), [&field] { return "." + to_utf8(field.name.substr(0, 100)); }));
        }
        json += '}';
        return {};
      case choice:
        break;
    }
    MOLDAU_TRY(const int64_t index, take_number(0, std::ssize(type.children) - 1));
    const AvroType& branch = *type.children[static_cast<size_t>(index)];
    if (!type.needs_branch_name || branch.kind == null) return read(branch, depth);
    json += '{';
    put_name(branch.name);
    MOLDAU_CHECK(read(branch, depth));
    json += '}';
    return {};
  }
};

}  // namespace

result<std::string, std::string> read_avro(const AvroType& type, ByteView bytes, size_t max_bytes) {
  AvroReader reader{bytes, max_bytes};
  reader.json.reserve(std::min<size_t>(4 * bytes.size() + 64, 64 << 10));
  if (const Written read = reader.read(type, 0); !read) return fail(read.error().to_string());
  if (!reader.rest.empty()) return fail(std::string("there are bytes after the last field"));
  return std::move(reader.json);
}

}  // namespace moldau::serde
