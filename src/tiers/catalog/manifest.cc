#include "tiers/catalog/manifest.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/json.hpp>
#include <map>

#include "base/crc32c.h"
#include "base/text.h"

namespace moldau::tiers {

namespace json = boost::json;
using storage::SegmentIndexFiles;

namespace {

constexpr uint32_t plugin_chunk_bytes = 4 << 20;  // the unit in which the plugin reads

struct IndexField {
  std::string_view name;
  Bytes SegmentIndexFiles::* file;
};
constexpr std::array<IndexField, 5> index_fields{{{"offset", &SegmentIndexFiles::offset_index},
                                                  {"timestamp", &SegmentIndexFiles::time_index},
                                                  {"producerSnapshot", &SegmentIndexFiles::producer_snapshot},
                                                  {"leaderEpoch", &SegmentIndexFiles::leader_epochs},
                                                  {"transaction", &SegmentIndexFiles::transaction_index}}};

json::object describe_chunks(uint32_t size_bytes) {
  return {{"type", "fixed"},
          {"originalChunkSize", plugin_chunk_bytes},
          {"originalFileSize", size_bytes},
          {"transformedChunkSize", plugin_chunk_bytes},
          {"finalTransformedChunkSize", size_bytes == 0 ? 0 : (size_bytes - 1) % plugin_chunk_bytes + 1}};
}

json::object describe_segment(const RemoteSegment& segment) {
  json::object epochs;
  for (const EpochEntry& entry : segment.epochs.entries())
    epochs[std::to_string(entry.epoch.value())] = entry.start_offset.value();
  json::object partition{
      {"topicId", segment.partition.topic_id.to_string()},
      {"topicPartition", json::object{{"topic", segment.topic}, {"partition", segment.partition.index}}}};
  return {
      {"remoteLogSegmentId", json::object{{"topicIdPartition", std::move(partition)}, {"id", segment.id.to_string()}}},
      {"startOffset", segment.base_offset.value()},
      {"endOffset", segment.end_offset.value() - 1},
      {"maxTimestampMs", segment.max_timestamp_ms},
      {"brokerId", segment.broker_id},
      {"eventTimestampMs", segment.event_timestamp_ms},
      {"segmentLeaderEpochs", std::move(epochs)},
      {"txnIdxEmpty", segment.is_transaction_index_empty}};
}

// Reads fields by JSON pointer (RFC 6901), and remembers the first one that is missing or invalid.
class ManifestFields {
 public:
  explicit ManifestFields(const json::value& root) : root_(root) {}

  // Null if the field is missing or null.
  [[nodiscard]] const json::value* find(const std::string& pointer) const {
    boost::system::error_code error;
    const json::value* value = root_.find_pointer(pointer, error);
    return value == nullptr || value->is_null() ? nullptr : value;
  }
  [[nodiscard]] bool is_true(const std::string& pointer) const {
    const json::value* value = find(pointer);
    return value != nullptr && *value == true;
  }
  int64_t integer(const std::string& pointer, int64_t min, int64_t max) {
    const json::value* value = find(pointer);
    if (value != nullptr && value->is_int64() && value->get_int64() >= min && value->get_int64() <= max)
      return value->get_int64();
    reject(pointer);
    return min;
  }
  uint32_t size(const std::string& pointer) { return static_cast<uint32_t>(integer(pointer, 0, INT32_MAX)); }
  std::string text(const std::string& pointer) {
    const json::value* value = find(pointer);
    if (value != nullptr && value->is_string()) return std::string(value->get_string());
    reject(pointer);
    return {};
  }
  Uuid uuid(const std::string& pointer) {
    const auto id = Uuid::parse(text(pointer));
    if (!id) reject(pointer);
    return id.value_or(zero_uuid);
  }
  LeaderEpochs epochs(const std::string& pointer) {
    const json::value* value = find(pointer);
    std::map<int32_t, int64_t> sorted;
    if (value != nullptr && value->is_object())
      for (const auto& [key, start] : value->get_object()) {
        const int32_t epoch = parse_number<int32_t>(key).value_or(-1);
        if (epoch >= 0 && start.is_int64() && start.get_int64() >= 0) sorted[epoch] = start.get_int64();
      }
    LeaderEpochs parsed;
    for (const auto& [epoch, start] : sorted) (void)parsed.assign(LeaderEpoch(epoch), Offset(start));
    return parsed;
  }

  [[nodiscard]] const std::string& invalid_field() const { return invalid_field_; }

 private:
  void reject(const std::string& pointer) {
    if (invalid_field_.empty()) invalid_field_ = pointer;
  }

  const json::value& root_;
  std::string invalid_field_;
};

RemoteSegment read_segment_fields(ManifestFields& fields) {
  const std::string root = "/remoteLogSegmentMetadata/";
  const std::string name = root + "remoteLogSegmentId/topicIdPartition/";
  return {.topic = fields.text(name + "topicPartition/topic"),
          .partition = {fields.uuid(name + "topicId"),
                        static_cast<int32_t>(fields.size(name + "topicPartition/partition"))},
          .id = fields.uuid(root + "remoteLogSegmentId/id"),
          .base_offset = Offset(fields.integer(root + "startOffset", 0, INT64_MAX)),
          .end_offset = Offset(fields.integer(root + "endOffset", 0, INT64_MAX - 1) + 1),
          .broker_id = static_cast<int32_t>(fields.integer(root + "brokerId", -1, INT32_MAX)),
          .max_timestamp_ms = fields.integer(root + "maxTimestampMs", INT64_MIN, INT64_MAX),
          .event_timestamp_ms = fields.integer(root + "eventTimestampMs", INT64_MIN, INT64_MAX),
          .epochs = fields.epochs(root + "segmentLeaderEpochs"),
          .size_bytes = fields.size("/chunkIndex/originalFileSize"),
          .is_transaction_index_empty = fields.is_true(root + "txnIdxEmpty")};
}

// Covers everything that a reader takes from the manifest, whatever the JSON's formatting.
uint32_t checksum_of(const Manifest& manifest) {
  std::string text = fmt::format("{} {} {} {}", json::serialize(describe_segment(manifest.segment)),
                                 manifest.segment.size_bytes, manifest.indexes_crc32c.value_or(0), manifest.is_dense);
  for (const Manifest::IndexRange& range : manifest.indexes)
    text += fmt::format(" {} {}", range.position, range.size_bytes);
  return crc32c(as_bytes(text));
}

}  // namespace

uint64_t Manifest::indexes_size_bytes() const {
  uint64_t size_bytes = 0;
  for (const IndexRange& range : indexes)
    size_bytes = std::max(size_bytes, uint64_t{range.position} + range.size_bytes);
  return size_bytes;
}

EncodedIndexes encode_indexes(const RemoteSegment& segment, const SegmentIndexFiles& files, bool is_dense) {
  EncodedIndexes encoded;
  Manifest manifest{.segment = segment, .indexes = {}, .is_dense = is_dense};
  json::object ranges;
  for (size_t i = 0; i < index_fields.size(); ++i) {
    const Bytes& file = files.*index_fields[i].file;
    json::value& range = ranges[index_fields[i].name];
    if (file.empty() && index_fields[i].file == &SegmentIndexFiles::transaction_index) continue;
    manifest.indexes[i] = {static_cast<uint32_t>(encoded.indexes.size()), static_cast<uint32_t>(file.size())};
    range = json::object{{"position", encoded.indexes.size()}, {"size", file.size()}};
    encoded.indexes.insert(encoded.indexes.end(), file.begin(), file.end());
  }
  manifest.indexes_crc32c = crc32c(encoded.indexes);
  // The plugin rejects unknown fields, except in this object, which it never reads.
  json::object described = describe_segment(segment);
  described["moldau"] = json::object{
      {"indexesCrc32c", *manifest.indexes_crc32c}, {"dense", is_dense}, {"manifestCrc32c", checksum_of(manifest)}};
  encoded.manifest = to_bytes(json::serialize(json::object{{"version", "1"},
                                                           {"chunkIndex", describe_chunks(segment.size_bytes)},
                                                           {"segmentIndexes", std::move(ranges)},
                                                           {"compression", false},
                                                           {"remoteLogSegmentMetadata", std::move(described)}}));
  return encoded;
}

result<Manifest, std::string> decode_manifest(ByteView text) {
  boost::system::error_code error;
  const json::value root = json::parse(as_text(text), error);
  if (error) return fail("invalid JSON: " + error.message());
  ManifestFields fields(root);
  if (fields.is_true("/compression"))
    return fail(std::string("it was written with rsm.config.compression.enabled, which is not supported"));
  if (fields.find("/encryption") != nullptr)
    return fail(std::string("it was written with rsm.config.encryption.enabled, which is not supported"));
  if (fields.text("/version") != "1") return fail(std::string("unsupported manifest version"));
  Manifest manifest{.segment = read_segment_fields(fields), .indexes = {}};
  for (size_t i = 0; i < index_fields.size(); ++i) {
    const std::string pointer = fmt::format("/segmentIndexes/{}", index_fields[i].name);
    if (index_fields[i].file == &SegmentIndexFiles::transaction_index && fields.find(pointer) == nullptr) continue;
    manifest.indexes[i] = {fields.size(pointer + "/position"), fields.size(pointer + "/size")};
  }
  const std::string ours = "/remoteLogSegmentMetadata/moldau";
  std::optional<int64_t> checksum;
  if (fields.find(ours) != nullptr) {
    manifest.indexes_crc32c = fields.integer(ours + "/indexesCrc32c", 0, UINT32_MAX);
    manifest.is_dense = fields.is_true(ours + "/dense");
    checksum = fields.integer(ours + "/manifestCrc32c", 0, UINT32_MAX);
  }
  if (!fields.invalid_field().empty()) return fail(fmt::format("{} is missing or invalid", fields.invalid_field()));
  if (auto problem = manifest.segment.problem()) return fail(std::move(*problem));
  if (checksum && *checksum != checksum_of(manifest)) return fail(std::string("checksum mismatch"));
  if (manifest.indexes_size_bytes() > max_indexes_bytes)
    return fail(fmt::format("the indexes exceed {} bytes", max_indexes_bytes));
  return manifest;
}

bool is_manifest_too_new(ByteView text) {
  boost::system::error_code error;
  json::value root = json::parse(as_text(text), error);
  if (parse_number<int>(ManifestFields(root).text("/version")).value_or(0) <= 1) return false;
  root.as_object()["version"] = "1";
  const auto as_version_1 = decode_manifest(as_bytes(json::serialize(root)));
  return !as_version_1 || !as_version_1->indexes_crc32c;
}

result<SegmentIndexFiles, std::string> decode_indexes(const Manifest& manifest, ByteView indexes) {
  if (indexes.size() != manifest.indexes_size_bytes())
    return fail(fmt::format("{} bytes instead of {}", indexes.size(), manifest.indexes_size_bytes()));
  if (manifest.indexes_crc32c && *manifest.indexes_crc32c != crc32c(indexes))
    return fail(std::string("checksum mismatch"));
  SegmentIndexFiles files;
  for (size_t i = 0; i < index_fields.size(); ++i)
    files.*index_fields[i].file =
        to_bytes(indexes.subspan(manifest.indexes[i].position, manifest.indexes[i].size_bytes));
  return files;
}

}  // namespace moldau::tiers
