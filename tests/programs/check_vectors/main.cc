// check_vectors DIR: see tests/programs/check_vectors/README.md.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <vector>

#include "check_vectors/kinds.h"
#include "check_vectors/report.h"

namespace {

using moldau::vectors::Kind;

const Kind* kind_of(std::string_view file) {
  for (const Kind& kind : moldau::vectors::kinds())
    if (kind.file.ends_with('/') ? file.starts_with(kind.file) : file == kind.file) return &kind;
  return nullptr;
}

// Returns the relative paths of all files below `directory`, sorted.
std::vector<std::string> files_of(const std::filesystem::path& directory) {
  std::vector<std::string> files;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(directory))
    if (entry.is_regular_file()) files.push_back(entry.path().lexically_relative(directory).string());
  std::ranges::sort(files);
  return files;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2 || !std::filesystem::is_directory(argv[1])) {
    fmt::print(stderr, "usage: check_vectors DIR\n");
    return 2;
  }
  const std::filesystem::path directory = argv[1];
  moldau::vectors::Report report(moldau::vectors::read_skip_list(MOLDAU_SKIP_LIST));
  for (const std::string& file : files_of(directory)) {
    if (report.skips_file(file)) continue;
    if (const Kind* kind = kind_of(file)) {
      kind->check(directory / file, file, report);
    } else {
      report.add(file, "*", "unknown kind of file");
    }
  }
  return report.print_summary() ? 0 : 1;
}
