// Formats a table for the terminal.
#pragma once

#include <string>
#include <vector>

#include "base/human_readable.h"

namespace moldau::tooling {

class Table {
 public:
  enum class Align : uint8_t { left, right };
  struct Column {
    std::string title;
    Align align = Align::left;
  };
  explicit Table(std::vector<Column> columns) : columns_(std::move(columns)) {}

  // Requires one cell per column.
  void add(std::vector<std::string> cells);
  [[nodiscard]] bool is_empty() const { return rows_.empty(); }
  // Returns a header line and one line per row, without trailing spaces. Control characters in cells are escaped
  // (\xNN), so that a name from the cluster cannot inject terminal escape sequences.
  [[nodiscard]] std::string to_string() const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace moldau::tooling
