#include "objects/s3_responses.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <pugixml.hpp>

#include "base/text.h"
#include "objects/time_formats.h"

namespace moldau::objects {
namespace {

constexpr std::string_view check_endpoint = "check that moldau.remote.store.endpoint is the address of an S3 API";
constexpr std::string_view check_keys =
    "check moldau.remote.store.access.key.id and moldau.remote.store.secret.access.key, or the credentials that the "
    "environment provides";

struct KnownError {
  std::string_view code;
  ErrorKind kind;
  std::string_view advice;
};
constexpr std::string_view make_room = "free some space in the store, raise its quota, or lower retention";
constexpr KnownError known_errors[] = {
    {"NoSuchKey", ErrorKind::not_found, ""},
    {"NoSuchBucket", ErrorKind::misconfigured, "create the bucket, or correct moldau.remote.store"},
    {"InvalidBucketName", ErrorKind::misconfigured, "correct moldau.remote.store"},
    {"InvalidAccessKeyId", ErrorKind::misconfigured, check_keys},
    {"SignatureDoesNotMatch", ErrorKind::misconfigured, check_keys},
    {"InvalidToken", ErrorKind::misconfigured, check_keys},
    {"ExpiredToken", ErrorKind::misconfigured, "renew the session token"},
    {"InvalidObjectState", ErrorKind::misconfigured,
     "restore the object, and remove the lifecycle rule that archived it"},
    {"QuotaExceeded", ErrorKind::full, make_room},
    {"XMinioStorageFull", ErrorKind::full, make_room},
    {"XMinioAdminBucketQuotaExceeded", ErrorKind::full, make_room},
    {"BadDigest", ErrorKind::unavailable, "the data changed on its way to the store"},
    {"IncompleteBody", ErrorKind::unavailable, ""},
    {"RequestTimeout", ErrorKind::unavailable, ""},
    {"OperationAborted", ErrorKind::unavailable, ""},
};

struct ErrorDocument {
  std::string code, message, region;

  explicit ErrorDocument(const runtime::TransferResponse& response) {
    pugi::xml_document document;
    (void)document.load_buffer(response.body.data(), response.body.size());
    pugi::xml_node error = document.child("Error");
    if (!error) error = document.child("ErrorResponse").child("Error");  // STS
    code = error.child_value("Code");
    message = error.child_value("Message");
    region = response.header("x-amz-bucket-region");
    if (region.empty()) region = error.child_value("Region");
  }
};

// With encoding-type=url, S3 writes a space as '+'.
std::string form_decode(std::string_view text) {
  std::string decoded;
  for (size_t i = 0; i < text.size(); ++i) {
    unsigned char octet = 0;
    const char* const digits = text.data() + i + 1;
    if (text[i] == '%' && i + 2 < text.size() && std::from_chars(digits, digits + 2, octet, 16).ptr == digits + 2) {
      decoded += static_cast<char>(octet);
      i += 2;
    } else {
      decoded += text[i] == '+' ? ' ' : text[i];
    }
  }
  return decoded;
}

std::unexpected<Error> malformed(std::string message) {
  return fail(Error{ErrorKind::unavailable, std::move(message)});
}

uint64_t last_position(ByteRange range) {
  constexpr uint64_t max_position = INT64_MAX - 1;  // servers parse signed numbers, and add one
  const uint64_t first = std::min(range.position, max_position);
  return first + std::min(range.size_bytes - 1, max_position - first);
}

}  // namespace

std::string error_code(const runtime::TransferResponse& response) { return ErrorDocument(response).code; }

Error explain_response(const runtime::TransferResponse& response, std::string_view region, int64_t now_ms) {
  const ErrorDocument document(response);
  const int status = response.status;
  const auto error = [&](ErrorKind kind, std::string_view advice) {
    std::string message = fmt::format("HTTP status {}", status);
    if (!document.code.empty()) message += " " + document.code;
    if (!document.message.empty()) message += " (" + document.message + ")";
    if (!advice.empty()) message += fmt::format("; {}", advice);
    return Error{kind, std::move(message)};
  };

  const int64_t skew_s = (now_ms - from_http_time(response.header("date")).value_or(now_ms)) / 1000;
  const bool is_refused = status == 400 || status == 403;
  const bool is_redirect = status / 100 == 3;
  if (document.code == "RequestTimeTooSkewed" || (is_refused && std::abs(skew_s) > 900))
    return error(ErrorKind::misconfigured,
                 fmt::format("this machine's clock is {} s {} the store's; synchronize both clocks", std::abs(skew_s),
                             skew_s < 0 ? "behind" : "ahead of"));
  if ((is_redirect || document.code == "AuthorizationHeaderMalformed") && !document.region.empty() &&
      document.region != region)
    return error(ErrorKind::misconfigured, fmt::format("the bucket is not in the region {}; set "
                                                       "moldau.remote.store.region={}",
                                                       region, document.region));
  for (const KnownError& known : known_errors)
    if (known.code == document.code) return error(known.kind, known.advice);
  // Garage reports a quota as AccessDenied.
  if (status == 507 || (status == 403 && document.message.contains("quota is reached")))
    return error(ErrorKind::full, make_room);
  if (status >= 500 || status == 408 || status == 429 || document.code == "TemporaryRedirect")
    return error(ErrorKind::unavailable, "");
  if (status == 401 || status == 403)
    return error(
        ErrorKind::misconfigured,
        fmt::format("{}; they need s3:GetObject, s3:PutObject, s3:DeleteObject and s3:ListBucket", check_keys));
  // This includes a 404 without NoSuchKey: a web server at a wrong address must not look like an empty bucket.
  return error(ErrorKind::misconfigured, fmt::format("{}, and check moldau.remote.store.region", check_endpoint));
}

Error explain_transfer(const runtime::TransferError& error) {
  using Kind = runtime::TransferError::Kind;
  switch (error.kind) {
    case Kind::canceled:
      return {ErrorKind::canceled, "the store is stopped"};
    case Kind::setup:
      return {ErrorKind::misconfigured,
              error.message + "; check moldau.remote.store.endpoint, and that its certificate is trusted"};
    case Kind::too_large:
      return {ErrorKind::unavailable, error.message + ", which is more than was requested"};
    case Kind::network:
    case Kind::body:
      break;
  }
  return {ErrorKind::unavailable, error.message};
}

std::string range_header(ByteRange range) { return fmt::format("bytes={}-{}", range.position, last_position(range)); }

// The status does not tell: some servers answer a range with 200.
store_result<> trim_to_range(runtime::TransferResponse& response, ByteRange range) {
  Bytes& body = response.body;
  const std::string_view header = response.header("content-range");
  if (header.empty()) {  // the whole object
    if (response.status != 200 || parse_number<uint64_t>(response.header("content-length")) != body.size())
      return malformed("the response has neither a Content-Range nor the length of the object");
    body.erase(body.begin(), body.begin() + static_cast<ptrdiff_t>(std::min<uint64_t>(range.position, body.size())));
    body.resize(std::min<uint64_t>(range.size_bytes, body.size()));
    return {};
  }
  const std::optional<uint64_t> total = parse_number<uint64_t>(header.substr(header.rfind('/') + 1));
  if (total && *total <= range.position && body.empty()) return {};
  const uint64_t last = std::min(last_position(range), total.value_or(UINT64_MAX) - 1);
  if (!header.starts_with(fmt::format("bytes {}-{}/", range.position, last)) ||
      body.size() != last - range.position + 1)
    return malformed(
        fmt::format("the store answered {} with {} bytes as '{}'", range_header(range), body.size(), header));
  return {};
}

store_result<ObjectInfo> parse_head(const runtime::TransferResponse& response) {
  const std::optional<uint64_t> size_bytes = parse_number<uint64_t>(response.header("content-length"));
  const std::optional<int64_t> modified_ms = from_http_time(response.header("last-modified"));
  if (!size_bytes || !modified_ms)
    return malformed(fmt::format("the response lacks Content-Length or Last-Modified; {}", check_endpoint));
  return ObjectInfo{.size_bytes = *size_bytes, .modified_ms = *modified_ms};
}

store_result<ListingPage> parse_listing(ByteView body, std::string_view prefix) {
  pugi::xml_document document;
  const bool is_xml = document.load_buffer(body.data(), body.size());
  const pugi::xml_node root = document.child("ListBucketResult");
  if (!is_xml || !root) return malformed(fmt::format("the response is not a listing; {}", check_endpoint));
  const bool is_encoded = std::string_view(root.child_value("EncodingType")) == "url";
  const auto decode = [&](const char* text) { return is_encoded ? form_decode(text) : std::string(text); };

  ListingPage page;
  for (const pugi::xml_node object : root.children("Contents")) {
    std::string key = decode(object.child_value("Key"));
    const std::optional<uint64_t> size_bytes = parse_number<uint64_t>(object.child_value("Size"));
    const std::optional<int64_t> modified_ms = from_iso_time(object.child_value("LastModified"));
    if (!key.starts_with(prefix) || !size_bytes || !modified_ms) return malformed("the listing has an invalid object");
    if (key.ends_with('/')) continue;  // a "folder" that someone made in a web console
    page.listing.objects.push_back({std::move(key), *size_bytes, *modified_ms});
  }
  for (const pugi::xml_node group : root.children("CommonPrefixes")) {
    for (const pugi::xml_node common : group.children("Prefix")) {
      page.listing.prefixes.push_back(decode(common.child_value()));
      if (!page.listing.prefixes.back().starts_with(prefix)) return malformed("the listing has an invalid prefix");
    }
  }
  if (std::string_view(root.child_value("IsTruncated")) == "true") {
    page.next_token = root.child_value("NextContinuationToken");
    if (page.next_token.empty()) return malformed("the listing is truncated, but has no continuation token");
  }
  return page;
}

}  // namespace moldau::objects
