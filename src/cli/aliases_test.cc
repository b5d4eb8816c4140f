#include "cli/aliases.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gmock/gmock.h>

#include <ranges>

#include "cli/command_line.h"
#include "cli/scan_arguments.h"

namespace moldau::cli {
namespace {

class Aliases : public ::testing::Test {
 protected:
  // Returns the line in its declared spelling, or the advice for its error.
  std::string translated(std::string_view line) {
    std::vector<std::string> args;
    for (const auto word : std::views::split(line, ' '))
      if (!word.empty()) args.emplace_back(word.begin(), word.end());
    const ScannedArguments scanned = scan_arguments(command_line->spec(), args);
    if (scanned.error) return "advice: " + scanned.error->advice;
    std::string text = scanned.command->path();
    for (const std::string& word : scanned.positionals) text += " " + word;
    for (const GivenOption& option : scanned.options)
      text += (option.continues_list ? "" : " " + option.spec->name) + (option.value ? " " + *option.value : "");
    return text;
  }

  Context context;
  std::unique_ptr<CommandLine> command_line = make_command_line(context);
};

TEST_F(Aliases, of_rpk) {
  EXPECT_EQ(translated("topic consume a b -o start --num 5 --brokers h:1"),
            "consume a b --prefer-beginning --offset start --count 5 --bootstrap-server h:1");
  EXPECT_EQ(translated("topic create -c a=1 t --replicas=3 -c b=2"),
            "topic create t --set a=1 --replication-factor 3 --set b=2");
  EXPECT_EQ(translated("-X brokers=h:1 topic alter-config t -s a=1 -d b --dry"),
            "topic alter t --client-setting brokers=h:1 --set a=1 --unset b --dry-run");
  EXPECT_EQ(translated("topic trim-prefix t -o end --no-confirm"), "topic trim t --offset end --yes");
  EXPECT_EQ(translated("group seek g --to start"), "group seek g --to-earliest");
  EXPECT_EQ(translated("cluster info --format json"), "cluster brokers --json");
  EXPECT_EQ(translated("topic alter --set a=1 b=2 t --dry"), "topic alter t --set a=1 b=2 --dry-run");
  EXPECT_EQ(translated("topic ls"), "topic list");
  EXPECT_EQ(translated("user rm ann"), "user remove ann");
}

TEST_F(Aliases, of_kcat) {
  EXPECT_EQ(translated("consume -b h:1 -t t -o -5 -ec3 -J"),
            "consume t --bootstrap-server h:1 --offset -5 --until-end --count 3 --json");
  EXPECT_EQ(translated("produce -H a=b -t t -Z -K:"), "produce t --header a=b --null  --key-separator :");
  EXPECT_THAT(translated("-b h:1 -C -t t"), ::testing::HasSubstr("moldau consume TOPIC"));
  EXPECT_THAT(translated("-L"), ::testing::HasSubstr("moldau topic list"));
}

TEST_F(Aliases, do_not_apply_to_names_or_values) {
  EXPECT_EQ(translated("topic delete ls consume"), "topic delete ls consume");
  EXPECT_EQ(translated("consume t -g -t"), "consume t --group -t");
  EXPECT_EQ(translated("storage info -c f"), "storage info --config f");
}

// An alias would silently stop working if its command or option were renamed.
TEST_F(Aliases, of_a_command_all_have_an_effect) {
  for (const Alias& alias : aliases()) {
    if (alias.command.empty()) continue;
    const bool is_option = alias.typed.starts_with('-');
    const std::string subcommand = alias.command != "topic" || !is_option ? ""
                                   : alias.typed == "--partition"         ? "trim"
                                                                          : "create";
    const std::string outcome = translated(fmt::format("{} {} {} {}", alias.command, subcommand, alias.typed,
                                                       is_option && alias.command != "topic list" ? "x" : ""));
    if (alias.advice.empty())
      EXPECT_FALSE(outcome.starts_with("advice: ")) << alias.command << " " << alias.typed;
    else
      EXPECT_EQ(outcome, fmt::format("advice: {}", alias.advice));
  }
}

}  // namespace
}  // namespace moldau::cli
