#include "runtime/real/curl_library.h"

#include <dlfcn.h>
#include <fmt/format.h>

namespace moldau::runtime::real {

Curl::Curl() {
  void* library = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
  if (library == nullptr) {
    load_error = fmt::format("libcurl cannot be loaded ({}); install the package libcurl4", dlerror());
    return;
  }
  const auto find = [&](auto& function, const char* name) {
    function = reinterpret_cast<std::remove_reference_t<decltype(function)>>(dlsym(library, name));
    if (function == nullptr)
      load_error = fmt::format("symbol {} not found in libcurl; install a different version", name);
  };
  find(global_init, "curl_global_init");
  find(easy_init, "curl_easy_init");
  find(easy_cleanup, "curl_easy_cleanup");
  find(easy_setopt, "curl_easy_setopt");
  find(easy_strerror, "curl_easy_strerror");
  find(multi_init, "curl_multi_init");
  find(multi_cleanup, "curl_multi_cleanup");
  find(multi_add_handle, "curl_multi_add_handle");
  find(multi_remove_handle, "curl_multi_remove_handle");
  find(multi_perform, "curl_multi_perform");
  find(multi_poll, "curl_multi_poll");
  find(multi_info_read, "curl_multi_info_read");
  find(slist_append, "curl_slist_append");
  find(slist_free_all, "curl_slist_free_all");
  if (load_error.empty() && global_init(CURL_GLOBAL_DEFAULT) != CURLE_OK) load_error = "cannot initialize libcurl";
}

const Curl& loaded_curl() {
  static const Curl curl;
  return curl;
}

}  // namespace moldau::runtime::real
