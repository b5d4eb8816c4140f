// ArrivalTimes: when the records of a partition were committed on this replica. A record's timestamp does not tell: its
// producer may have set an event time of last month, or of next hour.
//
// It keeps a bounded number of spans, which become coarser as they age. Only in memory. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

#include "base/ids.h"

namespace moldau::replicas {

class ArrivalTimes {
 public:
  static constexpr size_t max_spans = 48;

  // Notes that the offsets in [from, to) have arrived. Forgets earlier ones unless they end at `from`.
  void record(Offset from, Offset to, int64_t now_ms);

  // The first offset whose arrival is known, and its time.
  [[nodiscard]] std::optional<std::pair<Offset, int64_t>> earliest() const;
  // When the record arrived; null if it is before earliest(). Its timestamp is believed where it is plausible.
  [[nodiscard]] std::optional<int64_t> time_of(Offset offset, int64_t timestamp_ms) const;
  // The first offset that arrived at or after the time, or else the next to arrive. Null for a time before earliest().
  [[nodiscard]] std::optional<Offset> offset_at(int64_t time_ms) const;

 private:
  struct Span {
    Offset end;
    int64_t first_ms = 0;
    int64_t last_ms = 0;
  };

  Offset start_{0};
  std::vector<Span> spans_;
};

}  // namespace moldau::replicas
