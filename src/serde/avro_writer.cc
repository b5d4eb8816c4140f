// Writes a JSON value in Avro's binary encoding.
#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <map>

#include "base/base64.h"
#include "serde/avro_types.h"
#include "serde/json_mismatch.h"
#include "serde/zigzag.h"

namespace moldau::serde {

namespace {

// In a schema's default values, each character from U+0000 to U+00FF stands for one byte.
std::optional<Bytes> from_code_points(std::string_view text) {
  Bytes bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    const auto lead = static_cast<unsigned char>(text[i]);
    if (lead > 0xC3) return std::nullopt;
    bytes.push_back(static_cast<std::byte>(lead < 0x80 ? lead : lead << 6 | (text[++i] & 0x3F)));
  }
  return bytes;
}

class AvroWriter {
 public:
  explicit AvroWriter(size_t max_bytes) : max_bytes_(max_bytes) {}

  Written write(const AvroType& type, const JsonNode& value);
  Bytes take_bytes() { return std::move(bytes_); }

 private:
  Written write_value(const AvroType& type, const JsonNode& value);
  Written write_integer(const AvroType& type, const JsonNode& value);
  template <class Number>
  Written write_floating_point(const JsonNode& value);
  Written write_bytes(const AvroType& type, const JsonNode& value);
  Written write_collection(const AvroType& type, const JsonNode& value);
  Written write_record(const AvroType& type, const JsonNode& value);
  Written write_union(const AvroType& type, const JsonNode& value);
  Written try_branch(const AvroType& type, size_t index, const JsonNode& value);

  void put(ByteView bytes) { bytes_.insert(bytes_.end(), bytes.begin(), bytes.end()); }
  void put_with_length(ByteView bytes) {
    append_zigzag(bytes_, std::ssize(bytes));
    put(bytes);
  }

  size_t max_bytes_;
  Bytes bytes_;
  size_t spent_bytes_ = 0;  // includes abandoned branches and values without bytes, so that it also bounds the time
  size_t depth_ = 0;
  bool is_in_default_ = false;
};

Written AvroWriter::write(const AvroType& type, const JsonNode& value) {
  constexpr size_t bytes_per_step = 8;
  spent_bytes_ += bytes_per_step * (1 + value.children.size() + type.children.size()) + value.text.size() +
                  type.symbols.size() + std::min(type.size, max_bytes_);
  if (spent_bytes_ > max_bytes_) return fail(Mismatch{expands_too_far(max_bytes_)});
  if (depth_ == 2 * max_json_depth) return fail(Mismatch{"it is nested too deeply"});
  ++depth_;
  Written outcome = write_value(type, value);
  --depth_;
  return outcome;
}

Written AvroWriter::write_value(const AvroType& type, const JsonNode& value) {
  switch (type.kind) {
    case AvroKind::null:
      if (value.kind != JsonKind::null) return expected("null", value);
      return {};
    case AvroKind::boolean:
      if (value.kind != JsonKind::boolean) return expected("true or false", value);
      bytes_.push_back(std::byte{value.text == "true"});
      return {};
    case AvroKind::int32:
    case AvroKind::int64:
      return write_integer(type, value);
    case AvroKind::float32:
      return write_floating_point<float>(value);
    case AvroKind::float64:
      return write_floating_point<double>(value);
    case AvroKind::string:
      if (value.kind != JsonKind::string) return expected("a string", value);
      put_with_length(as_bytes(value.text));
      return {};
    case AvroKind::enumeration: {
      const auto symbol = std::ranges::find(type.symbols, value.text);
      if (value.kind != JsonKind::string || symbol == type.symbols.end())
        return expected("one of " + list_of(type.symbols, std::identity()), value);
      append_zigzag(bytes_, symbol - type.symbols.begin());
      return {};
    }
    case AvroKind::bytes:
    case AvroKind::fixed:
      return write_bytes(type, value);
    case AvroKind::record:
      return write_record(type, value);
    case AvroKind::choice:
      return write_union(type, value);
    default:
      return write_collection(type, value);
  }
}

Written AvroWriter::write_integer(const AvroType& type, const JsonNode& value) {
  const bool is_time = type.logical == AvroType::Logical::time;
  const auto number =
      is_time && value.kind == JsonKind::string ? parse_time(value.text, type.time_unit) : value.integer();
  if (number && (type.kind == AvroKind::int64 || std::in_range<int32_t>(*number))) {
    append_zigzag(bytes_, *number);
    return {};
  }
  if (!is_time) return expected(type.kind == AvroKind::int64 ? "a 64-bit integer" : "a 32-bit integer", value);
  std::string example;
  append_time(example, 0, type.time_unit);
  return expected(fmt::format("a number, or a string such as {}", example), value);
}

template <class Number>
Written AvroWriter::write_floating_point(const JsonNode& value) {
  const bool is_special = value.text == "NaN" || value.text == "Infinity" || value.text == "-Infinity";
  Number number = 0;
  if ((value.kind != JsonKind::number && !is_special) ||
      std::from_chars(value.text.data(), value.text.data() + value.text.size(), number).ec != std::errc())
    return expected(sizeof number == 4 ? "a number that fits a float" : "a number that fits a double", value);
  static_assert(std::endian::native == std::endian::little);
  put(std::as_bytes(std::span(&number, 1)));
  return {};
}

std::optional<Bytes> parse_duration(const JsonNode& value) {
  Bytes bytes(12);
  for (size_t offset = 0; const char* name : {"months", "days", "milliseconds"}) {
    const JsonNode* member = value.find(name);
    const auto number = member == nullptr ? std::nullopt : member->integer();
    if (!number || !std::in_range<uint32_t>(*number) || value.children.size() != 3) return std::nullopt;
    store_be(&bytes[std::exchange(offset, offset + 4)], std::byteswap(static_cast<uint32_t>(*number)));
  }
  return bytes;
}

std::optional<Bytes> parse_big_decimal(std::string_view text) {
  const int64_t scale = std::ssize(text) - 1 - static_cast<int64_t>(std::min(text.find('.'), text.size() - 1));
  const auto unscaled = scale > max_decimal_digits ? std::nullopt : parse_decimal(text, scale, max_decimal_digits);
  if (!unscaled) return std::nullopt;
  Bytes bytes;
  append_zigzag(bytes, std::ssize(*unscaled));
  bytes.insert(bytes.end(), unscaled->begin(), unscaled->end());
  append_zigzag(bytes, scale);
  return bytes;
}

Written AvroWriter::write_bytes(const AvroType& type, const JsonNode& value) {
  using enum AvroType::Logical;
  std::optional<Bytes> bytes;
  std::string wanted;
  if (is_in_default_) {
    if (value.kind == JsonKind::string) bytes = from_code_points(value.text);
    wanted = "bytes as the default value";
  } else if (type.logical == decimal) {
    bytes = parse_decimal(value.text, type.scale, type.precision);
    if (bytes && bytes->size() < type.size)
      bytes->insert(bytes->begin(), type.size - bytes->size(),
                    bytes->front() < std::byte{0x80} ? std::byte{0} : std::byte{0xFF});
    wanted = fmt::format("a decimal with precision {} and scale {}", type.precision, type.scale);
  } else if (type.logical == big_decimal) {
    bytes = parse_big_decimal(value.text);
    wanted = "a decimal";
  } else if (type.logical == uuid) {
    bytes = parse_uuid(value.text);
    wanted = "a UUID";
  } else if (type.logical == duration) {
    bytes = parse_duration(value);
    wanted = "an object with months, days and milliseconds";
  } else {
    if (value.kind == JsonKind::string) bytes = from_base64(value.text);
    wanted = type.kind == AvroKind::fixed ? fmt::format("{} bytes in base64", type.size) : "bytes in base64";
  }
  if (!bytes || (type.kind == AvroKind::fixed && bytes->size() != type.size)) return expected(wanted, value);
  spent_bytes_ += bytes->size();
  if (type.kind == AvroKind::bytes) append_zigzag(bytes_, std::ssize(*bytes));
  put(*bytes);
  return {};
}

Written AvroWriter::write_collection(const AvroType& type, const JsonNode& value) {
  const bool is_map = type.kind == AvroKind::map;
  if (value.kind != (is_map ? JsonKind::object : JsonKind::array))
    return expected(is_map ? "an object" : "an array", value);
  if (!value.children.empty()) append_zigzag(bytes_, std::ssize(value.children));
  for (const JsonNode& item : value.children) {
    if (is_map) put_with_length(as_bytes(item.name));
    spent_bytes_ += item.name.size();
    MOLDAU_CHECK(inside(write(*type.children.front(), item), [&] { return step_to(value, item); }));
  }
  append_zigzag(bytes_, 0);
  return {};
}

Written AvroWriter::write_record(const AvroType& type, const JsonNode& value) {
  if (value.kind != JsonKind::object) return expected("an object of type " + type.name, value);
  std::map<std::string_view, const JsonNode*> unused;
  for (const JsonNode& member : value.children)
    if (!unused.emplace(member.name, &member).second) return appears_twice(member.name);
  for (const AvroType::Field& field : type.fields) {
    const auto member = unused.extract(field.name);
    if (!member && field.default_value == nullptr)
      return fail(Mismatch{"the field is missing, and has no default", "." + field.name});
    const bool was_in_default = std::exchange(is_in_default_, is_in_default_ || !member);
    Written outcome = write(*field.type, member ? *member.mapped() : *field.default_value);
    is_in_default_ = was_in_default;
    MOLDAU_CHECK(inside(std::move(outcome), [&field] { return "." + field.name; }));
  }
  if (unused.empty()) return {};
  return no_such_field(type.name, unused.begin()->first, list_of(type.fields, &AvroType::Field::name));
}

Written AvroWriter::try_branch(const AvroType& type, size_t index, const JsonNode& value) {
  const size_t size = bytes_.size();
  append_zigzag(bytes_, static_cast<int64_t>(index));
  Written outcome = write(*type.children[index], value);
  if (!outcome) bytes_.resize(size);
  return outcome;
}

// Takes the branch that {"branch": value} names, or else the first that fits. A union with one branch besides null
// is printed without the name, so there the bare reading comes first.
Written AvroWriter::write_union(const AvroType& type, const JsonNode& value) {
  std::optional<size_t> named;
  if (value.kind == JsonKind::object && value.children.size() == 1 && !is_in_default_) {
    const auto found = std::ranges::find(type.children, value.children.front().name, &AvroType::name);
    if (found != type.children.end()) named = static_cast<size_t>(found - type.children.begin());
  }
  if (named && type.needs_branch_name) return try_branch(type, *named, value.children.front());
  Mismatch closest;  // from the branch that came furthest
  for (size_t index = 0; index < type.children.size(); ++index) {
    if (type.children[index]->kind == AvroKind::null && value.kind != JsonKind::null) continue;
    Written outcome = try_branch(type, index, value);
    if (outcome || spent_bytes_ > max_bytes_) return outcome;
    if (!type.needs_branch_name || outcome.error().path.size() > closest.path.size()) closest = outcome.error();
  }
  if (named) return try_branch(type, *named, value.children.front());
  if (!closest.reason.empty()) return fail(std::move(closest));
  return expected("one of " + list_of(type.children, &AvroType::name), value);
}

}  // namespace

result<Bytes, std::string> write_avro(const AvroType& type, const JsonNode& value, size_t max_bytes) {
  AvroWriter writer(max_bytes);
  const Written outcome = writer.write(type, value);
  if (outcome) return writer.take_bytes();
  return fail(outcome.error().to_string());
}

}  // namespace moldau::serde
