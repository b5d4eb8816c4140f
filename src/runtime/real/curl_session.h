// CurlSession: performs one HTTP transfer at a time, and keeps its connections for the next. It blocks, so no shard may
// use it.
#pragma once

#include "runtime/transfers.h"

namespace moldau::runtime::real {

class CurlSession {
 public:
  CurlSession() = default;
  CurlSession(const CurlSession&) = delete;
  CurlSession& operator=(const CurlSession&) = delete;
  ~CurlSession();

  [[nodiscard]] TransferResult perform(const TransferRequest& request);

 private:
  void* multi_ = nullptr;  // CURLM; owns the connections
};

}  // namespace moldau::runtime::real
