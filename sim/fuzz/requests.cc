#include "fuzz/requests.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <deque>
#include <memory>
#include <set>

#include "fuzz/batches.h"
#include "protocol/writer.h"

namespace moldau::sim::fuzz {
namespace {

using protocol::FieldType;
using protocol::MessageKind;
using protocol::MessageType;
using protocol::ValueKind;
using protocol::ValueType;
using runtime::simulated::Random;

const MessageType& type_of(const protocol::ApiInfo& api, MessageKind kind) {
  return *protocol::find_message_type(kind, static_cast<int16_t>(api.key));
}

std::shared_ptr<void> new_message(const MessageType& type) { return {type.create(), type.destroy}; }

void* field_in(void* message, const FieldType& field) { return static_cast<std::byte*>(message) + field.offset; }

// Calls `visit` with the number at `value` if `kind` is numeric.
template <class Visit>
void visit_number(ValueKind kind, void* value, Visit visit) {
  if (kind == ValueKind::int8) visit(*static_cast<int8_t*>(value));
  if (kind == ValueKind::int16) visit(*static_cast<int16_t*>(value));
  if (kind == ValueKind::uint16) visit(*static_cast<uint16_t*>(value));
  if (kind == ValueKind::int32) visit(*static_cast<int32_t*>(value));
  if (kind == ValueKind::int64) visit(*static_cast<int64_t*>(value));
  if (kind == ValueKind::float64) visit(*static_cast<double*>(value));
}

// Formats a field value in the notation documented at `Values`.
std::string text_of(ValueKind kind, void* value) {
  if (kind == ValueKind::string) return *static_cast<std::string*>(value);
  if (kind == ValueKind::bytes) return "hex:" + to_hex(*static_cast<Bytes*>(value));
  if (kind == ValueKind::uuid) return static_cast<Uuid*>(value)->to_string();
  std::string text;
  visit_number(kind, value, [&text](auto number) { text = fmt::format("{}", number + 0); });
  return text;
}

void add_attacks(const ValueType& type, std::vector<const FieldType*>& path, std::vector<Attack>& attacks) {
  const auto add = [&](const auto& kinds) {
    for (const char* kind : kinds) attacks.push_back({path, kind, type.kind == ValueKind::array});
  };
  switch (type.kind) {
    case ValueKind::structure:
      for (const FieldType& field : type.fields) {
        path.push_back(&field);
        add_attacks(*field.type, path, attacks);
        path.pop_back();
      }
      return;
    case ValueKind::array:
      add(std::array{"distinct", "same", "named", "beyond", "flood"});
      [[fallthrough]];
    case ValueKind::optional:
      return add_attacks(*type.element, path, attacks);
    case ValueKind::string:
    case ValueKind::bytes:
      return add(std::array{"longest", "odd"});
    case ValueKind::records:
      return add(extreme_batch_kinds);
    case ValueKind::boolean:
    case ValueKind::uuid:
      return add(std::array{"odd"});
    case ValueKind::unknown_tagged_fields:
      return;
    default:
      return add(std::array{"largest", "odd"});
  }
}

// Fills one request.
struct RequestFiller {
  const Step& step;
  const Attack* attack;
  int16_t version;
  size_t attacked_count;  // length of the attacked array
  int64_t now_ms;
  Values variables;
  Random random;
  std::vector<const FieldType*> path{};
  size_t position = 0;                     // index in the innermost array
  std::map<std::string, Bytes> batches{};  // by kind

  [[nodiscard]] bool is_on_attack_path() const {
    return attack != nullptr && path.size() <= attack->path.size() &&
           std::ranges::equal(path, std::span(attack->path).first(path.size()));
  }
  [[nodiscard]] bool is_attacked() const { return is_on_attack_path() && path.size() == attack->path.size(); }

  // The current field's value from the step or the defaults. Cached, because arrays are long.
  const std::string* configured_value(std::string_view suffix = "") {
    const FieldType* const parent = path.size() > 1 ? path[path.size() - 2] : nullptr;
    const auto [found, is_new] = configured_values_.try_emplace({parent, path.back(), suffix.empty()}, nullptr);
    if (!is_new) return found->second;
    const std::string name = fmt::format("{}{}", path.back()->name, suffix);
    for (const Values* values : {&step.values, &default_values()})
      for (const std::string& key : {fmt::format("{}.{}", parent == nullptr ? "" : parent->name, name), name})
        if (const auto entry = values->find(key); entry != values->end()) return found->second = &entry->second;
    return nullptr;
  }

  // `index` is used to make array elements distinct.
  void fill(const ValueType& type, void* value, size_t index) {
    if (type.kind == ValueKind::structure) return fill_fields(type, value, index);
    if (type.kind == ValueKind::unknown_tagged_fields) return;
    const std::string* const text = configured_value();
    if (type.kind == ValueKind::optional) {
      const bool is_scalar = type.element->kind == ValueKind::string || type.element->kind == ValueKind::bytes;
      if (!is_on_attack_path() && text == nullptr && is_scalar) return;
      const bool is_null = !is_on_attack_path() && text != nullptr && *text == "null";
      if (void* inner = type.reset_elements(value, is_null ? 0 : 1)) fill(*type.element, inner, index);
    } else if (type.kind == ValueKind::array) {
      const bool is_long = is_attacked() && attack->is_on_array;
      const std::string* const size = configured_value("#");
      const size_t count = is_long ? attacked_count : is_on_attack_path() || size == nullptr ? 1 : std::stoul(*size);
      auto* const elements = static_cast<std::byte*>(type.reset_elements(value, count));
      for (size_t i = 0; i < count; ++i) {
        position = i;
        fill(*type.element, elements + i * type.element_bytes, is_long && attack->kind != "same" ? i : 0);
      }
    } else {
      fill_scalar(type.kind, value, text, index);
    }
  }

  void fill_fields(const ValueType& type, void* message, size_t index) {
    bool has_number = false;
    bool has_string = false;
    for (const FieldType& field : type.fields) {
      if (!field.versions.contains(version)) continue;
      const ValueType& inner = field.type->kind == ValueKind::optional ? *field.type->element : *field.type;
      // The first numeric or string field acts as the key that makes array elements distinct.
      const bool is_key = inner.kind == ValueKind::string ? !std::exchange(has_string, true) && !has_number
                          : inner.kind == ValueKind::int8 || inner.kind == ValueKind::array
                              ? false
                              : field.name == "lastOffset" || (!std::exchange(has_number, true) && !has_string);
      path.push_back(&field);
      fill(*field.type, field_in(message, field), is_key ? index : 0);
      path.pop_back();
    }
  }

  void fill_scalar(ValueKind kind, void* value, const std::string* configured_text, size_t index) {
    const bool is_variable = configured_text != nullptr && configured_text->starts_with('$');
    const std::string* const text = is_variable ? &variables[configured_text->substr(1)] : configured_text;
    if (kind == ValueKind::records) {
      const std::string batch_kind = is_attacked() ? attack->kind : text == nullptr ? "plain" : *text;
      Bytes& batch = batches[batch_kind];
      if (batch.empty()) batch = make_batch(batch_kind, text != nullptr, variables, now_ms, random);
      *static_cast<protocol::Records*>(value) = ByteView(batch);
      return;
    }
    if (text != nullptr && *text != "null") set(kind, value, alternative(*text));
    if (index > 0) vary(kind, value, index);
    // The "named" attack also lengthens the strings in the structs that enclose the attacked array.
    const bool is_enclosing = attack != nullptr && attack->kind == "named" && path.size() <= attack->path.size() &&
                              !is_attacked() && std::equal(path.begin(), path.end() - 1, attack->path.begin());
    if (is_enclosing && kind == ValueKind::string) static_cast<std::string*>(value)->resize(8000, 'n');
    if (!is_attacked() || attack->is_on_array) return;
    make_extreme(kind, value);
    if (is_variable) variables[configured_text->substr(1)] = text_of(kind, value);  // later steps reuse the value
  }

  [[nodiscard]] std::string alternative(std::string_view text) const {
    for (size_t left = position % (1 + static_cast<size_t>(std::ranges::count(text, '|'))); left > 0; --left)
      text.remove_prefix(text.find('|') + 1);
    return std::string(text.substr(0, text.find('|')));
  }

  static void set(ValueKind kind, void* value, const std::string& text) {
    if (kind == ValueKind::string) *static_cast<std::string*>(value) = text;
    if (kind == ValueKind::boolean) *static_cast<bool*>(value) = text == "1";
    if (kind == ValueKind::uuid) *static_cast<Uuid*>(value) = Uuid::parse(text).value_or(zero_uuid);
    if (kind == ValueKind::bytes)
      *static_cast<Bytes*>(value) = text.starts_with("hex:") ? from_hex(text.substr(4)) : to_bytes(text);
    visit_number(kind, value, [&text]<class Number>(Number& number) {
      number = static_cast<Number>(std::strtoll(text.c_str(), nullptr, 10));
    });
  }

  static void vary(ValueKind kind, void* value, size_t index) {
    if (kind == ValueKind::string) *static_cast<std::string*>(value) += std::to_string(index);
    if (kind == ValueKind::uuid) static_cast<Uuid*>(value)->least_significant ^= static_cast<int64_t>(index);
    visit_number(kind, value, [index]<class Number>(Number& number) {
      number = static_cast<Number>(static_cast<int64_t>(number) + static_cast<int64_t>(index));
    });
  }

  void make_extreme(ValueKind kind, void* value) {
    const bool is_edge_case = attack->kind == "odd";
    const auto one_of = [this](const auto& choices) { return choices[random.below(std::size(choices))]; };
    if (kind == ValueKind::boolean) *static_cast<bool*>(value) ^= true;
    if (kind == ValueKind::uuid)
      *static_cast<Uuid*>(value) = one_of(std::array{zero_uuid, metadata_topic_id, Uuid{-1, -1}});
    if (kind == ValueKind::string) {
      const std::string edge_cases[] = {"", std::string("\0/../\xff", 6), "([ab]{1000})*.*", "__consumer_offsets"};
      if (is_edge_case) *static_cast<std::string*>(value) = one_of(edge_cases);
      if (!is_edge_case) static_cast<std::string*>(value)->resize(protocol::Writer::max_string_bytes, 'x');
    }
    if (kind == ValueKind::bytes) static_cast<Bytes*>(value)->resize(is_edge_case ? 0 : 900'000, std::byte{1});
    visit_number(kind, value, [&]<class Number>(Number& number) {
      using Limits = std::numeric_limits<Number>;
      const Number edge_cases[] = {Limits::lowest(), static_cast<Number>(-1), 0, static_cast<Number>(Limits::max() - 1),
                                   static_cast<Number>(std::min<double>(Limits::max(), 9'999))};
      number = is_edge_case ? one_of(edge_cases) : Limits::max();
    });
  }

  std::map<std::tuple<const FieldType*, const FieldType*, bool>, const std::string*> configured_values_{};
};

void collect_errors(const ValueType& type, void* value, std::set<std::string_view>& errors) {
  if (type.kind == ValueKind::error_code)
    errors.insert(protocol::error_name(*static_cast<protocol::ErrorCode*>(value)));
  for (const FieldType& field : type.fields) collect_errors(*field.type, field_in(value, field), errors);
  if (type.elements == nullptr) return;
  const auto [first, count] = type.elements(value);
  for (size_t i = 0; i < std::min<size_t>(count, 3); ++i)
    collect_errors(*type.element, static_cast<std::byte*>(first) + i * type.element_bytes, errors);
}

}  // namespace

std::string Attack::name() const {
  std::vector<std::string_view> names;
  for (const FieldType* field : path) names.push_back(field->name);
  return fmt::format("{}:{}", fmt::join(names, "."), kind);
}

std::vector<Attack> attacks_on(const protocol::ApiInfo& api) {
  std::vector<Attack> attacks;
  std::vector<const FieldType*> path;
  add_attacks(*type_of(api, MessageKind::request).type, path, attacks);
  return attacks;
}

RequestBuilder::Request RequestBuilder::build(const Step& step, const Attack* attack, int64_t now_ms) {
  const protocol::ApiInfo& api = *step.api;
  const MessageType& type = type_of(api, MessageKind::request);
  Request request{.listener = api.broker_versions.is_empty() ? Listener::controller : Listener::broker};
  if (const auto listener_value = step.values.find("listener"); listener_value != step.values.end())
    request.listener = listener_value->second == "sasl" ? Listener::sasl : Listener::controller;
  const protocol::VersionRange supported_versions =
      request.listener == Listener::controller ? api.controller_versions : api.broker_versions;
  protocol::VersionRange versions{std::max(supported_versions.min, type.valid_versions.min), supported_versions.max};
  for (const FieldType* field : attack == nullptr ? std::vector<const FieldType*>() : attack->path)
    if (field->versions.min <= versions.max && field->versions.max >= versions.min)
      versions = {std::max(versions.min, field->versions.min), std::min(versions.max, field->versions.max)};
  const bool use_random_version = attack != nullptr && random_.chance(0.3);
  request.version =
      use_random_version ? static_cast<int16_t>(random_.between(versions.min, versions.max)) : versions.max;

  const uint64_t seed = random_.next();
  Values updated_variables;
  const auto body = [&](size_t count) {
    RequestFiller filler{step, attack, request.version, count, now_ms, variables, Random(seed)};
    const std::shared_ptr<void> message = new_message(type);
    filler.fill(*type.type, message.get(), 0);
    updated_variables = filler.variables;
    protocol::Writer writer;
    type.write_fields(writer, message.get(), request.version);
    return writer.take();
  };
  const auto weight = [&](const Bytes& bytes) {
    protocol::Reader reader(bytes);
    type.read_fields(reader, new_message(type).get(), request.version);
    return reader.weight_bytes();
  };
  size_t count = 1;
  if (attack != nullptr && attack->is_on_array) {
    const size_t base_weight = weight(body(10));
    const size_t element_weight = (weight(body(20)) - base_weight) / 10 + 8;  // margin for longer index suffixes
    count = (max_weight_bytes_ - base_weight) / element_weight;
    if (attack->kind == "beyond") count = std::min<size_t>(count * 40, api.name == "Fetch" ? 200'000 : 100'000);
  }

  protocol::Writer writer;
  writer.skip(sizeof(int32_t));
  writer.int16(static_cast<int16_t>(api.key));
  writer.int16(request.version);
  writer.int32(1);
  writer.string(attack != nullptr && random_.chance(0.2) ? std::string(32'767, 'c') : "fuzzer", false);
  if (api.request_header_version(request.version) >= 2) writer.unsigned_varint(0);
  writer.raw(body(count));
  writer.patch_int32(0, static_cast<int32_t>(writer.size() - sizeof(int32_t)));
  request.frame = writer.take();
  variables = std::move(updated_variables);
  return request;
}

std::optional<std::string> RequestBuilder::capture(const Step& step, int16_t version, ByteView response) {
  const MessageType& type = type_of(*step.api, MessageKind::response);
  protocol::Reader reader(response);
  reader.int32();
  if (step.api->response_header_version(version) >= 1) reader.unsigned_varint();
  const std::shared_ptr<void> message = new_message(type);
  type.read_fields(reader, message.get(), version);
  if (reader.failed() || reader.remaining() > 0) return std::nullopt;
  constexpr std::string_view captured_fields[] = {
      "memberId",         "memberEpoch",    "generationId", "producerId",  "producerEpoch", "sessionId",
      "clientInstanceId", "subscriptionId", "clusterId",    "brokerEpoch", "hmac"};
  for (const FieldType& field : type.type->fields) {
    if (!field.versions.contains(version) || std::ranges::count(captured_fields, field.name) == 0) continue;
    const std::string text = text_of(field.type->kind, field_in(message.get(), field));
    if (!text.empty() && text != "-1") variables[std::string(field.name)] = text;
  }
  std::set<std::string_view> errors;
  collect_errors(*type.type, message.get(), errors);
  return fmt::format("{}", fmt::join(errors, " "));
}

}  // namespace moldau::sim::fuzz
