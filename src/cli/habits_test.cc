#include "cli/habits.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <ranges>

#include "cli/command_line.h"
#include "cli/normalize_arguments.h"

namespace moldau::cli {
namespace {

class Habits : public ::testing::Test {
 protected:
  // Returns the line in its declared spelling, or the advice for its error.
  std::string translated(std::string_view line) {
    std::vector<std::string> args;
    for (const auto word : std::views::split(line, ' '))
      if (!word.empty()) args.emplace_back(word.begin(), word.end());
    const NormalizedArguments normalized = normalize_arguments(command_line->spec(), args);
    return normalized.error ? "advice: " + normalized.error->advice
                            : fmt::format("{}", fmt::join(normalized.args, " "));
  }

  Context context;
  std::unique_ptr<CommandLine> command_line = make_command_line(context);
};

TEST_F(Habits, of_rpk) {
  EXPECT_EQ(translated("topic consume a b -o start --num 5 --brokers h:1"),
            "consume a b --prefer-beginning -o start --count 5 --bootstrap-server h:1");
  EXPECT_EQ(translated("topic create -c a=1 t --replicas=3 -c b=2"),
            "topic create t --set a=1 --replication-factor 3 --set b=2");
  EXPECT_EQ(translated("-X brokers=h:1 topic alter-config t -s a=1 -d b --dry"),
            "topic alter t -X brokers=h:1 --set a=1 --unset b --dry-run");
  EXPECT_EQ(translated("topic trim-prefix t -o end --no-confirm"), "topic trim t -o end --yes");
  EXPECT_EQ(translated("group seek g --to start"), "group seek g --to-earliest");
  EXPECT_EQ(translated("cluster info --format json"), "cluster brokers --json");
  EXPECT_EQ(translated("topic alter --set a=1 b=2 t --dry"), "topic alter t --set a=1 b=2 --dry-run");
  EXPECT_EQ(translated("topic ls"), "topic list");
  EXPECT_EQ(translated("user rm ann"), "user remove ann");
}

TEST_F(Habits, of_kcat) {
  EXPECT_EQ(translated("consume -b h:1 -t t -o -5 -ec3 -J"), "consume t -b h:1 -o -5 -e --count 3 --json");
  EXPECT_EQ(translated("produce -H a=b -t t -Z -K:"), "produce t -H a=b --null  -K :");
  EXPECT_THAT(translated("-b h:1 -C -t t"), ::testing::HasSubstr("moldau consume TOPIC"));
  EXPECT_THAT(translated("-L"), ::testing::HasSubstr("moldau topic list"));
}

TEST_F(Habits, do_not_apply_to_names_or_values) {
  EXPECT_EQ(translated("topic delete ls consume"), "topic delete ls consume");
  EXPECT_EQ(translated("consume t -g -t"), "consume t -g -t");
  EXPECT_EQ(translated("storage info -c f"), "storage info -c f");
}

// A habit would silently stop working if its command or option were renamed.
TEST_F(Habits, of_a_command_all_have_an_effect) {
  for (const Habit& habit : habits()) {
    if (habit.command.empty()) continue;
    const bool is_option = habit.typed.starts_with('-');
    const std::string subcommand = habit.command != "topic" || !is_option ? ""
                                   : habit.typed == "--partition"         ? "trim"
                                                                          : "create";
    const std::string outcome = translated(fmt::format("{} {} {} {}", habit.command, subcommand, habit.typed,
                                                       is_option && habit.command != "topic list" ? "x" : ""));
    if (habit.advice.empty())
      EXPECT_FALSE(outcome.starts_with("advice: ")) << habit.command << " " << habit.typed;
    else
      EXPECT_EQ(outcome, fmt::format("advice: {}", habit.advice));
  }
}

}  // namespace
}  // namespace moldau::cli
