#include "serde/record_codec.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>

#include "serde/schema_for_test.h"

namespace moldau::serde {
namespace {

using HeaderList = std::vector<std::pair<std::string, std::optional<Bytes>>>;

constexpr const char* string_schema = R"({"id":1,"schema":"\"string\""})";

class Codec : public testing::Test {
 protected:
  RecordCodec& codec() {
    const auto fetch = [this](const runtime::TransferRequest& request) -> runtime::TransferResult {
      requests_.push_back(request);
      now_ms_ += std::min(delay_ms_, request.timeout_ms);
      if (delay_ms_ > request.timeout_ms || request.url.starts_with("http://down"))
        return fail(runtime::TransferError{.message = "timeout"});
      const auto found = responses_.find(request.url.substr(request.url.find('/', 7)));
      if (found == responses_.end()) return runtime::TransferResponse{404, {}, to_bytes(R"({"error_code":40403})")};
      return runtime::TransferResponse{200, {}, to_bytes(found->second)};
    };
    if (!codec_) codec_.emplace(options_, Dependencies{fetch, [this] { return now_ms_; }});
    return *codec_;
  }

  std::string show(std::string_view hex, const HeaderList& headers = {}, Side side = Side::value) {
    const Bytes bytes = from_hex(hex);
    const Decoded result = codec().decode("orders", side, bytes, headers);
    return !result.json.empty() ? result.json : !result.error.empty() ? result.error : guess_json(result).value_or("");
  }

  std::string produce(const std::string& choice, std::string_view json) {
    const auto encoder = codec().make_encoder("orders", Side::value, {.schema = choice}, false);
    return encoder ? to_hex(encoder->encode(json).value()) : encoder.error();
  }

  CodecOptions options_{.registry = {.url = "http://registry"}};
  std::map<std::string, std::string> responses_{{"/schemas/ids/1", string_schema}};
  std::vector<runtime::TransferRequest> requests_;
  int64_t now_ms_ = 0;
  int64_t delay_ms_ = 0;
  std::optional<RecordCodec> codec_;
};

TEST_F(Codec, reads_every_framing) {
  const std::string guid = "123e4567e89b12d3a456426614174000";
  responses_["/schemas/guids/123e4567-e89b-12d3-a456-426614174000"] =
      R"({"schemaType":"PROTOBUF","schema":"syntax='proto3'; message A {} message B { string b = 1; }"})";
  EXPECT_EQ(show("000000000106666967"), R"("fig")");
  EXPECT_EQ(show("00000000000000000106666967"), R"("fig")");
  EXPECT_EQ(show("0a0178", {{"__value_schema_id", from_hex("01" + guid + "0202")}}), R"({"b":"x"})");
  const HeaderList for_key{{"apicurio.key.contentId", from_hex("0000000000000001")}};
  EXPECT_EQ(show("06666967", for_key, Side::key), R"("fig")");
  EXPECT_EQ(show("06666967", for_key, Side::value), "");
}

TEST_F(Codec, translates_apicurios_global_ids) {
  options_.registry.url = "http://registry/apis/ccompat/v7/";
  responses_ = {{"/apis/registry/v3/search/versions?globalId=11", R"({"versions":[{"contentId":1}]})"},
                {"/apis/ccompat/v7/schemas/ids/1", string_schema}};
  EXPECT_EQ(show("00000000000000000b06666967"), R"("fig")");
}

TEST_F(Codec, shows_what_it_can_without_a_registry) {
  options_ = {};
  EXPECT_EQ(show("0000000006"
                 "00"
                 "0a03666967"),
            R"({"1":"fig"})");
  EXPECT_EQ(show("0000000004"
                 "7b207d"),
            "{}");
  EXPECT_EQ(show("0a03666967"), R"({"1":"fig"})");
  EXPECT_EQ(show(to_hex(as_bytes("hi"))), "");  // also a valid message
  const Bytes avro = from_hex("000000000706666967");
  EXPECT_EQ(describe_schema(codec().decode("orders", Side::value, avro, {})), R"({"id":7})");
}

TEST_F(Codec, applies_the_schema_of_a_connect_envelope) {
  const std::string envelope =
      R"({"schema":{"type":"struct","fields":[{"field":"day","name":"org.apache.kafka.connect.data.Date"},)"
      R"({"field":"sum","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"2"}}]},)"
      R"("payload":{"day":20813,"sum":"BNI=","id":12345678901234567890}})";
  EXPECT_EQ(show(to_hex(as_bytes(envelope))), R"({"day":"2026-12-26","sum":"12.34","id":12345678901234567890})");
}

TEST_F(Codec, fetches_each_reference_once_even_in_a_cycle) {
  const std::string references = R"("references":[{"name":"F","subject":"a/f","version":2}])";
  responses_["/schemas/ids/2"] = fmt::format(R"({{"schema":"\"F\"",{}}})", references);
  responses_["/subjects/a%2Ff/versions/2?deleted=true"] =
      fmt::format(R"({{"schema":"{{\"type\":\"fixed\",\"name\":\"F\",\"size\":1}}",{}}})", references);
  for (int i = 0; i < 3; ++i) EXPECT_EQ(show("0000000002ff"), R"("/w==")");
  EXPECT_EQ(requests_.size(), 2);
}

TEST_F(Codec, a_small_record_gets_a_small_limit) {
  responses_["/schemas/ids/2"] = R"({"schema":"{\"type\":\"array\",\"items\":\"null\"}"})";
  EXPECT_THAT(show("000000000280897a00"), HasSubstr("expands to more than 1.0 MiB"));  // a million nulls
}

TEST_F(Codec, waits_for_a_slow_registry_once_and_asks_again_later) {
  delay_ms_ = 60'000;
  for (int id = 1; id < 100; ++id)
    EXPECT_EQ(show(fmt::format("00{:08x}00", id)), "the registry at http://registry is unreachable: timeout");
  EXPECT_EQ(now_ms_, 5'000);
  delay_ms_ = 0;
  now_ms_ += 30'000;
  EXPECT_EQ(show("000000000100"), R"("")");
}

TEST_F(Codec, keys_that_look_like_frames_neither_flood_the_registry_nor_block_the_values) {
  EXPECT_EQ(show("000000010000", {}, Side::key), "the registry has no schema with id 256");
  for (int id = 1000; id < 2000; ++id) (void)show(fmt::format("00{:08x}00", id), {}, Side::key);
  EXPECT_EQ(requests_.size(), 50);
  EXPECT_EQ(show("000000000100"), R"("")");
}

TEST_F(Codec, tries_the_next_url_and_never_shows_a_password) {
  options_.registry.url = "http://ann:p%40ss@down, http://ann:p%40ss@registry";
  EXPECT_EQ(show("000000000100"), R"("")");
  EXPECT_EQ(requests_.back().url, "http://registry/schemas/ids/1");
  EXPECT_EQ(requests_.back().headers.back(), "Authorization: Basic YW5uOnBAc3M=");
  for (const char* url : {"registry:8081", "http://ann:12/secret@registry", "http://ann:p@secret@registry"})
    EXPECT_FALSE(check_registry_url(url).error().contains("secret")) << url;
}

TEST_F(Codec, encodes_by_id_or_subject) {
  responses_["/subjects/orders-value/versions/latest"] = string_schema;
  responses_["/subjects/other/versions/3"] = string_schema;
  for (const char* choice : {"latest", "1", "orders-value", "other:3"})
    EXPECT_EQ(produce(choice, R"("fig")"), "000000000106666967") << choice;
  EXPECT_EQ(produce("other:4", ""), "the registry has no version 4 of subject other");
  EXPECT_EQ(produce("/etc/x.avsc", ""), "the registry has no subject /etc/x.avsc");
}

TEST_F(Codec, uses_a_directory_for_bare_and_framed_records) {
  std::string directory = testing::TempDir() + "schemas-XXXXXX";
  ASSERT_NE(mkdtemp(directory.data()), nullptr);
  std::ofstream(directory + "/orders-value.avsc")
      << R"({"type":"record","name":"O","fields":[{"name":"a","type":"shop.Flag"}]})";
  std::ofstream(directory + "/Flag.avsc") << R"({"type":"enum","name":"shop.Flag","symbols":["ON"]})";
  options_ = {.directory = directory};
  EXPECT_EQ(show("00"), R"({"a":"ON"})");
  EXPECT_EQ(show("000000000900"), R"({"a":"ON"})");
  EXPECT_EQ(show("02"), "it does not fit orders-value.avsc: at .a: the enum has no symbol 1");
  EXPECT_EQ(show("02", {}, Side::key), "");
  EXPECT_EQ(produce("latest", R"({"a":"ON"})"), "00");
  std::ofstream(directory + "/orders-key.avsc")
      << R"({"type":"record","name":"K","fields":[{"name":"a","type":"long"},{"name":"b","type":"string"}]})";
  now_ms_ += 5'000;
  EXPECT_EQ(show("000a7878780000", {}, Side::key),
            R"({"a":0,"b":"xxx\u0000\u0000"})");  // it would also fit after a frame
  std::filesystem::remove_all(directory);
}

}  // namespace
}  // namespace moldau::serde
