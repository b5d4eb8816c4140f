#include "storage/file_names.h"

#include <fmt/format.h>

#include <array>

#include "base/assert.h"
#include "base/text.h"

namespace moldau::storage {
namespace {

constexpr size_t offset_digits = 20;
constexpr std::array kinds{FileKind::log, FileKind::offset_index, FileKind::time_index, FileKind::transaction_index,
                           FileKind::producer_snapshot};
constexpr std::array suffixed_stages{FileStage::deleted, FileStage::cleaned, FileStage::swap};

}  // namespace

std::string_view extension(FileKind kind) {
  switch (kind) {
    case FileKind::log:
      return ".log";
    case FileKind::offset_index:
      return ".index";
    case FileKind::time_index:
      return ".timeindex";
    case FileKind::transaction_index:
      return ".txnindex";
    case FileKind::producer_snapshot:
      return ".snapshot";
  }
  MOLDAU_UNREACHABLE("unknown file kind");
}

std::string_view suffix(FileStage stage) {
  switch (stage) {
    case FileStage::live:
      return "";
    case FileStage::deleted:
      return ".deleted";
    case FileStage::cleaned:
      return ".cleaned";
    case FileStage::swap:
      return ".swap";
  }
  MOLDAU_UNREACHABLE("unknown file stage");
}

std::string file_name(Offset base_offset, FileKind kind, FileStage stage) {
  return fmt::format("{:020d}{}{}", base_offset.value(), extension(kind), suffix(stage));
}

std::string file_path(std::string_view directory, Offset base_offset, FileKind kind, FileStage stage) {
  return fmt::format("{}/{:020d}{}{}", directory, base_offset.value(), extension(kind), suffix(stage));
}

std::optional<SegmentFileName> parse_file_name(std::string_view name) {
  if (name.size() <= offset_digits) return std::nullopt;
  SegmentFileName parsed;
  const auto base = parse_number(name.substr(0, offset_digits), 0);
  if (!base) return std::nullopt;
  parsed.base_offset = Offset(*base);
  std::string_view rest = name.substr(offset_digits);
  for (const FileStage stage : suffixed_stages) {
    if (rest.ends_with(suffix(stage))) {
      parsed.stage = stage;
      rest.remove_suffix(suffix(stage).size());
      break;
    }
  }
  for (const FileKind kind : kinds) {
    if (rest == extension(kind)) {
      parsed.kind = kind;
      return parsed;
    }
  }
  return std::nullopt;
}

}  // namespace moldau::storage
