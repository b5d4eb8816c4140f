// Walks the whole command tree, so that a new command cannot lack an example.
#include "cli/examples.h"

#include <gmock/gmock.h>

#include "cli/command_line.h"
#include "cli/help.h"
#include "cli/scan_arguments.h"

namespace moldau::cli {
namespace {

// Splits the `moldau` command of a shell line into its arguments.
std::vector<std::string> shell_words(std::string_view line) {
  line = line.substr(line.find("moldau "));
  line = line.substr(0, line.find(" < "));
  std::vector<std::string> words(1);
  bool is_quoted = false;
  for (const char c : line) {
    if (c == '\'')
      is_quoted = !is_quoted;
    else if (c == ' ' && !is_quoted)
      words.emplace_back();
    else
      words.back() += c;
  }
  return words;
}

void check_help(const CommandSpec& root, const CommandSpec& command) {
  SCOPED_TRACE(command.full_name());
  EXPECT_THAT(help_text(command, ""), ::testing::HasSubstr("\nExamples:\n"));
  EXPECT_THAT(help_text(command, ""), ::testing::Not(::testing::ContainsRegex("\\b(TEXT|INT|FLOAT)\\b")));
  for (const CommandSpec& subcommand : command.subcommands) check_help(root, subcommand);
  if (!command.subcommands.empty()) return;
  for (const Example& example : examples_of(command)) {
    const std::vector<std::string> words = shell_words(example.line);
    EXPECT_EQ(scan_arguments(root, std::span(words).subspan(1)).command, &command) << example.line;
    std::vector<const char*> argv;
    for (const std::string& word : words) argv.push_back(word.c_str());
    Context context;
    const auto handler = make_command_line(context)->parse(static_cast<int>(argv.size()), argv.data());
    EXPECT_TRUE(handler && *handler) << example.line << ": " << (handler ? "" : handler.error().message);
  }
}

TEST(Examples, every_command_has_one_and_all_of_them_parse) {
  Context context;
  const auto command_line = make_command_line(context);
  ASSERT_GT(command_line->spec().subcommands.size(), 10u);
  for (const CommandSpec& command : command_line->spec().subcommands) check_help(command_line->spec(), command);
}

}  // namespace
}  // namespace moldau::cli
