// libcurl, loaded on first use. Most nodes never send an HTTP request, and start faster without its thirty
// dependencies. Thread-safe.
#pragma once

#include <curl/curl.h>

#include <string>

namespace moldau::runtime::real {

// The functions, with types taken from libcurl's header.
struct Curl {
  decltype(&curl_global_init) global_init = nullptr;
  decltype(&curl_easy_init) easy_init = nullptr;
  decltype(&curl_easy_cleanup) easy_cleanup = nullptr;
  decltype(&curl_easy_setopt) easy_setopt = nullptr;
  decltype(&curl_easy_strerror) easy_strerror = nullptr;
  decltype(&curl_multi_init) multi_init = nullptr;
  decltype(&curl_multi_cleanup) multi_cleanup = nullptr;
  decltype(&curl_multi_add_handle) multi_add_handle = nullptr;
  decltype(&curl_multi_remove_handle) multi_remove_handle = nullptr;
  decltype(&curl_multi_perform) multi_perform = nullptr;
  decltype(&curl_multi_poll) multi_poll = nullptr;
  decltype(&curl_multi_info_read) multi_info_read = nullptr;
  decltype(&curl_slist_append) slist_append = nullptr;
  decltype(&curl_slist_free_all) slist_free_all = nullptr;
  std::string load_error;  // empty if libcurl is usable

  Curl();
};

// The first call blocks while the library loads.
[[nodiscard]] const Curl& loaded_curl();

}  // namespace moldau::runtime::real
