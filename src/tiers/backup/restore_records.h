// Serves RestoreRecords, with which `moldau restore --topic` fills a topic of a running cluster.
#pragma once

#include "protocol/messages/restore_records_request.h"
#include "protocol/messages/restore_records_response.h"
#include "tiers/context.h"

namespace moldau::tiers {

// May be called on any shard.
runtime::task<protocol::RestoreRecordsResponse> restore_records(const Context& context,
                                                                protocol::RestoreRecordsRequest request);

}  // namespace moldau::tiers
