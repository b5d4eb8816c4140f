#include <algorithm>
#include <iterator>

#include "cli/console/handlers.h"

namespace moldau::cli::console {

namespace {

struct Route {
  std::string_view method;
  std::vector<std::string_view> path;  // "*" stands for a name
  task<Reply> (*handler)(client::Cluster&, const Question&);
};

const Route routes[] = {
    {"GET", {"cluster"}, show_cluster},
    {"GET", {"brokers", "*"}, show_broker_settings},
    {"GET", {"doctor"}, examine},
    {"GET", {"topics"}, list_topics},
    {"POST", {"topics"}, create_topic},
    {"GET", {"topics", "*"}, show_topic},
    {"PATCH", {"topics", "*"}, change_topic},
    {"DELETE", {"topics", "*"}, delete_topic},
    {"GET", {"topics", "*", "records"}, read_records},
    {"POST", {"topics", "*", "records"}, write_record},
    {"GET", {"topics", "*", "dead-letters"}, list_dead_letters},
    {"POST", {"topics", "*", "dead-letters"}, send_back_dead_letters},
    {"GET", {"groups"}, list_groups},
    {"GET", {"groups", "*"}, show_group},
    {"POST", {"groups", "*"}, move_group},
    {"GET", {"groups", "*", "settings"}, show_group_settings},
    {"PATCH", {"groups", "*"}, change_group},
    {"DELETE", {"groups", "*"}, delete_group},
};

}  // namespace

task<Reply> answer(client::Cluster& cluster, const Question& question) {
  const auto fits = [&question](const Route& route) {
    return route.method == question.method &&
           std::ranges::equal(route.path, question.path, [](std::string_view wanted, const std::string& is) {
             return wanted == "*" || wanted == is;
           });
  };
  const auto* const found = std::ranges::find_if(routes, fits);
  if (found == std::end(routes)) co_return fail(invalid_question("the API has no such path"));
  co_return co_await found->handler(cluster, question);
}

}  // namespace moldau::cli::console
