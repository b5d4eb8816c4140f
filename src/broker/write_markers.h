// Writes transaction markers to partitions that this node leads.
#pragma once

#include "broker/broker.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"

namespace moldau::broker {

// Returns once the markers are committed, or after request.timeout.ms.
[[nodiscard]] runtime::task<protocol::WriteTxnMarkersResponse> write_markers(Broker& broker,
                                                                             security::Authorized access,
                                                                             protocol::WriteTxnMarkersRequest request);

}  // namespace moldau::broker
