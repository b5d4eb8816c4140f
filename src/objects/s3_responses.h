// What the responses of S3 mean. Pure. Messages state the cause and the remedy; the caller names the operation.
#pragma once

#include "objects/object_store.h"
#include "runtime/transfers.h"

namespace moldau::objects {

// The `Code` of an XML error document, or an empty string.
[[nodiscard]] std::string error_code(const runtime::TransferResponse& response);

// Explains a response that is not a success. `region` is the one that the request was signed for.
[[nodiscard]] Error explain_response(const runtime::TransferResponse& response, std::string_view region,
                                     int64_t now_ms);
[[nodiscard]] Error explain_transfer(const runtime::TransferError& error);

// The value of a Range header.
[[nodiscard]] std::string range_header(ByteRange range);
// Reduces the body of a successful response to the requested range, or fails if it holds other bytes.
[[nodiscard]] store_result<> trim_to_range(runtime::TransferResponse& response, ByteRange range);

// Reads the response to a HEAD; leaves the key empty.
[[nodiscard]] store_result<ObjectInfo> parse_head(const runtime::TransferResponse& response);

struct ListingPage {
  Listing listing;         // in the server's order
  std::string next_token;  // empty on the last page
};
// Reads a response to ListObjectsV2 for `prefix`.
[[nodiscard]] store_result<ListingPage> parse_listing(ByteView body, std::string_view prefix);

}  // namespace moldau::objects
