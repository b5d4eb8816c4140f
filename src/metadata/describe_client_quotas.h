// DescribeClientQuotas (KIP-546, KIP-612): the quotas in an image whose entity matches a filter. No I/O.
#pragma once

#include "metadata/image.h"
#include "protocol/messages/describe_client_quotas_request.h"
#include "protocol/messages/describe_client_quotas_response.h"

namespace moldau::metadata {

// An invalid filter yields INVALID_REQUEST, or UNSUPPORTED_VERSION for an unknown entity type, with an error message.
[[nodiscard]] protocol::DescribeClientQuotasResponse describe_client_quotas(
    const protocol::DescribeClientQuotasRequest& request, const MetadataImage& image);

}  // namespace moldau::metadata
