// The console's static files (console/ in the repository), which are embedded in the binary at build time.
#pragma once

#include <string_view>

namespace moldau::console {

struct PageFile {
  std::string_view path;  // the URL path, such as "/app.js"
  std::string_view content_type;
  std::string_view gzipped;
};

// "/" maps to the index page. Returns null if there is no such file.
[[nodiscard]] const PageFile* find_page_file(std::string_view path);

}  // namespace moldau::console
