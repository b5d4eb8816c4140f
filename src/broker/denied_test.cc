// A caller with no permissions gets the same responses as from Apache Kafka running StandardAuthorizer without ACLs
// (4.3.1, or 4.4.0 for APIs added in that release). testdata/denied.txt has one line per request: API, version, case
// name, request and response.
#include <gmock/gmock.h>

#include <boost/json/serialize.hpp>
#include <boost/json/value.hpp>
#include <fstream>
#include <set>

#include "protocol/json/message_types.h"
#include "protocol/messages/create_topics_request.h"
#include "protocol/messages/create_topics_response.h"
#include "protocol/messages/offset_commit_request.h"
#include "protocol/messages/offset_commit_response.h"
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
  Bytes answer;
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
  Case one;
  std::string request;
  std::string answer;
  while (file >> one.api >> one.version >> one.name >> request >> answer) {
    one.request = from_hex(request);
    one.answer = from_hex(answer);
    all.push_back(one);
  }
  return all;
}

// Error messages are compared only for successful responses and authorization failures.
bool counts(const boost::json::object& answer) {
  const auto code = static_cast<protocol::ErrorCode>(answer.at("errorCode").to_number<int16_t>());
  using enum protocol::ErrorCode;
  return code == none || code == topic_authorization_failed || code == group_authorization_failed ||
         code == cluster_authorization_failed;
}

// Sorts arrays, because their order in Kafka's responses depends on hash map iteration.
boost::json::value sorted(const boost::json::value& value) {
  if (const auto* object = value.if_object()) {
    boost::json::object out;
    for (const auto& [key, member] : *object)
      if (key != "errorMessage" || counts(*object)) out[key] = sorted(member);
    return out;
  }
  const auto* array = value.if_array();
  if (array == nullptr) return value;
  std::multiset<std::string> texts;
  for (const auto& member : *array) texts.insert(boost::json::serialize(sorted(member)));
  boost::json::array out;
  for (const std::string& text : texts) out.emplace_back(text);
  return out;
}

// Kafka's error message for some denials contains its request object.
bool names_kafkas_objects(const Bytes& kafkas_answer) {
  return as_text(kafkas_answer).find("Request Request(") != std::string_view::npos;
}

void drop_messages(boost::json::value& value) {
  if (auto* object = value.if_object()) {
    object->erase("errorMessage");
    for (auto& [key, member] : *object) drop_messages(member);
  } else if (auto* array = value.if_array()) {
    for (auto& member : *array) drop_messages(member);
  }
}

std::string described(const Case& one, const Bytes& answer) {
  const auto* type = protocol::find_message_type(one.api + "Response");
  protocol::Reader reader(answer);
  reader.int32();
  const auto key = load_be<int16_t>(one.request.data());
  if (protocol::find_api(key)->response_header_version(one.version) >= 1) reader.unsigned_varint();
  auto json = type->decode_to_json(reader, one.version);
  if (names_kafkas_objects(one.answer) && json) drop_messages(*json);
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
  if (text != nullptr && !protocol::invalid_topic_name(*text)) names.emplace(*text);
}

std::set<std::string> names_in(const Case& one) {
  protocol::Reader reader(one.request);
  const int16_t key = reader.int16();
  reader.int16();
  reader.int32();
  reader.nullable_string(false, true);
  if (protocol::find_api(key)->request_header_version(one.version) >= 2) reader.unsigned_varint();
  const auto json = protocol::find_message_type(one.api + "Request")->decode_to_json(reader, one.version);
  std::set<std::string> names;
  if (json) add_names(*json, names);
  return names;
}

// Creates a topic and a group with a committed offset for every name that appears in a request.
task<void> make_all_that_is_named(TestBroker& broker) {
  std::set<std::string> names;
  for (const Case& one : cases()) names.merge(names_in(one));
  EXPECT_GT(names.size(), 20U);
  for (const std::string& name : names) {
    protocol::CreateTopicsRequest creating;
    auto& topic = creating.topics.emplace_back();
    topic.name = name;
    topic.num_partitions = topic.replication_factor = 1;
    co_await broker.ask<protocol::CreateTopicsResponse>(creating);
    protocol::OffsetCommitRequest committing;
    committing.group_id = name;
    committing.topics.emplace_back().name = name;
    committing.topics.back().partitions.emplace_back().committed_offset = 5;
    co_await broker.ask<protocol::OffsetCommitResponse>(committing, 9);
  }
}

// The responses were recorded from a Kafka cluster with share groups and streams groups disabled.
task<void> disable_newer_groups(TestBroker& broker) {
  protocol::UpdateFeaturesRequest request;
  for (const char* feature : {"share.version", "streams.version"}) {
    auto& update = request.feature_updates.emplace_back();
    update.feature = feature;
    update.max_version_level = 0;
    update.upgrade_type = 2;  // safe downgrade
  }
  EXPECT_EQ((co_await broker.ask<protocol::UpdateFeaturesResponse>(request)).error_code, protocol::ErrorCode::none);
}

task<void> ask_all(TestBroker& broker) {
  co_await disable_newer_groups(broker);
  broker.broker().cluster_id = "TW9sZGF1TW9sZGF1TW9sZA";  // the id of the recorded Kafka cluster
  deny_everything(broker.broker());
  for (const Case& one : cases()) {
    const Bytes answer = co_await broker.ask_frame(one.request);
    EXPECT_EQ(described(one, answer), described(one, one.answer))
        << one.api << " version " << one.version << ", " << one.name;
  }
}

TEST(DeniedCaller, gets_the_same_responses_as_from_kafka) { with_broker(ask_all); }

// None of the requested topics and groups existed in the recorded Kafka cluster.
task<void> ask_all_about_what_exists(TestBroker& broker) {
  co_await make_all_that_is_named(broker);
  co_await ask_all(broker);
}
TEST(DeniedCaller, cannot_detect_whether_resources_exist) { with_broker(ask_all_about_what_exists); }

// With share groups enabled, responses also must not depend on whether the groups and topics exist.
TEST(DeniedCaller, cannot_detect_whether_share_groups_exist) {
  const auto ask = [](TestBroker& broker, std::vector<std::string>& answers) -> task<void> {
    deny_everything(broker.broker());
    for (const Case& one : cases())
      if (one.api.contains("Share")) answers.push_back(described(one, co_await broker.ask_frame(one.request)));
  };
  std::vector<std::string> of_none, of_all;
  with_broker([&](TestBroker& broker) { return ask(broker, of_none); });
  with_broker([&](TestBroker& broker) -> task<void> {
    co_await make_all_that_is_named(broker);
    co_await ask(broker, of_all);
  });
  EXPECT_GE(of_none.size(), 10U);
  EXPECT_EQ(of_none, of_all);
}

task<void> ask_as_a_node(TestBroker& broker) {
  deny_everything(broker.broker());
  broker.client().role = ListenerRole::controller;
  broker.client().listener_name = "CONTROLLER";
  int asked = 0;
  for (const security::AccessLine& line : security::access_table) {
    const auto is_of_nodes = [](const security::Check& check) {
      return check.operation == security::Operation::cluster_action;
    };
    const auto key = static_cast<int16_t>(line.api);
    const broker::ApiHandler& handler = broker::find_handler(key, ListenerRole::controller);
    if (handler.handle == nullptr || line.checks.empty() || !std::ranges::all_of(line.checks, is_of_nodes)) continue;
    const protocol::ApiInfo& api = protocol::api_info(line.api);
    ++asked;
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
    const Case one{
        .api = std::string(api.name), .version = version, .name = {}, .request = writer.take(), .answer = {}};
    EXPECT_THAT(described(one, co_await broker.ask_frame(one.request)), ::testing::HasSubstr("\"errorCode\":31"))
        << api.name;
  }
  EXPECT_GT(asked, 10);
}
TEST(DeniedCaller, cannot_call_cluster_action_apis) { with_broker(ask_as_a_node); }

TEST(DeniedCaller, is_covered_for_every_api_that_is_served) {
  std::set<std::string> shown;
  for (const Case& one : cases()) shown.insert(one.api);
  for (const security::AccessLine& line : security::access_table) {
    const auto& handler = broker::find_handler(static_cast<int16_t>(line.api), broker::ListenerRole::broker);
    if (handler.handle != nullptr && !line.checks.empty())
      EXPECT_TRUE(shown.contains(handler.name)) << handler.name << " has no case in denied.txt";
  }
}

// A handler fails to compile if its API has no access table entry. This test covers the APIs without a handler.
TEST(AccessTable, has_an_entry_for_every_api) {
  for (const protocol::ApiInfo& api : protocol::api_table())
    EXPECT_EQ(std::ranges::count(security::access_table, api.key, &security::AccessLine::api), 1) << api.name;
}

}  // namespace
}  // namespace moldau::broker
