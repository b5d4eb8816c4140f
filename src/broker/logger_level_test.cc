// BROKER_LOGGER: clients read and change the log level of the process.
#include "base/log.h"
#include "protocol/messages/describe_configs_request.h"
#include "protocol/messages/describe_configs_response.h"
#include "protocol/messages/incremental_alter_configs_request.h"
#include "protocol/messages/incremental_alter_configs_response.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using namespace protocol;
using runtime::task;

constexpr int8_t broker_logger = 8;
constexpr int8_t op_set = 0;
constexpr int8_t op_delete = 1;

task<ErrorCode> alter_level(TestBroker& broker, int8_t operation, std::string level, bool validate_only = false) {
  IncrementalAlterConfigsRequest request;
  request.validate_only = validate_only;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = broker_logger;
  resource.resource_name = "1";
  auto& config = resource.configs.emplace_back();
  config.name = "root";
  config.config_operation = operation;
  config.value = std::move(level);
  co_return (co_await broker.send<IncrementalAlterConfigsResponse>(request)).responses.at(0).error_code;
}

task<std::string> describe_log_level(TestBroker& broker) {
  DescribeConfigsRequest request;
  auto& resource = request.resources.emplace_back();
  resource.resource_type = broker_logger;
  resource.resource_name = "1";
  resource.configuration_keys.reset();
  co_return (co_await broker.send<DescribeConfigsResponse>(request)).results.at(0).configs.at(0).value.value_or("");
}

task<void> logger_level_scenario(TestBroker& broker) {
  const LogLevel before = log_level();
  EXPECT_EQ(co_await describe_log_level(broker), "INFO");
  EXPECT_EQ(co_await alter_level(broker, op_set, "ERROR", true), ErrorCode::none);
  EXPECT_EQ(co_await describe_log_level(broker), "INFO") << "validate_only must not change the level";
  EXPECT_EQ(co_await alter_level(broker, op_set, "ERROR"), ErrorCode::none);
  EXPECT_EQ(log_level(), LogLevel::error);
  EXPECT_EQ(co_await describe_log_level(broker), "ERROR");
  EXPECT_EQ(co_await alter_level(broker, op_set, "FATAL"), ErrorCode::none);
  EXPECT_EQ(log_level(), LogLevel::off);
  EXPECT_EQ(co_await describe_log_level(broker), "FATAL");
  EXPECT_EQ(co_await alter_level(broker, op_set, "LOUD"), ErrorCode::invalid_config);
  EXPECT_EQ(co_await alter_level(broker, op_delete, ""), ErrorCode::invalid_request);
  EXPECT_EQ(co_await describe_log_level(broker), "FATAL");
  set_log_level(before);
}

TEST(LoggerLevel, can_be_read_and_changed_by_clients) { with_broker(logger_level_scenario); }

}  // namespace
}  // namespace moldau::broker
