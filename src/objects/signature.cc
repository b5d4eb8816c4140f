#include "objects/signature.h"

#include <fmt/format.h>
#include <openssl/hmac.h>
#include <openssl/sha.h>

#include "base/assert.h"
#include "base/bytes.h"
#include "objects/time_formats.h"

namespace moldau::objects {
namespace {

const unsigned char* octets_of(std::string_view text) { return reinterpret_cast<const unsigned char*>(text.data()); }

std::string sha256_hex(std::string_view text) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const bool is_hashed = SHA256(octets_of(text), text.size(), digest) != nullptr;
  MOLDAU_ASSERT(is_hashed);
  return to_hex(std::as_bytes(std::span(digest)));
}

std::string hmac_sha256(std::string_view key, std::string_view text) {
  unsigned char digest[SHA256_DIGEST_LENGTH];
  const bool is_hashed = HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()), octets_of(text), text.size(),
                              digest, nullptr) != nullptr;
  MOLDAU_ASSERT(is_hashed);
  return std::string(as_text(std::as_bytes(std::span(digest))));
}

}  // namespace

std::string uri_encode(std::string_view text, std::string_view kept) {
  std::string encoded;
  for (const char c : text) {
    const bool is_alphanumeric = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
    if (is_alphanumeric || std::string_view("-._~").contains(c) || kept.contains(c))
      encoded += c;
    else
      encoded += fmt::format("%{:02X}", static_cast<unsigned>(static_cast<unsigned char>(c)));
  }
  return encoded;
}

std::string query_string(const Parameters& query) {
  std::string text;
  for (const auto& [name, value] : query)
    text += (text.empty() ? "" : "&") + uri_encode(name) + "=" + uri_encode(value);
  return text;
}

Parameters signed_headers(const UnsignedRequest& request, const Credentials& credentials, std::string_view region,
                          int64_t now_ms) {
  const std::string time = to_basic_time(now_ms);
  const std::string date = time.substr(0, 8);
  Parameters headers = request.headers;
  headers["x-amz-date"] = time;
  if (!credentials.session_token.empty()) headers["x-amz-security-token"] = credentials.session_token;

  std::string names;
  std::string lines;
  for (const auto& [name, value] : headers) {
    names += (names.empty() ? "" : ";") + name;
    lines += name + ":" + value + "\n";
  }
  const std::string canonical = fmt::format("{}\n{}\n{}\n{}\n{}\n{}", request.method, request.path,
                                            query_string(request.query), lines, names, headers["x-amz-content-sha256"]);
  const std::string scope = fmt::format("{}/{}/s3/aws4_request", date, region);
  std::string key = "AWS4" + credentials.secret_access_key;
  for (const std::string_view part : std::initializer_list<std::string_view>{date, region, "s3", "aws4_request"})
    key = hmac_sha256(key, part);
  const std::string signature =
      hmac_sha256(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, scope, sha256_hex(canonical)));
  headers["authorization"] = fmt::format("AWS4-HMAC-SHA256 Credential={}/{}, SignedHeaders={}, Signature={}",
                                         credentials.access_key_id, scope, names, to_hex(as_bytes(signature)));
  return headers;
}

}  // namespace moldau::objects
