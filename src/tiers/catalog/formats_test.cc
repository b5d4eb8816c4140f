// The golden bytes were written by Apache Kafka 4.4.0 with Aiven's storage plugin.
#include <gmock/gmock.h>

#include "storage/checkpoints.h"
#include "tiers/catalog/metadata_records.h"
#include "tiers/catalog/segment_map.h"
#include "tiers/catalog/segments_for_test.h"

namespace moldau::tiers {
namespace {

using ::testing::HasSubstr;

constexpr std::string_view golden_manifest =
    R"({"version":"1","chunkIndex":{"type":"fixed","originalChunkSize":4194304,"originalFileSize":1008,)"
    R"("transformedChunkSize":4194304,"finalTransformedChunkSize":1008},"segmentIndexes":{"offset":{"position":0,)"
    R"("size":24},"timestamp":{"position":24,"size":36},"producerSnapshot":{"position":60,"size":56},"leaderEpoch":)"
    R"({"position":116,"size":8},"transaction":{"position":124,"size":34}},"compression":false,)"
    R"("remoteLogSegmentMetadata":{"remoteLogSegmentId":{"topicIdPartition":{"topicId":"WAgwUHmeRiqEbPc9Z86ZeQ",)"
    R"("topicPartition":{"topic":"tiny","partition":0}},"id":"MglIUFXGQ8KnmQ6TuDwMRw"},"startOffset":7,"endOffset":13,)"
    R"("maxTimestampMs":1798675843815,"brokerId":1,"eventTimestampMs":1798675844203,"segmentLeaderEpochs":{"0":7},)"
    R"("txnIdxEmpty":false}})";
constexpr std::string_view golden_indexes =
    "0000000200000136000000040000021f0000000600000355000001a2c96f4ac500000002000001a2c96f4ae200000004000001a2c96f4ae7"
    "0000000600015a38dd5500000001000000000000000100000000000b000000000000000d00000000000001a2c96f4ae70000000000000000"
    "0000000a300a310a3020300a00000000000000000001000000000000000500000000000000090000000000"
    "00000a";
constexpr std::string_view golden_start_record =
    "0100000574696e7958083050799e462a846cf73d67ce997900000000003209485055c643c2a7990e93b83c0c470000000000000000070000"
    "00000000000d00000001000001a2c96f4ae7000001a2c96f4c6b0200000000000000000000000700000003f0000000";
constexpr std::string_view golden_copied_record =
    "0101000574696e7958083050799e462a846cf73d67ce997900000000003209485055c643c2a7990e93b83c0c470000000001000001a2c96f"
    "4cad000100";

Manifest golden() { return decode_manifest(as_bytes(golden_manifest)).value(); }

std::string replaced(std::string_view text, std::string_view from, std::string_view to) {
  return std::string(text).replace(text.find(from), from.size(), to);
}

TEST(MetadataRecords, are_byte_for_byte_those_of_kafka) {
  const RemoteSegment segment = golden().segment;
  EXPECT_EQ(to_hex(encode_metadata_record(segment, SegmentState::copy_started, 1, 0)), golden_start_record);
  EXPECT_EQ(to_hex(encode_metadata_record(segment, SegmentState::copied, 1, 0x1a2c96f4cad)), golden_copied_record);
  const auto decoded = std::get<RemoteSegment>(decode_metadata_record(from_hex(golden_start_record)).value());
  EXPECT_EQ(to_hex(encode_metadata_record(decoded, SegmentState::copy_started, 1, 0)), golden_start_record);
  const auto change = std::get<StateChange>(decode_metadata_record(from_hex(golden_copied_record)).value());
  EXPECT_EQ(std::tuple(change.partition, change.segment_id, change.state),
            std::tuple(segment.partition, segment.id, SegmentState::copied));
}

TEST(MetadataRecords, go_to_the_same_partition_as_in_kafka) {
  EXPECT_EQ(metadata_partition_of(golden().segment.partition, 50), 26);
  EXPECT_EQ(metadata_partition_of({Uuid::parse("hCSIzkonQOWi5z6pWDbsaA").value(), 0}, 50), 14);
}

TEST(MetadataRecords, reject_a_segment_that_cannot_exist) {
  const auto is_accepted = [](const RemoteSegment& segment) {
    return decode_metadata_record(encode_metadata_record(segment, SegmentState::copy_started, 1, 0)).has_value();
  };
  RemoteSegment segment = test::segment_of(1, 10, 20);
  EXPECT_TRUE(is_accepted(segment));
  EXPECT_FALSE(is_accepted(test::segment_of(1, 10, 10)));
  EXPECT_FALSE(is_accepted(test::segment_of(1, 10, 20, {{0, 20}})));
  segment.topic = "a/b";
  EXPECT_FALSE(is_accepted(segment));
}

TEST(ObjectKeys, have_the_layout_of_the_plugin) {
  const std::string key = object_key(golden().segment, ObjectKind::manifest);
  EXPECT_EQ(key, "tiny-WAgwUHmeRiqEbPc9Z86ZeQ/0/00000000000000000007-MglIUFXGQ8KnmQ6TuDwMRw.rsm-manifest");
  const ObjectName name = parse_object_key(key).value();
  EXPECT_EQ(std::tuple(name.topic, name.partition, name.base_offset, name.segment_id, name.kind),
            std::tuple("tiny", golden().segment.partition, Offset(7), golden().segment.id, ObjectKind::manifest));
  for (const std::string& other : {key + ".tmp", replaced(key, "/0/", "/00/"), replaced(key, "/0/", "/0/x/"),
                                   replaced(key, "tiny-", "tiny_"), std::string("moldau/owners/1-x"), std::string()})
    EXPECT_FALSE(parse_object_key(other)) << other;
}

TEST(Manifest, differs_from_that_of_the_plugin_only_in_a_field_that_it_ignores) {
  const storage::SegmentIndexFiles files = decode_indexes(golden(), from_hex(golden_indexes)).value();
  EXPECT_EQ(storage::decode_leader_epochs(files.leader_epochs).value().epoch_of(Offset(13)), LeaderEpoch(0));
  const EncodedIndexes encoded = encode_indexes(golden().segment, files, true);
  EXPECT_EQ(to_hex(encoded.indexes), golden_indexes);
  const std::string_view text = as_text(encoded.manifest);
  EXPECT_EQ(std::string(text.substr(0, text.find(R"(,"moldau":{)"))) + "}}", golden_manifest);
  EXPECT_TRUE(decode_manifest(encoded.manifest).value().is_dense);
}

TEST(Manifest, has_a_full_final_chunk_if_the_size_is_a_multiple_of_the_chunk_size) {
  RemoteSegment segment = test::segment_of(1, 0, 10);
  segment.size_bytes = 8 << 20;
  const Bytes manifest = encode_indexes(segment, {}, true).manifest;
  EXPECT_THAT(as_text(manifest), HasSubstr(R"("finalTransformedChunkSize":4194304})"));
  EXPECT_THAT(as_text(manifest), HasSubstr(R"("transaction":null)"));
}

TEST(Manifest, names_the_features_of_the_plugin_that_are_not_supported) {
  const auto error_with = [](std::string_view fields) {
    return decode_manifest(as_bytes(replaced(golden_manifest, R"("compression":false)", fields))).error();
  };
  EXPECT_THAT(error_with(R"("compression":true)"), HasSubstr("compression.enabled"));
  EXPECT_THAT(error_with(R"("compression":false,"encryption":{})"), HasSubstr("encryption.enabled"));
}

TEST(Manifest, no_flipped_bit_changes_what_a_reader_sees) {
  const storage::SegmentIndexFiles files = decode_indexes(golden(), from_hex(golden_indexes)).value();
  const EncodedIndexes intact = encode_indexes(golden().segment, files, true);
  for (size_t bit = 0; bit < 8 * (intact.manifest.size() + intact.indexes.size()); ++bit) {
    EncodedIndexes damaged = intact;
    const size_t byte = bit / 8;
    (byte < intact.manifest.size() ? damaged.manifest[byte] : damaged.indexes[byte - intact.manifest.size()]) ^=
        std::byte{1} << (bit % 8);
    const auto manifest = decode_manifest(damaged.manifest);
    if (!manifest) continue;
    const auto decoded = decode_indexes(*manifest, damaged.indexes);
    if (decoded) ASSERT_EQ(encode_indexes(manifest->segment, *decoded, true).manifest, intact.manifest) << bit;
  }
}

TEST(SegmentMap, is_built_from_the_indexes_of_kafka) {
  const storage::SegmentIndexFiles files = decode_indexes(golden(), from_hex(golden_indexes)).value();
  const SegmentMap map = SegmentMap::build(golden(), files, 500).value();
  ASSERT_EQ(map.blocks.size(), 2U);
  EXPECT_EQ(std::pair(map.blocks[1].position(), map.blocks[1].end_position), std::pair(543U, 1008U));
  EXPECT_EQ(std::pair(map.block_of(Offset(10)), map.block_of(Offset(11))), std::pair(size_t{0}, size_t{1}));
  EXPECT_EQ(std::pair(map.block_of_timestamp(0x1a2c96f4ae2), map.block_of_timestamp(0x1a2c96f4ae3)),
            std::pair(size_t{0}, size_t{1}));
  EXPECT_THAT(map.aborted,
              ::testing::ElementsAre(storage::AbortedTransaction{ProducerId(1), Offset(5), Offset(9), Offset(10)}));
  EXPECT_EQ(map.first_unstable_offset, Offset(10));
}

}  // namespace
}  // namespace moldau::tiers
