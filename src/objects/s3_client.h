// S3Client: signs requests to one bucket, sends them, and repeats them after passing failures. The S3 store owns it.
// Callable on any shard, concurrently.
#pragma once

#include <functional>

#include "objects/credential_cache.h"
#include "objects/request_counters.h"
#include "objects/s3_address.h"

namespace moldau::objects {

struct S3Request {
  std::string method;
  std::string key;  // with the configured prefix; empty for the bucket itself
  Parameters query;
  Parameters headers;
  runtime::TransferBody body;
  uint64_t max_response_bytes = 1 << 20;
  RequestCounters::Counter* counter = nullptr;
  // An error status that is passed to `accept` instead of being explained.
  std::function<bool(int status)> is_expected = [](int) { return false; };
  // Takes what it needs from the response. If it fails with `unavailable`, the request is repeated.
  std::function<store_result<>(runtime::TransferResponse&)> accept = [](auto&) { return store_result<>(); };
};

class S3Client {
 public:
  S3Client(runtime::Environment& environment, runtime::Transfers& transfers, const metadata::RemoteStoreConfig& config);

  // An error's message lacks the operation and the key.
  runtime::task<store_result<>> send(const S3Request& request);

  RequestCounters counters;
  const std::shared_ptr<std::atomic<bool>> stop = std::make_shared<std::atomic<bool>>();

 private:
  struct Failure {
    Error error;
    bool is_retriable = false;
  };
  runtime::task<result<void, Failure>> attempt(const S3Request& request);
  [[nodiscard]] runtime::TransferRequest prepare(const S3Request& request, const Credentials& credentials) const;

  runtime::Environment& environment_;
  runtime::Transfers& transfers_;
  const std::string region_;
  const BucketAddress address_;
  const std::string trusted_certificates_path_;
  CredentialCache credentials_;
};

}  // namespace moldau::objects
