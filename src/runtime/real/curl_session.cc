#include "runtime/real/curl_session.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

#include "base/text.h"
#include "runtime/real/curl_library.h"

namespace moldau::runtime::real {
namespace {

using FailureKind = TransferError::Kind;

constexpr size_t max_error_body_bytes = 64 << 10;
constexpr size_t max_header_bytes = 256 << 10;
constexpr long socket_buffer_bytes = 256 << 10;
constexpr int cancellation_poll_ms = 50;

// The state of one transfer, and libcurl's callbacks.
struct Exchange {
  const TransferRequest& request;
  TransferResponse response;
  uint64_t sent_bytes = 0;
  size_t header_bytes = 0;
  bool is_cut_off = false;
  std::optional<TransferError> failure;

  static size_t on_header(const char* bytes, size_t, size_t size, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    self.header_bytes += size;
    if (self.header_bytes > max_header_bytes) return 0;
    std::string_view line(bytes, size);
    line = line.substr(0, line.find_last_not_of(" \t\r\n") + 1);
    if (line.starts_with("HTTP/")) {  // also after 100 Continue, or a proxy's response to CONNECT
      self.response = {};
      line.remove_prefix(std::min(line.find(' '), line.size() - 1) + 1);
      std::from_chars(line.data(), line.data() + line.size(), self.response.status);
    } else if (const size_t colon = line.find(':'); colon != std::string_view::npos) {
      const size_t value = std::min(line.find_first_not_of(" \t", colon + 1), line.size());
      self.response.headers[lower_case(line.substr(0, colon))] = line.substr(value);
    }
    return size;
  }

  static size_t on_body(const char* bytes, size_t, size_t size, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    Bytes& body = self.response.body;
    const bool is_success = self.response.status / 100 == 2;
    uint64_t announced_bytes = 0;
    if (body.empty() && is_success) {
      const std::string_view length = self.response.header("content-length");
      std::from_chars(length.data(), length.data() + length.size(), announced_bytes);
    }
    const uint64_t limit_bytes = is_success ? self.request.max_response_bytes : max_error_body_bytes;
    const auto* const first = reinterpret_cast<const std::byte*>(bytes);
    if (std::max<uint64_t>(announced_bytes, body.size() + size) <= limit_bytes) {
      body.reserve(announced_bytes);  // unlike resize, it does not touch the memory
      body.insert(body.end(), first, first + size);
      return size;
    }
    if (is_success) {
      self.failure = {FailureKind::too_large, fmt::format("the response exceeds {} bytes", limit_bytes)};
    } else {
      body.insert(body.end(), first, first + (limit_bytes - body.size()));
      self.is_cut_off = true;
    }
    return 0;
  }

  static size_t on_read(char* buffer, size_t, size_t capacity, void* context) {
    auto& self = *static_cast<Exchange*>(context);
    const TransferBody& body = self.request.body;
    const size_t size = std::min<uint64_t>(capacity, body.size_bytes - self.sent_bytes);
    const MutableByteView into(reinterpret_cast<std::byte*>(buffer), size);
    if (!body.file) {
      std::copy_n(body.bytes.subspan(self.sent_bytes, size).data(), size, into.data());
    } else if (const auto read = body.file->read_blocking(self.sent_bytes, into); !read || *read < size) {
      self.failure = {FailureKind::body, read ? body.file->path() + " is too short" : read.error().message()};
      return CURL_READFUNC_ABORT;
    }
    self.sent_bytes += size;
    return size;
  }

  // libcurl starts again if the server had closed a reused connection.
  static int on_seek(void* context, curl_off_t position, int origin) {
    if (origin != SEEK_SET) return CURL_SEEKFUNC_CANTSEEK;
    static_cast<Exchange*>(context)->sent_bytes = static_cast<uint64_t>(position);
    return CURL_SEEKFUNC_OK;
  }

  [[nodiscard]] bool is_canceled() const { return request.stop && *request.stop; }
};

curl_slist* header_list(const Curl& curl, const TransferRequest& request) {
  curl_slist* headers = nullptr;
  for (const std::string& header : request.headers) headers = curl.slist_append(headers, header.c_str());
  // A server that refuses a large body would otherwise reset the connection before its reason has been read.
  return curl.slist_append(headers, request.body.size_bytes > 1 << 20 ? "Expect: 100-continue" : "Expect:");
}

// Returns the first error. A libcurl that lacks an option must not send the request without the restriction.
CURLcode configure(const Curl& curl, CURL* handle, Exchange& exchange) {
  // By number, because their successors need libcurl 7.85, and the names are deprecated since.
  constexpr auto protocols_option = static_cast<CURLoption>(181),
                 redirect_protocols_option = static_cast<CURLoption>(182);
  constexpr long https = CURLPROTO_HTTPS, http_or_https = CURLPROTO_HTTP | https;
  const TransferRequest& request = exchange.request;
  CURLcode first_error = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (first_error == CURLE_OK) first_error = curl.easy_setopt(handle, option, value);
  };
  void* const context = &exchange;
  set(CURLOPT_URL, request.url.c_str());
  set(protocols_option, http_or_https);
  set(redirect_protocols_option, request.url.starts_with("http:") ? http_or_https : https);
  set(CURLOPT_FOLLOWLOCATION, long{request.follows_redirects});
  set(CURLOPT_MAXREDIRS, 5L);
  set(CURLOPT_TIMEOUT_MS, static_cast<long>(request.timeout_ms));
  set(CURLOPT_PATH_AS_IS, 1L);
  set(CURLOPT_HTTP_VERSION, static_cast<long>(CURL_HTTP_VERSION_1_1));
  set(CURLOPT_NOSIGNAL, 1L);
#if CURL_AT_LEAST_VERSION(7, 87, 0)
  // Otherwise a canceled transfer still waits for its DNS lookup.
  (void)curl.easy_setopt(handle, CURLOPT_QUICK_EXIT, 1L);
#endif
  set(CURLOPT_CONNECTTIMEOUT_MS, static_cast<long>(request.connect_timeout_ms));
  set(CURLOPT_LOW_SPEED_LIMIT, 1024L);
  set(CURLOPT_LOW_SPEED_TIME, static_cast<long>((request.stall_timeout_ms + 999) / 1000));
  set(CURLOPT_BUFFERSIZE, socket_buffer_bytes);
  set(CURLOPT_HEADERFUNCTION, &Exchange::on_header);
  set(CURLOPT_HEADERDATA, context);
  set(CURLOPT_WRITEFUNCTION, &Exchange::on_body);
  set(CURLOPT_WRITEDATA, context);
  if (request.bypasses_proxy) set(CURLOPT_NOPROXY, "*");
  const std::string &path = request.trusted_certificates_path, &pem = request.trusted_certificates;
  if (!path.empty() || !pem.empty()) {
    set(CURLOPT_CAINFO, path.empty() ? nullptr : path.c_str());
    (void)curl.easy_setopt(handle, CURLOPT_CAPATH, nullptr);  // fails only if the TLS library has no such directory
  }
  curl_blob blob{.data = const_cast<char*>(pem.data()), .len = pem.size(), .flags = CURL_BLOB_COPY};
  if (!pem.empty()) set(CURLOPT_CAINFO_BLOB, &blob);
  set(CURLOPT_CUSTOMREQUEST, request.method.c_str());
  if (request.method == "HEAD") set(CURLOPT_NOBODY, 1L);
  if (request.method == "PUT" || request.method == "POST") {
    set(CURLOPT_UPLOAD, 1L);
    set(CURLOPT_INFILESIZE_LARGE, static_cast<curl_off_t>(request.body.size_bytes));
    set(CURLOPT_UPLOAD_BUFFERSIZE, socket_buffer_bytes);
    set(CURLOPT_READFUNCTION, &Exchange::on_read);
    set(CURLOPT_READDATA, context);
    set(CURLOPT_SEEKFUNCTION, &Exchange::on_seek);
    set(CURLOPT_SEEKDATA, context);
  }
  return first_error;
}

// Unlike curl_easy_perform, this loop notices a cancellation at once.
CURLcode drive(const Curl& curl, CURLM* multi, const Exchange& exchange) {
  while (!exchange.is_canceled()) {
    int count = 0;
    if (curl.multi_perform(multi, &count) != CURLM_OK) return CURLE_FAILED_INIT;
    if (count == 0) {
      const CURLMsg* const message = curl.multi_info_read(multi, &count);
      return message != nullptr ? message->data.result : CURLE_FAILED_INIT;
    }
    if (curl.multi_poll(multi, nullptr, 0, cancellation_poll_ms, nullptr) != CURLM_OK) return CURLE_FAILED_INIT;
  }
  return CURLE_ABORTED_BY_CALLBACK;
}

FailureKind kind_of(CURLcode code) {
  switch (code) {
    case CURLE_ABORTED_BY_CALLBACK:
      return FailureKind::canceled;
    case CURLE_URL_MALFORMAT:
    case CURLE_PEER_FAILED_VERIFICATION:
    case CURLE_SSL_CACERT_BADFILE:
    case CURLE_UNSUPPORTED_PROTOCOL:
    case CURLE_BAD_FUNCTION_ARGUMENT:
    case CURLE_UNKNOWN_OPTION:
    case CURLE_NOT_BUILT_IN:
      return FailureKind::setup;
    default:
      return FailureKind::network;
  }
}

}  // namespace

CurlSession::~CurlSession() {
  if (multi_ != nullptr) (void)loaded_curl().multi_cleanup(multi_);
}

TransferResult CurlSession::perform(const TransferRequest& request) {
  const Curl& curl = loaded_curl();
  if (!curl.load_error.empty()) return fail(TransferError{FailureKind::setup, curl.load_error});
  // The connections stay in multi_. An easy handle is not reused: after some failures, a reset does not clear its
  // state.
  std::unique_ptr<CURL, decltype(curl.easy_cleanup)> easy(curl.easy_init(), curl.easy_cleanup);
  if (multi_ == nullptr) multi_ = curl.multi_init();
  if (easy == nullptr || multi_ == nullptr)
    return fail(TransferError{FailureKind::network, "libcurl is out of memory or file descriptors"});

  Exchange exchange{.request = request};
  std::array<char, CURL_ERROR_SIZE> reason{};
  const std::unique_ptr<curl_slist, decltype(curl.slist_free_all)> headers(header_list(curl, request),
                                                                           curl.slist_free_all);
  CURLcode code = configure(curl, easy.get(), exchange);
  (void)curl.easy_setopt(easy.get(), CURLOPT_HTTPHEADER, headers.get());
  (void)curl.easy_setopt(easy.get(), CURLOPT_ERRORBUFFER, reason.data());
  (void)curl.multi_add_handle(multi_, easy.get());
  if (code == CURLE_OK) code = drive(curl, multi_, exchange);
  (void)curl.multi_remove_handle(multi_, easy.get());
  easy.reset();  // it points into this frame

  if (exchange.failure) return fail(std::move(*exchange.failure));
  if (code == CURLE_OK || exchange.is_cut_off) return std::move(exchange.response);
  return fail(TransferError{kind_of(code), reason[0] != '\0' ? reason.data() : curl.easy_strerror(code)});
}

}  // namespace moldau::runtime::real
