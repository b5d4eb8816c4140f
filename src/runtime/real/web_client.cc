#include "runtime/real/web_client.h"

#include <fmt/format.h>

#include <array>
#include <memory>

#include "runtime/real/curl_library.h"

namespace moldau::runtime::real {
namespace {

struct Transfer {
  const WebRequest& request;
  WebResponse response;
  bool is_too_large = false;
};

size_t append_body(const char* bytes, size_t item_size, size_t count, void* context) {
  auto& transfer = *static_cast<Transfer*>(context);
  transfer.is_too_large = transfer.response.body.size() + item_size * count > transfer.request.max_response_bytes;
  if (transfer.is_too_large) return 0;
  transfer.response.body.append(bytes, item_size * count);
  return item_size * count;
}

int is_stopped(void* context, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  const auto& stop = static_cast<const Transfer*>(context)->request.stop;
  return stop && *stop ? 1 : 0;
}

}  // namespace

result<WebResponse, std::string> fetch_blocking(const WebRequest& request) {
  const Curl& curl = loaded_curl();
  if (!curl.load_error.empty()) return fail(std::string(curl.load_error));
  const std::unique_ptr<CURL, decltype(curl.easy_cleanup)> handle(curl.easy_init(), curl.easy_cleanup);
  if (!handle) return fail(std::string("libcurl is out of memory"));
  const auto set = [&](CURLoption option, auto value) { (void)curl.easy_setopt(handle.get(), option, value); };

  Transfer transfer{.request = request, .response = {}};
  std::array<char, CURL_ERROR_SIZE> reason{};
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_NOSIGNAL, 1L);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
  set(CURLOPT_QUICK_EXIT, 1L);  // otherwise a canceled request still waits for its DNS lookup
#endif
  set(CURLOPT_ERRORBUFFER, reason.data());
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.connect_timeout_ms));
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(request.timeout_ms));
  set(CURLOPT_WRITEFUNCTION, &append_body);
  set(CURLOPT_WRITEDATA, static_cast<void*>(&transfer));
  set(CURLOPT_NOPROGRESS, 0L);
  set(CURLOPT_XFERINFOFUNCTION, &is_stopped);
  set(CURLOPT_XFERINFODATA, static_cast<void*>(&transfer));
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers) headers = curl.slist_append(headers, header.c_str());
  const std::unique_ptr<curl_slist, decltype(curl.slist_free_all)> owned_headers(headers, curl.slist_free_all);
  set(CURLOPT_HTTPHEADER, headers);
  if (request.form) {
    set(CURLOPT_POSTFIELDSIZE, static_cast<long>(request.form->size()));
    set(CURLOPT_POSTFIELDS, request.form->c_str());
  } else {  // only GETs follow redirects, because a POST body may contain secrets
    set(CURLOPT_FOLLOWLOCATION, 1L);
    set(CURLOPT_MAXREDIRS, 5L);
    set(CURLOPT_REDIR_PROTOCOLS_STR, request.url.starts_with("https:") ? "https" : "http,https");
  }
  if (!request.trusted_certificates.empty()) {
    curl_blob certificates{.data = const_cast<char*>(request.trusted_certificates.data()),
                           .len = request.trusted_certificates.size(),
                           .flags = CURL_BLOB_COPY};
    set(CURLOPT_CAINFO_BLOB, &certificates);
  }

  const CURLcode code = curl.easy_perform(handle.get());
  if (transfer.is_too_large) return fail(fmt::format("the response exceeds {} bytes", request.max_response_bytes));
  if (code != CURLE_OK) return fail(std::string(reason[0] != '\0' ? reason.data() : curl.easy_strerror(code)));
  long status = 0;
  (void)curl.easy_getinfo(handle.get(), CURLINFO_RESPONSE_CODE, &status);
  transfer.response.status = static_cast<int>(status);
  return std::move(transfer.response);
}

task<result<WebResponse, std::string>> WebClient::fetch(WebRequest request) {
  co_return co_await on_io_thread(threads_, [&request] { return fetch_blocking(request); });
}

}  // namespace moldau::runtime::real
