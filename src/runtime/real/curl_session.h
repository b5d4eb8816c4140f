// CurlSession: performs one HTTP transfer at a time, and keeps its connections for the next. It blocks, so only the
// threads of TransferThreads use it.
#pragma once

#include "runtime/transfers.h"

namespace moldau::runtime::real {

class CurlSession {
 public:
  CurlSession() = default;
  CurlSession(const CurlSession&) = delete;
  CurlSession& operator=(const CurlSession&) = delete;
  ~CurlSession();

  [[nodiscard]] result<TransferResponse, TransferError> perform(const TransferRequest& request);

 private:
  void* easy_ = nullptr;   // CURL
  void* multi_ = nullptr;  // CURLM; owns the connections
};

}  // namespace moldau::runtime::real
