// The request context and reply types used by handlers.
//
// broker/dispatch creates a RequestContext for each request frame, and the API's handler returns a Reply. Both objects
// live on the connection's shard. Records in a decoded request point into the frame, which the context keeps alive.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.h"
#include "broker/listener_role.h"
#include "broker/rejection.h"
#include "broker/request_memory.h"
#include "broker/unconfirmed_batches.h"
#include "metadata/image.h"
#include "replicas/fetch_watch.h"
#include "runtime/network.h"
#include "security/authorizer.h"
#include "security/login/sasl_session.h"

namespace moldau::broker {

class ApiShard;
class Broker;
class MeteredClient;

// Tracks whether a connection is open. Long-polling requests, such as Fetch, register a hook to finish early.
class ConnectionWatch {
 public:
  [[nodiscard]] bool closed() const { return closed_; }
  // Calls `hook` once when the connection closes, unless remove(key) is called first.
  void on_close(const void* key, std::function<void()> hook);
  void remove(const void* key);
  void close();

 private:
  bool closed_ = false;
  std::vector<std::pair<const void*, std::function<void()>>> hooks_;
};

// A client's connection.
struct ClientConnection {
  security::Principal principal;                // as authenticated by the listener
  std::shared_ptr<security::SaslSession> sasl;  // null on a listener without SASL
  runtime::Address peer;
  runtime::Address local;
  std::string listener_name;
  ListenerRole role = ListenerRole::broker;
  std::string software_name;  // from the ApiVersions request (KIP-511); "unknown" before that request
  std::string software_version;
  std::shared_ptr<ConnectionWatch> watch;
  RequestMemory::Account* memory = nullptr;  // null if request memory is not tracked
  UnconfirmedBatches unconfirmed_batches;
  // The number of follower fetches received. When it changes, earlier parked fetches on this connection complete.
  uint64_t follower_fetch_count = 0;
  std::weak_ptr<replicas::FetchWatch> parked_fetch;
  bool is_forwarded = false;                // a broker forwarded the request in an Envelope
  bool is_node = false;                     // the latest request came from a node of this cluster; see dispatch.cc
  bool failed_with_not_controller = false;  // the last request failed with NOT_CONTROLLER
  int64_t next_inspection_us = 0;           // see notable_clients.h
  int64_t throttled_until_us = 0;           // a quota mutes the connection until this time
};

[[nodiscard]] inline security::Caller caller_of(const ClientConnection& connection) {
  return {.principal = &connection.principal, .host = connection.peer.host, .is_node = connection.is_node};
}

struct RequestContext {
  Broker& broker;
  ApiShard& shard;
  ClientConnection& connection;
  int16_t api_key = 0;
  int16_t version = 0;
  int32_t correlation_id = 0;
  std::string client_id;
  ByteView body;                      // the request bytes after the header
  std::shared_ptr<void> frame_owner;  // keeps `body` and all views into it alive
  int64_t received_us = 0;            // arrival time, on the shard's clock
  // The client's quota state, or null if no quota can apply. A handler clears it if the client turns out to be another
  // node, since nodes are exempt from client quotas.
  std::shared_ptr<const MeteredClient> metered_client = nullptr;
  RequestMemory::Charge memory;  // memory charged for the decoded request and its processing

  // The latest metadata image on this shard.
  [[nodiscard]] metadata::MetadataImagePtr image() const;
};

// A response: the frame, including size and header, and the file ranges to splice into it.
struct Reply {
  struct FileRange {
    size_t after_bytes = 0;  // insert the range after this many bytes of `frame`
    runtime::FilePtr file;
    uint64_t position = 0;
    uint64_t size_bytes = 0;
  };
  Bytes frame;                                          // empty if there is no response (Produce with acks=0)
  std::vector<FileRange> ranges;                        // sorted by after_bytes
  std::vector<std::shared_ptr<const void>> owners;      // objects that must stay alive until the response is sent
  std::optional<Rejection> rejection;                   // if set, the connection closes without a response
  bool close_connection = false;                        // the connection closes after this response
  std::shared_ptr<const MeteredClient> metered_client;  // charged for the send time; may be null
};

}  // namespace moldau::broker
