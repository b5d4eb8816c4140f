// moldau_validation SEGMENT [CODEC]: validates the largest batch of a segment as a leader does, for a topic whose
// compression.type is CODEC. Prints the batch's codec, its number of records, and the median CPU time in microseconds.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <fstream>
#include <iterator>

#include "base/assert.h"
#include "protocol/batch_validation.h"

using namespace moldau;
using namespace moldau::protocol;

namespace {

Bytes largest_batch(const char* path) {
  std::ifstream file(path, std::ios::binary);
  const std::string segment(std::istreambuf_iterator<char>(file), {});
  BatchCursor cursor(as_bytes(segment));
  ByteView largest;
  for (auto batch = cursor.next(); batch && *batch; batch = cursor.next())
    if ((*batch)->bytes.size() > largest.size()) largest = (*batch)->bytes;
  return to_bytes(largest);
}

double cpu_time_us(Bytes& batch, const ValidationSettings& settings, int count) {
  const int64_t clock_ms = std::time(nullptr) * 1000;
  const std::clock_t start = std::clock();
  for (int i = 0; i < count; ++i) {
    auto valid = validate_small_batch(batch, AppendOrigin::client, settings, Offset(0), LeaderEpoch(0), clock_ms);
    if (!valid) valid = validate_batch(batch, AppendOrigin::client, settings, Offset(0), LeaderEpoch(0), clock_ms);
    MOLDAU_ASSERT(valid->has_value());
  }
  return static_cast<double>(std::clock() - start) * 1e6 / CLOCKS_PER_SEC;
}

}  // namespace

int main(int argc, char** argv) {
  MOLDAU_ASSERT_MSG(argc >= 2, "usage: moldau_validation SEGMENT [CODEC]");
  Bytes batch = largest_batch(argv[1]);
  patch_base_offset(batch, Offset(0));
  const ValidationSettings settings{.codec = argc > 2 ? parse_codec(argv[2]) : std::nullopt};
  int count = 1;
  while (cpu_time_us(batch, settings, count) < 5000) count *= 2;
  std::array<double, 9> rounds{};
  for (double& round : rounds) round = cpu_time_us(batch, settings, count) / count;
  std::ranges::sort(rounds);
  const RecordBatchHeader header = read_batch_header(batch);
  fmt::print("{} {} {}\n", codec_name(*header.codec()), header.count, rounds[rounds.size() / 2]);
}
