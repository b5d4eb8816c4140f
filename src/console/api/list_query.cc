#include "console/api/list_query.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/text.h"

namespace moldau::console {

static auto row_order(const ListQuery& query) {
  return [is_descending = query.is_descending, reverses_names = query.is_descending && query.sort == "name"](
             const ListRow& a, const ListRow& b) {
    if (a.key != b.key) return is_descending ? a.key > b.key : a.key < b.key;
    return reverses_names ? b.name.compare(a.name) < 0 : a.name.compare(b.name) < 0;
  };
}

bool ListQuery::matches(std::string_view name) const { return search.empty() || lower_case(name).contains(search); }

client_result<ListQuery> parse_list_query(const ApiRequest& request, const std::vector<std::string_view>& sort_keys) {
  std::string_view sort = request.query_parameter("sort");
  if (sort.empty()) sort = sort_keys.front();
  if (std::ranges::find(sort_keys, sort) == sort_keys.end())
    return fail(bad_request(fmt::format("'sort' must be one of {}", fmt::join(sort_keys, ", "))));
  return ListQuery{.search = lower_case(request.query_parameter("search")),
                   .sort = std::string(sort),
                   .is_descending = request.query_parameter("order") == "desc",
                   .offset = static_cast<size_t>(request.int_query_parameter("offset", 0, 0, INT32_MAX)),
                   .limit = static_cast<size_t>(request.int_query_parameter("limit", 50, 0, ListQuery::max_limit))};
}

std::vector<ListRow> select_page(std::vector<ListRow> rows, const ListQuery& query) {
  ListRow* const last = rows.data() + rows.size();
  ListRow* const begin = rows.data() + std::min(query.offset, rows.size());
  ListRow* const end = rows.data() + std::min(query.offset + query.limit, rows.size());
  if (query.offset > 0) std::nth_element(rows.data(), begin, last, row_order(query));
  std::partial_sort(begin, end, last, row_order(query));
  return {begin, end};
}

void sort_page(std::vector<ListRow>& rows, const ListQuery& query) {
  std::sort(rows.begin(), rows.end(), row_order(query));
}

}  // namespace moldau::console
