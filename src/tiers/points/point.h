// Point: a restore point, and the keys of the objects that it leads to. Plain data and pure functions. See
// docs/internals/backup.md.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "base/result.h"
#include "tiers/catalog/remote_segment.h"

namespace moldau::tiers {

inline constexpr std::string_view all_points_prefix = "moldau/points/";
inline constexpr std::string_view all_objects_prefix = "moldau/objects/";

// A pack, a table or a metadata snapshot. Its id is the sequence number of its point, and a random number.
struct ObjectRef {
  Uuid id;
  uint32_t size_bytes = 0;
  uint32_t crc32c = 0;
  friend bool operator==(const ObjectRef&, const ObjectRef&) = default;
};
[[nodiscard]] inline int64_t sequence_of(const Uuid& object_id) { return object_id.most_significant; }
[[nodiscard]] std::string objects_prefix(const Uuid& history);
[[nodiscard]] std::string object_key(const Uuid& history, const Uuid& object_id);
// Returns the history and the id. Null for any key that object_key() cannot return.
[[nodiscard]] std::optional<std::pair<Uuid, Uuid>> parse_backup_object_key(std::string_view key);

// What the key of a point says. Later points compare higher.
struct PointName {
  int64_t generation = 0;  // of the store's owner
  int64_t sequence = 0;    // within the history, from 1
  int64_t time_ms = 0;     // of the cut
  Uuid history;
  bool is_complete = false;
  uint32_t crc32c = 0;
  friend auto operator<=>(const PointName&, const PointName&) = default;

  [[nodiscard]] std::string key() const;
  // Null for any key that key() cannot return.
  [[nodiscard]] static std::optional<PointName> parse(std::string_view key);
};

struct KeptPoint {
  PointName name;
  bool precedes_loss = false;  // the next point lacks a topic or records of this one, so it is not thinned out
  friend bool operator==(const KeptPoint&, const KeptPoint&) = default;
};

// A partition that the point has only as of an earlier moment, or not at all.
struct Lack {
  std::string topic;
  int32_t partition = 0;
  std::string reason;
  friend bool operator==(const Lack&, const Lack&) = default;

  [[nodiscard]] std::string to_string() const;
};

struct Point {
  PointName name;
  std::string cluster_id;
  int64_t metadata_offset = 0;
  LeaderEpoch max_leader_epoch{0};  // of all partitions
  int64_t next_producer_id = 0;
  // Since when the store has held objects that the tables do not account for; -1 if it holds none.
  int64_t unknown_past_since_ms = -1;
  int64_t ahead_point_ms = -1;  // the last kept point with records or metadata that the cluster then lost
  ObjectRef metadata;
  std::vector<ObjectRef> tables;  // a whole table, then the changes of each round since
  std::vector<Lack> lacks;
  std::vector<KeptPoint> earlier;  // the other points of the history that have not expired, oldest first
  friend bool operator==(const Point&, const Point&) = default;
};

// Also sets the checksum and the completeness in the point's name.
[[nodiscard]] Bytes encode_point(Point& point);
// The caller has compared the checksum.
[[nodiscard]] result<Point, std::string> decode_point(const PointName& name, ByteView object);

}  // namespace moldau::tiers
