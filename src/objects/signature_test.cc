#include "objects/signature.h"

#include <gtest/gtest.h>

#include "objects/time_formats.h"

namespace moldau::objects {
namespace {

// The examples of "Signature Calculations for the Authorization Header" in the Amazon S3 API Reference.
std::string example_signature(UnsignedRequest request) {
  request.headers["host"] = "examplebucket.s3.amazonaws.com";
  request.headers.emplace("x-amz-content-sha256", empty_sha256);
  const Credentials credentials{"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
  const std::string header = signed_headers(request, credentials, "us-east-1", 1'369'353'600'000)["authorization"];
  return header.substr(header.rfind('=') + 1);
}

TEST(Signature, MatchesThePublishedExamples) {
  EXPECT_EQ(example_signature({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}}),
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(example_signature(
                {"PUT",
                 uri_encode("/test$file.text", "/"),
                 {},
                 {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                  {"x-amz-storage-class", "REDUCED_REDUNDANCY"},
                  {"x-amz-content-sha256", "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072"}}}),
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  EXPECT_EQ(example_signature({"GET", "/", {{"lifecycle", ""}}}),
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543");
  EXPECT_EQ(example_signature({"GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}}),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

TEST(TimeFormats, AgreeWithEachOther) {
  EXPECT_EQ(to_basic_time(1'709'251'198'999), "20240229T235958Z");
  EXPECT_EQ(from_iso_time("2024-02-29T23:59:58.123Z"), 1'709'251'198'000);
  EXPECT_EQ(from_http_time("Thu, 29 Feb 2024 23:59:58 GMT"), 1'709'251'198'000);
  EXPECT_EQ(from_iso_time("2023-02-29T23:59:58Z"), std::nullopt);
  EXPECT_EQ(from_http_time(""), std::nullopt);
}

}  // namespace
}  // namespace moldau::objects
