// An invalid command line produces one line that identifies the bad argument and one line of advice.
#include "cli/command_line.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdlib>
#include <string>
#include <vector>

namespace moldau::cli {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;

struct Outcome {
  int exit_code = 0;
  std::string stderr_output;
};

Outcome run(std::vector<const char*> args) {
  ::setenv("MOLDAU_PROFILE", "", 1);  // ignore the developer's own profiles
  args.insert(args.begin(), "moldau");
  testing::internal::CaptureStderr();
  const int exit_code = run_command_line(static_cast<int>(args.size()), args.data());
  return {exit_code, testing::internal::GetCapturedStderr()};
}

void expect_usage_error(std::vector<const char*> args, const char* expected_error) {
  const Outcome outcome = run(std::move(args));
  EXPECT_EQ(outcome.exit_code, 2) << expected_error;
  EXPECT_THAT(outcome.stderr_output, StartsWith("moldau: " + std::string(expected_error)));
}

TEST(CommandLine, a_missing_or_unknown_command_lists_the_available_ones) {
  expect_usage_error({}, "missing command; available: server, dev, fault, topic,");
  expect_usage_error({"topics"}, "unknown command 'topics'; available: server,");
  expect_usage_error({"topic"}, "topic: missing command; available: create, list,");
  expect_usage_error({"group", "move"}, "group: unknown command 'move'; available: list,");
}

TEST(CommandLine, reports_a_missing_argument) {
  expect_usage_error({"topic", "create"},
                     "topic create: missing argument 'name'\n        See: moldau topic create --help\n");
  expect_usage_error({"produce"}, "produce: missing argument 'topic'\n");
  expect_usage_error({"directory", "move", "t"}, "directory move: missing argument 'partition'\n");
  expect_usage_error({"log", "salvage", "t-0"}, "log salvage: missing option --to\n");
  expect_usage_error({"topic", "list", "-b"}, "--bootstrap-server needs a value\n");
  expect_usage_error({"topic", "create", "t", "--set"}, "--set needs a value\n");
}

TEST(CommandLine, reports_the_first_unknown_argument) {
  expect_usage_error({"topic", "create", "t", "--color", "red"}, "topic create: unknown option --color\n");
  expect_usage_error({"topic", "create", "--color=red"}, "topic create: unknown option --color\n");
  expect_usage_error({"consume", "t", "-x"}, "consume: unknown option -x\n");
  expect_usage_error({"topic", "create", "t", "u"}, "topic create: unexpected argument 'u'\n");
}

void expect_advice(std::vector<const char*> args, const std::string& advice) {
  const Outcome outcome = run(std::move(args));
  EXPECT_EQ(outcome.exit_code, 2) << advice;
  EXPECT_THAT(outcome.stderr_output, HasSubstr("\n        " + advice));
}

TEST(CommandLine, suggests_a_similar_command_or_option) {
  expect_advice({"topics", "list"}, "Did you mean moldau topic?");
  expect_advice({"help", "topic", "lsit"}, "Did you mean moldau topic list?");
  expect_advice({"describe", "group", "g"}, "Did you mean moldau group describe?");
  expect_advice({"balance"}, "Did you mean moldau cluster balance?");
  expect_advice({"topic", "--list"}, "Did you mean moldau topic list?");
  expect_advice({"topic", "create", "t", "--partitons", "3"}, "Did you mean --partitions?");
  expect_advice({"topic", "list", "--jsno"}, "Did you mean --json?");
  expect_advice({"topic", "list", "-json"}, "Did you mean --json?");
  expect_advice({"topic", "list", "--color"}, "See: moldau topic list --help");
}

TEST(CommandLine, an_invalid_value_is_explained) {
  expect_usage_error({"consume", "t", "--offset", "abc"}, "invalid offset 'abc'\n");
  expect_usage_error({"consume", "t", "--count", "-1"}, "--count: -1 is too small\n");
  expect_usage_error({"directory", "move", "t", "first", "/d"}, "partition: 'first' is not a number\n");
  expect_usage_error({"topic", "create", "t", "-p", "0"}, "--partitions: 0 is out of range (1 to 1000000)\n");
  expect_usage_error({"topic", "create", "t", "-p", "many"}, "--partitions: 'many' is not a number\n");
  expect_usage_error({"produce", "t", "--rate", "0"}, "--rate: 0 is too small\n");
  expect_usage_error(
      {"log", "dump", "t-0", "--decode", "all"},
      "--decode: invalid value 'all'; expected one of auto, metadata, groups, transactions, shares, remote, none\n");
  expect_usage_error({"topic", "list", "-b", "a:1", "-b", "b:2"}, "--bootstrap-server was given more than once\n");
  expect_usage_error({"topic", "list", "--timeout", "soon"},
                     "invalid timeout 'soon'\n        Use --timeout 30s, 500ms or 2m\n");
}

TEST(CommandLine, an_invalid_broker_address_shows_the_expected_format) {
  expect_usage_error({"topic", "list", "-b", "http://127.0.0.1:9092"},
                     "invalid broker address 'http://127.0.0.1:9092': remove http://\n"
                     "        Use --bootstrap-server 127.0.0.1:9092\n");
  for (const char* invalid_address : {"host:", ":9092", "host:99999", "host:kafka", "::1:9092"})
    expect_usage_error(
        {"topic", "list", "-b", invalid_address},
        ("invalid broker address '" + std::string(invalid_address) + "'\n        Use --bootstrap-server host:port")
            .c_str());
  expect_usage_error({"topic", "list", "-b", ""}, "--bootstrap-server is empty\n");
}

TEST(CommandLine, reports_a_missing_directory) {
  for (const std::vector<const char*>& args :
       {std::vector<const char*>{"log", "salvage", "/nowhere/t-0", "--to", "/nowhere/u-0"},
        std::vector<const char*>{"log", "repair-index", "/nowhere/t-0"}})
    expect_usage_error(args, "/nowhere/t-0 is not a directory\n");
  expect_usage_error({"log", "dump", "/nowhere/t-0"}, "/nowhere/t-0 does not exist\n");
  expect_usage_error({"log", "verify", "/nowhere/t-0"}, "/nowhere/t-0 does not exist\n");
}

TEST(CommandLine, json_flag_prints_errors_as_one_line_of_json) {
  EXPECT_THAT(run({"topic", "lsit", "--json"}).stderr_output, HasSubstr("\"advice\":\"Did you mean"));
  const Outcome outcome = run({"--json", "topic", "create"});
  EXPECT_EQ(outcome.exit_code, 2);
  EXPECT_THAT(outcome.stderr_output, HasSubstr("\"message\":\"topic create: missing argument 'name'\""));
}

}  // namespace
}  // namespace moldau::cli
