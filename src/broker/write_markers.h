// Writes transaction markers to partitions that this node leads.
#pragma once

#include "broker/broker.h"
#include "protocol/messages/write_txn_markers_request.h"
#include "protocol/messages/write_txn_markers_response.h"

namespace moldau::broker {

// Returns once the ISR has replicated the markers, or after request.timeout.ms. Errors are reported per partition.
[[nodiscard]] runtime::task<protocol::WriteTxnMarkersResponse> write_markers(Broker& broker,
                                                                             security::Authorized access,
                                                                             protocol::WriteTxnMarkersRequest request);

}  // namespace moldau::broker
