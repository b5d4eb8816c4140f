// A read-only client of a schema registry with Confluent's REST API. It blocks, caches nothing, and is not thread-safe.
#pragma once

#include <functional>

#include "runtime/transfers.h"
#include "serde/framing.h"
#include "serde/schema.h"

namespace moldau::serde {

struct RegistryOptions {
  std::string url;        // may contain a path and user:password; several are separated by commas, and tried in turn
  std::string user_info;  // user:password, for basic authentication
  std::string bearer_token;
  std::string trusted_certificates;  // PEM; empty: the system trust store
  int64_t timeout_ms = 5'000;        // for one schema with all its references
};

// Fails with a reason that contains no password unless `url` is empty or a list of HTTP or HTTPS URLs.
[[nodiscard]] result<void, std::string> check_registry_url(std::string_view url);

// What the registry client and the cache need from outside; tests replace it.
struct Dependencies {
  std::function<runtime::TransferResult(const runtime::TransferRequest&)> fetch;
  std::function<int64_t()> now_ms;  // monotonic

  [[nodiscard]] static Dependencies real();
};

struct RegistryError {
  enum class Kind : uint8_t {
    unavailable,  // other requests would fail too
    not_found,
    unusable,  // the response is malformed or exceeds a limit
  };
  Kind kind = Kind::unavailable;
  std::string message;
};

struct RegisteredSchema {
  int32_t id = 0;  // set only by find_version()
  SchemaSource source;
};

class Registry {
 public:
  // `options.url` must have passed check_registry_url().
  Registry(RegistryOptions options, Dependencies dependencies);

  [[nodiscard]] result<RegisteredSchema, RegistryError> find(const SchemaId& id);
  // `version` is a number or "latest".
  [[nodiscard]] result<RegisteredSchema, RegistryError> find_version(std::string_view subject,
                                                                     std::string_view version);

 private:
  class Lookup;
  struct Server {
    std::string url;  // without credentials or a final slash
    std::string authorization;
  };

  RegistryOptions options_;
  Dependencies dependencies_;
  std::vector<Server> servers_;  // the first is the next to try
};

}  // namespace moldau::serde
