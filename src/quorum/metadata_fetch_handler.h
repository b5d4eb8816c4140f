// MetadataFetchHandler: serves the metadata log and its snapshots to voters and observers (KIP-595, KIP-630), and
// reports their fetch offsets to raft::Quorum. On a non-leader, the response identifies the current leader.
//
// Part of the ActiveController; runs on the quorum shard.
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "protocol/messages/fetch_request.h"
#include "protocol/messages/fetch_response.h"
#include "protocol/messages/fetch_snapshot_request.h"
#include "protocol/messages/fetch_snapshot_response.h"
#include "quorum/metadata_log.h"
#include "quorum/raft/quorum.h"

namespace moldau::quorum {

struct MetadataFetchContext {
  int16_t version = 0;                                       // API version
  std::string listener_name;                                 // selects the leader endpoint in the response
  std::shared_ptr<const std::atomic<bool>> is_disconnected;  // set when the connection closes
};

// A response whose records are sent directly from `file`, starting at byte `position`.
template <class Response>
struct FileResponse {
  Response response;
  runtime::FilePtr file;  // null if there are no records
  uint64_t position = 0;
};

class MetadataFetchHandler {
 public:
  // The log and the quorum must outlive this object. `on_progress` is called when the high watermark has advanced.
  MetadataFetchHandler(MetadataLog& log, raft::Quorum& quorum, std::string cluster_id,
                       const runtime::Environment& environment, std::function<void()> on_progress)
      : log_(log),
        quorum_(quorum),
        cluster_id_(std::move(cluster_id)),
        environment_(environment),
        on_progress_(std::move(on_progress)) {}

  // Waits until there are new records or a higher high watermark (KIP-1166), for up to the request's max wait time.
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchResponse>> fetch(protocol::FetchRequest request,
                                                                           MetadataFetchContext context);
  [[nodiscard]] runtime::task<FileResponse<protocol::FetchSnapshotResponse>> fetch_snapshot(
      protocol::FetchSnapshotRequest request, MetadataFetchContext context);
  // Wakes up pending fetches. Call when records are appended, the high watermark advances, the epoch ends, or a
  // connection closes.
  void wake() {
    ++wakeup_count_;
    changed_.notify_all();
  }

 private:
  using FetchResult = FileResponse<protocol::FetchResponse>;

  [[nodiscard]] protocol::ErrorCode check_epoch(int32_t leader_epoch) const;
  void record_progress(const protocol::FetchRequest& request);
  [[nodiscard]] protocol::FetchResponse make_response(const MetadataFetchContext& context) const;
  [[nodiscard]] runtime::task<FetchResult> read(const protocol::FetchRequest& request,
                                                const MetadataFetchContext& context, bool is_first_attempt);

  MetadataLog& log_;
  raft::Quorum& quorum_;
  std::string cluster_id_;
  const runtime::Environment& environment_;
  std::function<void()> on_progress_;
  uint64_t wakeup_count_ = 0;
  runtime::Signal changed_;
};

}  // namespace moldau::quorum
