#include "storage/producers/producer_snapshot.h"

#include "base/crc32c.h"

namespace moldau::storage {
namespace {
constexpr int16_t snapshot_version = 1;
constexpr size_t snapshot_crc_start = 6;
constexpr size_t header_size = 10;
constexpr size_t producer_size = sizeof(EncodedProducer);

SnapshotProducer decode_producer(const EncodedProducer& encoded) {
  const std::byte* const cursor = encoded.data();
  SnapshotProducer producer;
  producer.id = ProducerId(load_be<int64_t>(cursor));
  ProducerEntry& entry = producer.entry;
  entry.epoch = ProducerEpoch(load_be<int16_t>(cursor + 8));
  entry.last_timestamp_ms = load_be<int64_t>(cursor + 26);
  entry.coordinator_epoch = load_be<int32_t>(cursor + 34);
  const auto current_txn_first_offset = load_be<int64_t>(cursor + 38);
  entry.transaction_first_offset = current_txn_first_offset >= 0 ? Offset(current_txn_first_offset) : no_offset;
  const auto last_offset = load_be<int64_t>(cursor + 14);
  if (last_offset >= 0)
    entry.add_batch(
        {load_be<int32_t>(cursor + 10), load_be<int32_t>(cursor + 22), Offset(last_offset), entry.last_timestamp_ms});
  return producer;
}

}  // namespace

Bytes encode_snapshot(const ProducerState& state) {
  const std::vector<ProducerId> order = state.snapshot_order();
  Bytes file(header_size + order.size() * producer_size);
  store_be(file.data(), snapshot_version);
  store_be(file.data() + 6, static_cast<int32_t>(order.size()));
  std::byte* cursor = file.data() + header_size;
  for (const ProducerId id : order) {
    const ProducerEntry& entry = *state.find(id);
    store_be(cursor, id.value());
    store_be(cursor + 8, entry.epoch.value());
    store_be(cursor + 10, entry.last_sequence());
    store_be(cursor + 14, entry.last_data_offset().value());
    store_be(cursor + 22, entry.last_offset_delta());
    store_be(cursor + 26, entry.last_timestamp_ms);
    store_be(cursor + 34, entry.coordinator_epoch);
    store_be(cursor + 38, entry.transaction_first_offset.value());
    cursor += producer_size;
  }
  store_be(file.data() + 2, crc32c(ByteView(file).subspan(snapshot_crc_start)));
  return file;
}

result<SnapshotProducers, std::string> decode_snapshot(ByteView file) {
  if (file.size() < header_size) return fail(std::string("the file is shorter than the snapshot header"));
  const auto version = load_be<int16_t>(file.data());
  if (version != snapshot_version)
    return fail(fmt::format("unsupported snapshot version {}, expected {}", version, snapshot_version));
  const auto stored_crc = load_be<uint32_t>(file.data() + 2);
  const uint32_t computed_crc = crc32c(file.subspan(snapshot_crc_start));
  if (stored_crc != computed_crc)
    return fail(fmt::format("CRC mismatch: stored {:08x}, computed {:08x}", stored_crc, computed_crc));
  const auto count = load_be<int32_t>(file.data() + 6);
  if (count < 0 || static_cast<size_t>(count) > (file.size() - header_size) / producer_size)
    return fail(fmt::format("invalid producer count {} for a file of {} bytes", count, file.size()));
  return SnapshotProducers(
      {reinterpret_cast<const EncodedProducer*>(file.data() + header_size), static_cast<size_t>(count)},
      decode_producer);
}

}  // namespace moldau::storage
