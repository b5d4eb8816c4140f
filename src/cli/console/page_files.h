// The files of the console's page (console/ in the repository), which every build puts into the program.
#pragma once

#include <string_view>

namespace moldau::cli::console {

struct PageFile {
  std::string_view path;  // "/app.js"
  std::string_view content_type;
  std::string_view gzipped;
};

// "/" is the page itself. Null if there is no such file.
[[nodiscard]] const PageFile* find_page_file(std::string_view path);

}  // namespace moldau::cli::console
