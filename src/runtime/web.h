// One request to a web server, and its answer: what Environment::fetch takes and gives. For a few small documents, such
// as the keys of an identity provider, not for traffic.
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
  std::optional<std::string> form;   // the body of a POST, encoded; null: GET
  std::string trusted_certificates;  // in PEM; empty: the system's
  int64_t connect_timeout_ms = 10'000;
  int64_t timeout_ms = 10'000;  // for all of it
  size_t max_answer_bytes = 1 << 20;
  std::shared_ptr<std::atomic<bool>> stop;  // once true, the request fails soon; may be null
};

struct WebAnswer {
  int status = 0;
  std::string body;
};

}  // namespace moldau::runtime
