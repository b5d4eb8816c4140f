// Formats a table for the terminal.
#pragma once

#include <string>
#include <vector>

#include "base/readable.h"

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
  // Returns one line for the titles and one for each row, without trailing spaces. Control characters in cells become
  // \xNN, so that a topic's name cannot send commands to the terminal.
  [[nodiscard]] std::string to_string() const;

 private:
  std::vector<Column> columns_;
  std::vector<std::vector<std::string>> rows_;
};

}  // namespace moldau::tooling
