// A caller with no permissions gets the same responses as from Apache Kafka running StandardAuthorizer without ACLs
// (4.3.1, or 4.4.0 for APIs added in that release). testdata/denied.txt has one line per request: API, version, case
// name, request and response.
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <fstream>
#include <set>

#include "protocol/json/message_types.h"
#include "protocol/messages/backup_round_request.h"
#include "protocol/messages/backup_round_response.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/manage_backup_request.h"
#include "protocol/messages/manage_backup_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
#include "protocol/messages/restore_records_request.h"
#include "protocol/messages/restore_records_response.h"
#include "protocol/messages/update_features_request.h"
#include "protocol/messages/update_features_response.h"
#include "protocol/topic_name.h"
#include "security/rule_authorizer_for_test.h"
#include "server/node_for_test.h"

namespace moldau::broker {

using namespace server;

namespace {

using protocol::ApiKey;
using runtime::task;

struct Case {
  std::string api;
  int16_t version = 0;
  std::string name;
  Bytes request;
  Bytes response;
};

Bytes from_hex(const std::string& text) {
  Bytes bytes;
  for (size_t i = 0; i + 1 < text.size(); i += 2)
    bytes.push_back(static_cast<std::byte>(std::stoi(text.substr(i, 2), nullptr, 16)));
  return bytes;
}

std::vector<Case> cases() {
  std::ifstream file(std::string(MOLDAU_SOURCE_DIR) + "/src/broker/testdata/denied.txt");
  std::vector<Case> all;
  Case test_case;
  std::string request;
  std::string response;
  while (file >> test_case.api >> test_case.version >> test_case.name >> request >> response) {
    test_case.request = from_hex(request);
    test_case.response = from_hex(response);
    all.push_back(test_case);
  }
  return all;
}

// Error messages are compared only for successful responses and authorization failures.
bool should_compare_message(const boost::json::object& response) {
  const auto code = static_cast<protocol::ErrorCode>(response.at("errorCode").to_number<int16_t>());
  using enum protocol::ErrorCode;
  return code == none || code == topic_authorization_failed || code == group_authorization_failed ||
         code == cluster_authorization_failed;
}

// Sorts arrays, because their order in Kafka's responses depends on hash map iteration.
boost::json::value sorted(const boost::json::value& value) {
  if (const auto* object = value.if_object()) {
    boost::json::object out;
    for (const auto& [key, member] : *object)
      if (key != "errorMessage" || should_compare_message(*object)) out[key] = sorted(member);
    return out;
  }
  const auto* array = value.if_array();
  if (array == nullptr) return value;
  std::multiset<std::string> serialized;
  for (const auto& member : *array) serialized.insert(boost::json::serialize(sorted(member)));
  boost::json::array out;
  for (const std::string& text : serialized) out.emplace_back(text);
  return out;
}

// For some authorization failures, Kafka's error message contains a dump of its Java request object, so the message
// cannot be compared.
bool contains_request_dump(const Bytes& kafka_response) {
  return as_text(kafka_response).find("Request Request(") != std::string_view::npos;
}

void drop_messages(boost::json::value& value) {
  if (auto* object = value.if_object()) {
    object->erase("errorMessage");
    for (auto& [key, member] : *object) drop_messages(member);
  } else if (auto* array = value.if_array()) {
    for (auto& member : *array) drop_messages(member);
  }
}

std::string normalized_response(const Case& test_case, const Bytes& response) {
  const auto* type = protocol::find_message_type(test_case.api + "Response");
  protocol::Reader reader(response);
  reader.int32();
  const auto key = load_be<int16_t>(test_case.request.data());
  if (protocol::find_api(key)->response_header_version(test_case.version) >= 1) reader.unsigned_varint();
  auto json = type->decode_to_json(reader, test_case.version);
  if (contains_request_dump(test_case.response) && json) drop_messages(*json);
  return json ? boost::json::serialize(sorted(*json)) : "not decodable";
}

void deny_everything(broker::Broker& broker) {
  for (auto& shard : broker.shards) shard->authorizer = std::make_unique<security::RuleAuthorizer>();
}

// Collects every string in the request that is a valid topic name.
void add_names(const boost::json::value& request, std::set<std::string>& names) {
  if (const auto* object = request.if_object())
    for (const auto& [key, member] : *object) add_names(member, names);
  if (const auto* array = request.if_array())
    for (const auto& member : *array) add_names(member, names);
  const auto* text = request.if_string();
  if (text != nullptr && !protocol::topic_name_error(*text)) names.emplace(*text);
}

std::set<std::string> names_in(const Case& test_case) {
  protocol::Reader reader(test_case.request);
  const int16_t key = reader.int16();
  reader.int16();
  reader.int32();
  reader.nullable_string(false, true);
  if (protocol::find_api(key)->request_header_version(test_case.version) >= 2) reader.unsigned_varint();
  const auto json = protocol::find_message_type(test_case.api + "Request")->decode_to_json(reader, test_case.version);
  std::set<std::string> names;
  if (json) add_names(*json, names);
  return names;
}

// Creates a topic and a group with a committed offset for every name that appears in a request.
task<void> create_referenced_resources(TestBroker& broker) {
  std::set<std::string> names;
  for (const Case& test_case : cases()) names.merge(names_in(test_case));
  EXPECT_GT(names.size(), 20U);
  for (const std::string& name : names) {
    protocol::CreateTopicsRequest create_request;
    auto& topic = create_request.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = topic.replication_factor = 1;
    co_await broker.send<protocol::CreateTopicsResponse>(create_request);
    protocol::OffsetCommitRequest commit_request;
    commit_request.group_id = name;
    commit_request.topics.emplace_back().name = name;
    commit_request.topics.back().partitions.emplace_back().committed_offset = 5;
    co_await broker.send<protocol::OffsetCommitResponse>(commit_request, 9);
  }
}

// The responses were recorded from a Kafka cluster with share groups and streams groups disabled.
task<void> disable_share_and_streams_groups(TestBroker& broker) {
  protocol::UpdateFeaturesRequest request;
  for (const char* feature : {"share.version", "streams.version"}) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = feature;
    update.max_version_level = 0;
    update.upgrade_type = 2;  // safe downgrade
  }
  EXPECT_EQ((co_await broker.send<protocol::UpdateFeaturesResponse>(request)).error_code, protocol::ErrorCode::none);
}

task<void> check_all_cases(TestBroker& broker) {
  co_await disable_share_and_streams_groups(broker);
  broker.broker().cluster_id = "TW9sZGF1TW9sZGF1TW9sZA";  // the id of the recorded Kafka cluster
  deny_everything(broker.broker());
  for (const Case& test_case : cases()) {
    const Bytes response = co_await broker.send_frame(test_case.request);
    EXPECT_EQ(normalized_response(test_case, response), normalized_response(test_case, test_case.response))
        << test_case.api << " version " << test_case.version << ", " << test_case.name;
  }
}

TEST(DeniedCaller, gets_the_same_responses_as_from_kafka) { with_broker(check_all_cases); }

// None of the requested topics and groups existed in the recorded Kafka cluster. If the responses still match after
// these resources are created, the responses do not reveal whether they exist.
task<void> check_with_existing_resources(TestBroker& broker) {
  co_await create_referenced_resources(broker);
  co_await check_all_cases(broker);
}
TEST(DeniedCaller, cannot_detect_whether_resources_exist) { with_broker(check_with_existing_resources); }

// With share groups enabled, responses also must not depend on whether the groups and topics exist.
TEST(DeniedCaller, cannot_detect_whether_share_groups_exist) {
  const auto collect = [](TestBroker& broker, std::vector<std::string>& responses) -> task<void> {
    deny_everything(broker.broker());
    for (const Case& test_case : cases())
      if (test_case.api.contains("Share"))
        responses.push_back(normalized_response(test_case, co_await broker.send_frame(test_case.request)));
  };
  std::vector<std::string> without_resources, with_resources;
  with_broker([&](TestBroker& broker) { return collect(broker, without_resources); });
  with_broker([&](TestBroker& broker) -> task<void> {
    co_await create_referenced_resources(broker);
    co_await collect(broker, with_resources);
  });
  EXPECT_GE(without_resources.size(), 10U);
  EXPECT_EQ(without_resources, with_resources);
}

task<void> check_cluster_action_apis(TestBroker& broker) {
  deny_everything(broker.broker());
  broker.client().role = ListenerRole::controller;
  broker.client().listener_name = "CONTROLLER";
  int checked_apis = 0;
  for (const security::ApiAccessChecks& line : security::access_table) {
    const auto is_cluster_action = [](const security::Check& check) {
      return check.operation == security::Operation::cluster_action;
    };
    const auto key = static_cast<int16_t>(line.api);
    const broker::ApiHandler& handler = broker::find_handler(key, ListenerRole::controller);
    if (handler.handle == nullptr || line.checks.empty() || !std::ranges::all_of(line.checks, is_cluster_action))
      continue;
    const protocol::ApiInfo& api = protocol::api_info(line.api);
    ++checked_apis;
    const int16_t version = handler.versions.max;
    const auto* type = protocol::find_message_type(std::string(api.name) + "Request");
    protocol::Writer writer;
    writer.int16(key);
    writer.int16(version);
    writer.int32(7);
    writer.nullable_string(std::string("test"), false, true);
    if (api.request_header_version(version) >= 2) writer.unsigned_varint(0);
    void* const request = type->create();
    type->write_fields(writer, request, version);
    type->destroy(request);
    const Case test_case{
        .api = std::string(api.name), .version = version, .name = {}, .request = writer.take(), .response = {}};
    EXPECT_THAT(normalized_response(test_case, co_await broker.send_frame(test_case.request)),
                ::testing::HasSubstr("\"errorCode\":31"))
        << api.name;
  }
  EXPECT_GT(checked_apis, 10);
}
TEST(DeniedCaller, cannot_call_cluster_action_apis) { with_broker(check_cluster_action_apis); }

// Apache Kafka has no responses to compare these with.
TEST(DeniedCaller, cannot_use_the_backup) {
  with_broker([](TestBroker& broker) -> task<void> {
    constexpr auto denied = protocol::ErrorCode::cluster_authorization_failed;
    deny_everything(broker.broker());
    EXPECT_EQ((co_await broker.send<protocol::BackupRoundResponse>(protocol::BackupRoundRequest{})).error_code, denied);
    EXPECT_EQ((co_await broker.send<protocol::RestoreRecordsResponse>(protocol::RestoreRecordsRequest{})).error_code,
              denied);
    for (int8_t action = -1; action < 5; ++action)
      EXPECT_EQ((co_await broker.send<protocol::ManageBackupResponse>(protocol::ManageBackupRequest{.action = action}))
                    .error_code,
                denied);
  });
}

TEST(DeniedCaller, cannot_use_mirrors) {
  with_broker([](TestBroker& broker) -> task<void> {
    constexpr auto denied = protocol::ErrorCode::cluster_authorization_failed;
    deny_everything(broker.broker());
    EXPECT_EQ((co_await broker.send<protocol::AlterMirrorResponse>(protocol::AlterMirrorRequest{})).error_code, denied);
    for (const bool syncs_first : {false, true})
      EXPECT_EQ((co_await broker.send<protocol::DescribeMirrorsResponse>(
                     protocol::DescribeMirrorsRequest{.syncs_first = syncs_first}))
                    .error_code,
                denied);
  });
}

TEST(DeniedCaller, every_served_api_has_a_recorded_case) {
  std::set<std::string> covered;
  for (const Case& test_case : cases()) covered.insert(test_case.api);
  for (const security::ApiAccessChecks& line : security::access_table) {
    const auto& handler = broker::find_handler(static_cast<int16_t>(line.api), broker::ListenerRole::broker);
    if (handler.handle != nullptr && !line.checks.empty() &&
        static_cast<int16_t>(line.api) < protocol::first_own_api_key)
      EXPECT_TRUE(covered.contains(handler.name)) << handler.name << " has no case in denied.txt";
  }
}

// A handler fails to compile if its API has no access table entry. This test covers the APIs without a handler.
TEST(AccessTable, has_an_entry_for_every_api) {
  for (const protocol::ApiInfo& api : protocol::api_table())
    EXPECT_EQ(std::ranges::count(security::access_table, api.key, &security::ApiAccessChecks::api), 1) << api.name;
}

}  // namespace
}  // namespace moldau::broker
