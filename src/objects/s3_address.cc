#include "objects/s3_address.h"

#include <fmt/format.h>

#include "objects/signature.h"

namespace moldau::objects {

std::string amazon_host(std::string_view service, std::string_view region) {
  return fmt::format("{}.{}.amazonaws.com{}", service, region, region.starts_with("cn-") ? ".cn" : "");
}

BucketAddress bucket_address(const metadata::RemoteStoreConfig& config, const std::string& region) {
  BucketAddress address{.scheme = "https://", .host = config.endpoint};
  if (address.host.empty()) address.host = amazon_host("s3", region);
  if (const size_t separator = address.host.find("://"); separator != std::string::npos) {
    address.scheme = address.host.substr(0, separator + 3);
    address.host.erase(0, separator + 3);
  }
  while (address.host.ends_with('/')) address.host.pop_back();
  if (const size_t slash = address.host.find('/'); slash != std::string::npos) {
    address.path = address.host.substr(slash);
    address.host.resize(slash);
  }
  // Amazon's wildcard certificate does not cover a bucket name with a dot.
  if (config.is_path_style.value_or(!config.endpoint.empty() || config.bucket.contains('.')))
    address.path += "/" + uri_encode(config.bucket);
  else
    address.host = config.bucket + "." + address.host;
  return address;
}

}  // namespace moldau::objects
