#include "doctor/detectors/partitioners.h"

#include <zlib.h>

#include "client/partitioner.h"

namespace moldau::doctor {

namespace {

int32_t by_unsigned_murmur2(ByteView key, int32_t count) {
  return static_cast<int32_t>(static_cast<uint32_t>(client::murmur2(key)) % static_cast<uint32_t>(count));
}

int32_t by_crc32(ByteView key, int32_t count) {
  const uLong crc = ::crc32_z(0, reinterpret_cast<const Bytef*>(key.data()), key.size());
  return static_cast<int32_t>(crc % static_cast<uLong>(count));
}

// The absolute value of the signed hash modulo the partition count.
int32_t by_fnv1a(ByteView key, int32_t count) {
  uint32_t hash = 2'166'136'261U;
  for (const std::byte octet : key) hash = (hash ^ std::to_integer<uint32_t>(octet)) * 16'777'619U;
  const int32_t remainder = static_cast<int32_t>(hash) % count;
  return remainder < 0 ? -remainder : remainder;
}

}  // namespace

const std::array<Partitioner, 4> partitioners{
    Partitioner{"Java, franz-go, KafkaJS, kafka-python or aiokafka (murmur2)", client::partition_of_key},
    Partitioner{"librdkafka, as in confluent-kafka and kcat (CRC32)", by_crc32},
    Partitioner{"sarama (FNV-1a)", by_fnv1a},
    Partitioner{"@platformatic/kafka (unsigned murmur2)", by_unsigned_murmur2}};

}  // namespace moldau::doctor
