// ListQuery: the search, order and page that a request for a list asks for. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "console/api/api_request.h"

namespace moldau::console {

struct ListQuery {
  static constexpr int64_t max_limit = 500;

  std::string search;  // in lower case
  std::string sort;
  bool is_descending = false;
  size_t offset = 0;
  size_t limit = 0;

  // Whether the name contains the search text, in any case.
  [[nodiscard]] bool matches(std::string_view name) const;
};

// Reads the parameters search, sort (one of `sort_keys`; the first is the default), order (asc or desc), offset and
// limit (50 by default).
[[nodiscard]] client_result<ListQuery> parse_list_query(const ApiRequest& request,
                                                        const std::vector<std::string_view>& sort_keys);

// One row of a list. Rows are ordered by `key` and then by name; if the list is sorted by "name", all keys must be
// equal.
struct ListRow {
  double key = 0;
  std::string_view name;
  size_t index = 0;  // for the caller
};

// Returns the rows of the page, in order.
[[nodiscard]] std::vector<ListRow> select_page(std::vector<ListRow> rows, const ListQuery& query);
// Sorts the rows of a page again, after their keys have changed.
void sort_page(std::vector<ListRow>& rows, const ListQuery& query);

}  // namespace moldau::console
