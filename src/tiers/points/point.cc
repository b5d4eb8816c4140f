#include "tiers/points/point.h"

#include <fmt/format.h>

#include <charconv>

#include "base/crc32c.h"
#include "tiers/points/encoding.h"

namespace moldau::tiers {

namespace {

constexpr int64_t max_key_number = INT64_MAX / 4;

// Consumes a number and the separator after it.
template <class Number>
Number take_key_field(std::string_view& text, int base = 10) {
  Number value = 0;
  const char* const end = std::from_chars(text.data(), text.data() + text.size(), value, base).ptr;
  text.remove_prefix(std::min(static_cast<size_t>(end - text.data()) + 1, text.size()));
  return value;
}

// Consumes `prefix`, the history and the slash after it.
std::optional<Uuid> take_history(std::string_view& key, std::string_view prefix) {
  constexpr size_t uuid_length = 22;
  if (!key.starts_with(prefix) || key.size() <= prefix.size() + uuid_length) return std::nullopt;
  const std::optional<Uuid> history = Uuid::parse(key.substr(prefix.size(), uuid_length));
  key.remove_prefix(prefix.size() + uuid_length + 1);
  return history;
}

void write_object_ref(protocol::Writer& writer, const ObjectRef& object) {
  writer.uuid(object.id);
  writer.uint32(object.size_bytes);
  writer.uint32(object.crc32c);
}

ObjectRef read_object_ref(protocol::Reader& reader) { return {reader.uuid(), reader.uint32(), reader.uint32()}; }

}  // namespace

std::string objects_prefix(const Uuid& history) { return fmt::format("{}{}/", all_objects_prefix, history); }

std::string object_key(const Uuid& history, const Uuid& object_id) {
  return fmt::format("{}{:010}-{:016x}", objects_prefix(history), sequence_of(object_id),
                     static_cast<uint64_t>(object_id.least_significant));
}

std::optional<std::pair<Uuid, Uuid>> parse_backup_object_key(std::string_view key) {
  std::string_view rest = key;
  const std::optional<Uuid> history = take_history(rest, all_objects_prefix);
  const Uuid id{take_key_field<int64_t>(rest), static_cast<int64_t>(take_key_field<uint64_t>(rest, 16))};
  if (!history || sequence_of(id) > max_key_number || object_key(*history, id) != key) return std::nullopt;
  return std::pair(*history, id);
}

std::string PointName::key() const {
  return fmt::format("{}{}/{}-{:010}-{}-{:08x}.{}", all_points_prefix, history, generation, sequence, time_ms, crc32c,
                     is_complete ? "complete" : "partial");
}

std::optional<PointName> PointName::parse(std::string_view key) {
  std::string_view rest = key;
  const std::optional<Uuid> history = take_history(rest, all_points_prefix);
  PointName name{.generation = take_key_field<int64_t>(rest),
                 .sequence = take_key_field<int64_t>(rest),
                 .time_ms = take_key_field<int64_t>(rest),
                 .history = history.value_or(zero_uuid),
                 .crc32c = take_key_field<uint32_t>(rest, 16)};
  name.is_complete = rest == "complete";
  const auto [least, greatest] = std::minmax({name.generation, name.sequence, name.time_ms});
  return least >= 0 && greatest <= max_key_number && name.key() == key ? std::optional(name) : std::nullopt;
}

std::string Lack::to_string() const { return fmt::format("{}-{}: {}", topic, partition, reason); }

Bytes encode_point(Point& point) {
  point.name.is_complete = point.lacks.empty();
  protocol::Writer writer;
  writer.uuid(point.name.history);
  writer.varlong(point.name.sequence);
  writer.varlong(point.name.time_ms);
  writer.string(point.cluster_id, true);
  writer.varlong(point.metadata_offset);
  writer.varlong(point.max_leader_epoch.value());
  writer.varlong(point.next_producer_id);
  writer.varlong(point.unknown_past_since_ms + 1);
  writer.varlong(point.ahead_point_ms + 1);
  write_object_ref(writer, point.metadata);
  write_list(writer, point.tables, [&](const ObjectRef& table) { write_object_ref(writer, table); });
  write_list(writer, point.lacks, [&](const Lack& lack) {
    writer.string(lack.topic, true);
    writer.varint(lack.partition);
    writer.truncated_string(lack.reason, true);
  });
  write_list(writer, point.earlier, [&](const KeptPoint& kept) {
    for (const int64_t number : {kept.name.generation, kept.name.sequence, kept.name.time_ms}) writer.varlong(number);
    writer.boolean(kept.name.is_complete);
    writer.uint32(kept.name.crc32c);
    writer.boolean(kept.precedes_loss);
  });
  Bytes object = wrap_object(writer.view());
  point.name.crc32c = crc32c(object);
  return object;
}

result<Point, std::string> decode_point(const PointName& name, ByteView object) {
  MOLDAU_TRY(const Bytes contents, unwrap_object(object));
  protocol::Reader reader(contents);
  if (reader.uuid() != name.history || reader.varlong() != name.sequence || reader.varlong() != name.time_ms)
    return fail(std::string("it is another point than its key says"));
  Point point{.name = name,
              .cluster_id = reader.string(true),
              .metadata_offset = read_bounded(reader),
              .max_leader_epoch = LeaderEpoch(static_cast<int32_t>(read_bounded(reader, INT32_MAX))),
              .next_producer_id = read_bounded(reader),
              .unknown_past_since_ms = read_bounded(reader) - 1,
              .ahead_point_ms = read_bounded(reader) - 1,
              .metadata = read_object_ref(reader)};
  read_list(reader, [&] { point.tables.push_back(read_object_ref(reader)); });
  read_list(reader, [&] { point.lacks.push_back({reader.string(true), reader.varint(), reader.string(true)}); });
  read_list(reader, [&] {
    point.earlier.push_back({{read_bounded(reader), read_bounded(reader), read_bounded(reader), name.history,
                              reader.boolean(), reader.uint32()},
                             reader.boolean()});
  });
  if (reader.failed()) return fail(reader.error().to_string());
  if (point.lacks.empty() != name.is_complete) return fail(std::string("it is another point than its key says"));
  return point;
}

}  // namespace moldau::tiers
