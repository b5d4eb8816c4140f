// DescribeUserScramCredentials (KIP-554): the mechanisms and iterations of users in an image, never their secrets.
#pragma once

#include "metadata/image.h"
#include "protocol/messages/describe_user_scram_credentials_request.h"
#include "protocol/messages/describe_user_scram_credentials_response.h"

namespace moldau::metadata {

// Describes all users if the request lists none. A user without credentials gets RESOURCE_NOT_FOUND, and a user listed
// twice gets DUPLICATE_RESOURCE.
[[nodiscard]] protocol::DescribeUserScramCredentialsResponse describe_scram_credentials(
    const protocol::DescribeUserScramCredentialsRequest& request, const MetadataImage& image);

}  // namespace moldau::metadata
