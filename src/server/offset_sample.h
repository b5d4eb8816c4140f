// OffsetSample: the offsets of a cluster at one moment, as plain values. See offset_sampler.h.
#pragma once

#include <array>
#include <string>
#include <vector>

#include "base/metrics.h"
#include "metadata/image.h"

namespace moldau::server {

struct OffsetSample {
  struct Log {
    const metadata::Topic* topic = nullptr;  // points into `image`
    int32_t partition = 0;
    int64_t start_offset = 0;
    int64_t high_watermark = 0;
    int64_t new_records = -1;  // since the previous sample; -1 if they were not counted, as by Apache Kafka
  };
  struct Commit {
    int32_t partition = 0;
    int64_t offset = 0;
    int64_t share_lag = -1;       // the lag that a share group reports; otherwise -1
    int64_t unread_records = -1;  // likewise -1 if they were not counted
  };
  // One group's offsets in one topic, sorted by partition.
  struct Reader {
    std::string group;
    std::string topic;
    std::vector<Commit> commits;
  };
  using Latencies = std::array<uint64_t, LatencyHistogram::bucket_count>;  // request counts since the node started

  metadata::MetadataImagePtr image;
  // A sparse sample has only the topics that have a reader or a partition that is awake. Nothing happens in the others.
  bool is_sparse = false;
  std::vector<const metadata::Topic*> topics;  // only if it is sparse
  std::vector<Log> logs;                       // as reported by the leaders; others are missing
  std::vector<Reader> readers;
  Latencies produce{};
  Latencies fetch{};
  // False if a broker did not respond, or the offsets exceeded their memory limit.
  bool is_complete = true;
};

}  // namespace moldau::server
