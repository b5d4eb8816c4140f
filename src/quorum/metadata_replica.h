// MetadataReplica: fetches the metadata log from the leader of the quorum (KIP-595): for a broker, which observes it,
// or for a voter that does not lead.
//
// Lives on the quorum's shard. An observer's copy on disk spares a restarted broker the download; it commits nothing,
// so it is not flushed for each batch. A voter's is.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "quorum/controller_connection.h"
#include "quorum/leader_watch.h"
#include "quorum/metadata_state.h"
#include "raft/observer.h"

namespace moldau::quorum {

struct MetadataReplicaOptions {
  raft::ObserverOptions observer;
  std::string controller_listener;  // the first of controller.listener.names
  client::SecurityPtr security;     // of connections to it
  int64_t fetch_timeout_ms = 2000;  // controller.quorum.fetch.timeout.ms
  int64_t retry_backoff_ms = 100;
  // Called when the shards know all that the leader had committed at `asked_us`. Its answer may have waited long, if
  // this process was frozen.
  std::function<void(int64_t asked_us)> on_current;
  std::function<void(const std::string&)> fail;  // called once, with a sentence, if this node cannot follow any more
  LeaderWatch* watch = nullptr;                  // of a voter
};

class MetadataReplica {
 public:
  // The state must outlive this object.
  MetadataReplica(runtime::Environment& environment, MetadataState& state, MetadataReplicaOptions options);

  // Starts to fetch in the background.
  void follow() { background_.spawn(fetch_until_stopped()); }
  // Returns once the image contains everything that was committed when the leader answered, or the deadline has passed.
  [[nodiscard]] runtime::task<bool> caught_up(int64_t deadline_us);

  // The active controller; null while it is unknown.
  [[nodiscard]] const std::optional<raft::Server>& leader() const { return observer_.leader(); }

  // Why the last fetch has failed; empty if it has not.
  [[nodiscard]] const std::string& problem() const { return last_problem_; }

  [[nodiscard]] runtime::task<void> stop();

 private:
  using Done = result<void, std::string>;

  runtime::task<void> fetch_until_stopped();
  [[nodiscard]] runtime::task<Done> fetch_once(client::BrokerConnection& connection);
  [[nodiscard]] runtime::task<Done> append(raft::Observer::Append append, int64_t asked_us);
  [[nodiscard]] runtime::task<Done> download(client::BrokerConnection& connection, raft::SnapshotId id);
  [[nodiscard]] std::vector<raft::Server> known_servers() const;
  [[nodiscard]] runtime::task<bool> may_go_on();
  void lose_leader();
  runtime::task<void> note_epoch();
  // An error that has changed nothing is tried again later; any other one is returned.
  [[nodiscard]] runtime::task<Done> handle(AppendFailure failure);
  runtime::task<void> retry_later(std::string why);

  MetadataState& state_;
  MetadataReplicaOptions options_;
  raft::Observer observer_;
  ControllerConnection connection_;
  Offset high_watermark_{-1};      // the leader's, as far as this log reaches; -1: not known yet
  bool is_caught_up_ = false;      // since the start
  bool was_cut_off_ = false;       // in the last fetch
  LeaderEpoch written_epoch_{-1};  // in quorum-state, by an observer
  std::string last_problem_;
  std::string logged_problem_;
  int64_t next_warning_us_ = 0;
  runtime::Signal advanced_;
  runtime::Signal stop_asked_;
  bool stopping_ = false;
  runtime::Scope background_;
};

}  // namespace moldau::quorum
