// Tests argument parsing, using a sample program with two commands.
#include "cli/arguments.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace moldau::cli {
namespace {

using ::testing::ContainsRegex;
using ::testing::ElementsAre;
using ::testing::IsEmpty;

// A program `p` with one option and the commands `copy` and `list all`.
class Arguments : public ::testing::Test {
 protected:
  Arguments() {
    Command root = command_line.root();
    root.add_option("-a,--at", at, "Where").show_default();
    Command copy = root.add_command("copy", "Copy files");
    copy.add_option("from", from, "The files").required();
    const Argument limit = copy.add_option("-n,--limit", limit_bytes, "At most").non_negative();
    copy.add_option("--how", how, "In which way").one_of({"slow", "fast"}).show_default();
    copy.add_option("--parts", parts, "How many").between(1, 9);
    copy.add_option("--rate", rate, "How fast").positive();
    copy.add_flag("-v,--verbose", is_verbose, "Say more");
    copy.set_handler([this, limit] {
      is_limit_given = limit.is_given();
      return ExitCode::ok;
    });
    root.add_command("list", "List things").add_command("all", "All of them").set_handler([] {
      return ExitCode::corrupt;
    });
  }

  result<CommandHandler, UsageError> parse(std::vector<const char*> args) {
    args.insert(args.begin(), "p");
    return command_line.parse(static_cast<int>(args.size()), args.data());
  }

  CommandLine command_line{{.name = "p",
                            .description = "A program.",
                            .version = "p 1.2",
                            .footer = "  The end.",
                            .command_footer = "See p."}};
  std::string at = "here";
  std::vector<std::string> from;
  int64_t limit_bytes = -1;
  std::string how = "slow";
  int32_t parts = 1;
  double rate = 0;
  bool is_verbose = false;
  std::optional<bool> is_limit_given;
};

TEST_F(Arguments, parsing_returns_the_chosen_command_without_running_it) {
  const auto handler = parse({"copy", "x", "y", "-n", "0", "--how=fast", "--parts", "9", "--rate", "0.5", "-v"});
  ASSERT_TRUE(handler);
  EXPECT_FALSE(is_limit_given);
  EXPECT_EQ((*handler)(), ExitCode::ok);
  EXPECT_EQ(is_limit_given, true);
  EXPECT_THAT(from, ElementsAre("x", "y"));
  EXPECT_EQ(limit_bytes, 0);
  EXPECT_EQ(how, "fast");
  EXPECT_EQ(parts, 9);
  EXPECT_EQ(rate, 0.5);
  EXPECT_TRUE(is_verbose);
}

TEST_F(Arguments, short_options_may_be_joined_and_precede_positional_arguments) {
  ASSERT_TRUE(parse({"-athere", "copy", "-vn5", "help", "--how", "fast", "-7", "list"}));
  EXPECT_THAT(from, ElementsAre("help", "-7", "list"));
  EXPECT_EQ(at, "there");
  EXPECT_EQ(limit_bytes, 5);
  EXPECT_TRUE(is_verbose);
}

TEST_F(Arguments, a_list_option_leaves_the_required_arguments_after_it) {
  std::vector<std::string> tags;
  std::string name;
  Command tag = command_line.root().add_command("tag", "Tag a file");
  tag.add_option("name", name, "The file").required();
  tag.add_option("--with", tags, "The tags");
  ASSERT_TRUE(parse({"tag", "--with", "a", "b", "file", "--at", "there"}));
  EXPECT_THAT(tags, ElementsAre("a", "b"));
  EXPECT_EQ(name, "file");
}

TEST_F(Arguments, is_given_is_false_for_an_omitted_option) {
  const auto handler = parse({"copy", "x"});
  ASSERT_TRUE(handler);
  EXPECT_EQ((*handler)(), ExitCode::ok);
  EXPECT_EQ(is_limit_given, false);
  EXPECT_EQ(how, "slow");
}

TEST_F(Arguments, global_options_are_accepted_after_any_subcommand) {
  const auto handler = parse({"list", "all", "--at", "there"});
  ASSERT_TRUE(handler);
  EXPECT_EQ((*handler)(), ExitCode::corrupt);
  EXPECT_EQ(at, "there");
}

TEST_F(Arguments, an_error_names_the_command_and_the_argument) {
  const auto expect = [this](std::vector<const char*> args, const char* message, const char* command) {
    const auto handler = parse(std::move(args));
    ASSERT_FALSE(handler);
    EXPECT_EQ(handler.error().message, message);
    EXPECT_EQ(handler.error().command, command);
  };
  expect({}, "missing command; available: copy, list", "p");
  expect({"list"}, "list: missing command; available: all", "p list");
  expect({"copy"}, "copy: missing argument 'from'", "p copy");
  expect({"list", "all", "x"}, "list all: unexpected argument 'x'", "p list all");
  expect({"copy", "x", "-n", "-1"}, "--limit: -1 is too small", "p copy");
  expect({"copy", "x", "--parts", "10"}, "--parts: 10 is out of range (1 to 9)", "p copy");
  expect({"copy", "x", "--rate", "0"}, "--rate: 0 is too small", "p copy");
  expect({"copy", "x", "--how", "soon"}, "--how: invalid value 'soon'; expected one of slow, fast", "p copy");
}

TEST_F(Arguments, help_and_version_do_not_run_a_command) {
  const char* const option_line = R"(-a, --at AT +Where \(default: here\))";
  for (const auto& [args, expected] : {std::pair{std::vector<const char*>{"--help"}, option_line},
                                       {{"--help"}, "\n  The end[.]"},
                                       {{"copy", "--help"}, "See p[.]"},
                                       {{"help", "copy"}, R"(Usage: p copy FROM\.\.\. \[OPTIONS\])"},
                                       {{"list", "help", "all"}, "Usage: p list all"},
                                       {{"copy", "-h"}, "-n, --limit N +At most"},
                                       {{"--version"}, "p 1[.]2\n"}}) {
    testing::internal::CaptureStdout();
    const auto handler = parse(args);
    EXPECT_THAT(testing::internal::GetCapturedStdout(), ContainsRegex(expected));
    ASSERT_TRUE(handler);
    EXPECT_FALSE(*handler);
  }
  EXPECT_THAT(from, IsEmpty());
}

}  // namespace
}  // namespace moldau::cli
