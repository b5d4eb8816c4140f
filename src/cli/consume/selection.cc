#include "cli/consume/selection.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <re2/re2.h>

namespace moldau::cli {

using client::client_result;

namespace {

auto selection_error(std::string message, std::string advice) {
  return fail(client::Error{.message = std::move(message), .advice = std::move(advice)});
}

client_result<> select_topics(const SelectionArguments& args, Selection& selection) {
  std::vector<std::string> patterns;
  if (!args.regex.empty()) patterns.push_back(args.regex);
  for (const std::string& topic : args.topics) {
    if (topic.starts_with('^')) {  // librdkafka's notation, which matches the start of a name
      patterns.push_back(fmt::format("(?:{}).*", topic));
      continue;
    }
    if (topic.find_first_of("*?|[(") != std::string::npos)
      return selection_error(fmt::format("'{}' is not a topic name", topic),
                             "For a pattern, use --regex, as in --regex 'orders-.*'");
    MOLDAU_TRY(auto list, parse_topic_argument(topic, args.partitions));
    if (args.has_group && !list.partitions.empty())
      return selection_error("--group assigns partitions automatically",
                             "Leave out either the group or the partitions");
    selection.named.push_back(std::move(list));
  }
  if (patterns.empty() && selection.named.empty())
    return selection_error("consume: missing argument 'topic'",
                           "Name a topic, or use --regex PATTERN (-r is the registry)");
  if (patterns.empty()) return {};
  if (!args.partitions.empty())
    return selection_error("--partitions does not apply to a pattern", "Name the topics, as in orders:0,2");
  selection.pattern = std::make_shared<const re2::RE2>(fmt::format("{}", fmt::join(patterns, "|")), re2::RE2::Quiet);
  if (selection.pattern->ok()) return {};
  return selection_error("invalid regular expression: " + selection.pattern->error(),
                         "Use RE2's syntax, as in --regex 'orders-.*'");
}

// Applies one --offset, which may hold a start, an end, or both.
client_result<> select_offsets(const std::string& text, int64_t now_ms, std::vector<Position>& starts,
                               Selection& selection) {
  if (text == "stored") return {};
  const auto invalid = [&text] {
    return selection_error(
        fmt::format("invalid offset '{}'", text),
        "Use beginning, end, 47, -5 (before the end), +5 (after the start) or 10:20; for times, --since and --until");
  };
  if (text.starts_with("e@")) {
    const auto end = parse_position("s" + text.substr(1), now_ms);
    if (!end) return invalid();
    selection.until_ms = end->value;
    return {};
  }
  if (const auto start = parse_position(text, now_ms)) {
    starts.push_back(*start);
    return {};
  }
  const size_t colon = text.rfind(':');
  if (colon == std::string::npos) return invalid();
  const auto start = parse_position(colon == 0 ? "start" : text.substr(0, colon), now_ms);
  if (!start) return invalid();
  starts.push_back(*start);
  if (colon + 1 == text.size()) return {};
  const auto end = parse_position(text.substr(colon + 1), now_ms);
  if (end == Position{Position::Kind::before_end, 0})
    selection.until_end = true;
  else if (end && end->kind == Position::Kind::offset && start->kind != Position::Kind::time)
    selection.until_offset = end->value;
  else
    return invalid();
  return {};
}

}  // namespace

bool Selection::matches(const std::string& topic) const { return pattern && re2::RE2::FullMatch(topic, *pattern); }

client_result<Selection> parse_selection(const SelectionArguments& args, int64_t now_ms) {
  using Kind = Position::Kind;
  Selection selection{.until_end = args.until_end};
  MOLDAU_CHECK(select_topics(args, selection));
  std::vector<Position> starts;
  for (const std::string& text : args.offsets) {
    if (text == "stored" && !args.has_group)
      return selection_error("--offset stored needs a group", "Add --group NAME");
    MOLDAU_CHECK(select_offsets(text, now_ms, starts, selection));
  }
  if (args.from_beginning) starts.push_back({Kind::after_start});
  if (args.tail) starts.push_back({Kind::before_end, *args.tail});
  if (!args.since.empty()) {
    MOLDAU_TRY(const int64_t since_ms, parse_time_argument(args.since, now_ms));
    starts.push_back({Kind::time, since_ms});
  }
  if (!args.until.empty()) {
    MOLDAU_TRY(selection.until_ms, parse_time_argument(args.until, now_ms));
  }
  if (starts.size() > 1)
    return selection_error("more than one start position specified",
                           "Specify only one of --from-beginning, --offset, --since, --tail");
  selection.is_start_given = !starts.empty();
  // Starting at the end would print nothing if the command stops there. A new group may want just that: to commit the
  // end.
  const bool stops_early =
      (selection.until_ms && *selection.until_ms <= now_ms) || (selection.until_end && !args.has_group);
  if (!starts.empty())
    selection.start = starts.front();
  else if (args.prefers_beginning || stops_early)
    selection.start = {Kind::after_start};
  if (args.has_group && selection.start != Position{Kind::after_start} && selection.start != Position{Kind::before_end})
    return selection_error(
        "--group starts from the group's committed offsets",
        "Change the offsets first with: moldau group seek. Only --from-beginning is allowed, for a new group");
  if (selection.start.kind == Kind::time && selection.until_ms && *selection.until_ms <= selection.start.value)
    return selection_error("--until is not after --since", "A duration means that long ago: --since 2h --until 1h");
  return selection;
}

}  // namespace moldau::cli
