// The HTTP request and response types of Environment::fetch. Intended for occasional small documents, such as an
// identity provider's JWKS, not for the data path.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace moldau::runtime {

struct WebRequest {
  std::string url;                   // http or https
  std::vector<std::string> headers;  // "Name: value"
  std::optional<std::string> form;   // form-encoded POST body; null: GET
  std::string trusted_certificates;  // PEM; empty: the system trust store
  int64_t connect_timeout_ms = 10'000;
  int64_t timeout_ms = 10'000;  // for the entire request
  size_t max_response_bytes = 1 << 20;
  std::shared_ptr<std::atomic<bool>> stop;  // set to true to cancel the request; may be null
};

struct WebResponse {
  int status = 0;
  std::string body;
};

}  // namespace moldau::runtime
