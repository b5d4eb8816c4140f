#include "objects/s3_client.h"

#include <algorithm>

#include "objects/s3_responses.h"
#include "runtime/backoff.h"

namespace moldau::objects {
namespace {

constexpr int max_attempts = 3;

std::string region_of(const metadata::RemoteStoreConfig& config, const runtime::Transfers& transfers) {
  for (const std::string& region : {config.region, transfers.environment_variable("AWS_REGION"),
                                    transfers.environment_variable("AWS_DEFAULT_REGION")})
    if (!region.empty()) return region;
  return "us-east-1";
}

// A server's message may quote the request, and may hold anything else.
std::string safe_to_log(std::string message, const Credentials& credentials, const std::vector<std::string>& headers) {
  std::vector<std::string> secrets{credentials.secret_access_key, credentials.session_token};
  for (const std::string& header : headers)
    if (header.starts_with("authorization:")) secrets.push_back(header.substr(header.rfind('=') + 1));
  for (const std::string& secret : secrets) {
    if (secret.size() < 12) continue;  // such as "secret", which would garble the advice
    for (size_t at = message.find(secret); at != std::string::npos; at = message.find(secret, at))
      message.replace(at, secret.size(), "[hidden]");
  }
  std::ranges::replace_if(message, [](char c) { return static_cast<unsigned char>(c) < ' '; }, ' ');
  constexpr size_t kept_bytes = 400;  // at each end: the code comes first, and the advice last
  if (message.size() > 2 * kept_bytes) message.replace(kept_bytes, message.size() - 2 * kept_bytes, "...");
  return message;
}

}  // namespace

S3Client::S3Client(runtime::Environment& environment, runtime::Transfers& transfers,
                   const metadata::RemoteStoreConfig& config)
    : environment_(environment),
      transfers_(transfers),
      region_(region_of(config, transfers)),
      address_(bucket_address(config, region_)),
      trusted_certificates_path_(config.trusted_certificates_path),
      credentials_({environment, transfers, config, region_, stop}) {}

runtime::task<store_result<>> S3Client::send(const S3Request& request) {
  for (runtime::Backoff backoff({.initial_ms = 150, .max_ms = 300}); !*stop;) {
    auto outcome = co_await attempt(request);
    if (outcome) co_return store_result<>{};
    counters.count_failure(outcome.error().error);
    if (!outcome.error().is_retriable || backoff.retries() + 1 == max_attempts)
      co_return fail(std::move(outcome.error().error));
    co_await backoff.wait();
  }
  co_return fail(Error{ErrorKind::canceled, "the store is stopped"});
}

runtime::TransferRequest S3Client::prepare(const S3Request& request, const Credentials& credentials) const {
  UnsignedRequest plain{request.method, address_.path, request.query, request.headers};
  if (!request.key.empty() || plain.path.empty()) plain.path += "/" + uri_encode(request.key, "/");
  plain.headers["host"] = address_.host;
  // The signed Content-MD5 covers a body, which saves a second hash.
  plain.headers["x-amz-content-sha256"] = request.body.size_bytes > 0 ? "UNSIGNED-PAYLOAD" : empty_sha256;

  runtime::TransferRequest transfer{.method = request.method,
                                    .url = address_.scheme + address_.host + plain.path,
                                    .body = request.body,
                                    .trusted_certificates_path = trusted_certificates_path_,
                                    .max_response_bytes = request.max_response_bytes,
                                    .stop = stop};
  // A server may sync a large object before it responds.
  transfer.stall_timeout_ms += static_cast<int64_t>(request.body.size_bytes / 20'000);
  if (!request.query.empty()) transfer.url += "?" + query_string(request.query);
  for (const auto& [name, value] : signed_headers(plain, credentials, region_, environment_.wall_clock_ms()))
    transfer.headers.push_back(name + ": " + value);
  return transfer;
}

runtime::task<result<void, S3Client::Failure>> S3Client::attempt(const S3Request& request) {
  const store_result<Credentials> credentials = co_await credentials_.get();
  if (!credentials) co_return fail(Failure{credentials.error()});
  const runtime::TransferRequest transfer = prepare(request, *credentials);
  ++*request.counter;
  auto response = co_await transfers_.send(transfer);
  if (!response) {
    const bool is_network = response.error().kind == runtime::TransferError::Kind::network;
    co_return fail(Failure{explain_transfer(response.error()), is_network});
  }

  Failure failure;
  if (response->status / 100 == 2 || request.is_expected(response->status)) {
    store_result<> accepted = request.accept(*response);
    if (accepted) co_return result<void, Failure>{};
    failure.error = std::move(accepted.error());
  } else {
    failure.error = explain_response(*response, region_, environment_.wall_clock_ms());
    const std::string code = error_code(*response);
    failure.is_retriable = code == "ExpiredToken" || code == "TokenRefreshRequired";
    if (failure.is_retriable) credentials_.discard(*credentials);
  }
  if (failure.error.kind == ErrorKind::unavailable) failure.is_retriable = true;
  failure.error.message = safe_to_log(std::move(failure.error.message), *credentials, transfer.headers);
  co_return fail(std::move(failure));
}

}  // namespace moldau::objects
