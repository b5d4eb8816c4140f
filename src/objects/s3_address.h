// Where the requests for a bucket go. Pure.
#pragma once

#include <string>

#include "metadata/config/tiering_config.h"

namespace moldau::objects {

struct BucketAddress {
  std::string scheme;  // "https://"
  std::string host;    // with the port, if any
  std::string path;    // encoded, without a trailing slash; empty in the virtual-host style
};

[[nodiscard]] BucketAddress bucket_address(const metadata::RemoteStoreConfig& config, const std::string& region);

// The host of an Amazon service, such as `s3` or `sts`.
[[nodiscard]] std::string amazon_host(std::string_view service, std::string_view region);

}  // namespace moldau::objects
