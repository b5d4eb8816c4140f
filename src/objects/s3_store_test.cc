// What real servers do not readily show. tests/clients/tiers/test_object_stores.py covers the rest.
#include "objects/s3_store.h"

#include "objects/contract_for_test.h"
#include "objects/s3_address.h"
#include "objects/test_machine.h"
#include "objects/test_transfers.h"

namespace moldau::objects {
namespace {

using contract::fails_with;
using runtime::task;
using testing::HasSubstr;

std::string error_xml(std::string_view code, std::string_view message = "") {
  return fmt::format("<Error><Code>{}</Code><Message>{}</Message></Error>", code, message);
}

struct ScriptedS3 : testing::Test, TestMachine {
  void with_store(const std::function<task<void>(ObjectStore&)>& body) {
    run([&](runtime::Environment& environment) -> task<void> {
      const StorePtr store = open_s3_store(environment, transfers, config);
      co_await body(*store);
      counts = store->request_counts();
    });
  }
  store_result<Bytes> get(ByteRange range) {
    store_result<Bytes> bytes;
    with_store([&](ObjectStore& store) -> task<void> { bytes = co_await store.get("key", range); });
    return bytes;
  }
  store_result<Listing> list() {
    store_result<Listing> listing;
    with_store([&](ObjectStore& store) -> task<void> { listing = co_await store.list("", ListDepth::recursive); });
    return listing;
  }
  void respond_with_page(std::string_view key, std::string_view token) {
    transfers.respond(200, fmt::format("<ListBucketResult><Contents><Key>{}</Key><Size>1</Size><LastModified>"
                                       "2024-01-01T00:00:00Z</LastModified></Contents><IsTruncated>{}</IsTruncated>"
                                       "<NextContinuationToken>{}</NextContinuationToken></ListBucketResult>",
                                       key, !token.empty(), token));
  }

  ScriptedTransfers transfers;
  metadata::RemoteStoreConfig config{
      .bucket = "b", .prefix = "p/", .access_key_id = "id", .secret_access_key = "a-long-secret-key"};
  RequestCounts counts;
};

TEST(BucketAddress, ChoosesTheStyle) {
  const auto url = [](const metadata::RemoteStoreConfig& config, const std::string& region = "eu-west-1") {
    const BucketAddress address = bucket_address(config, region);
    return address.scheme + address.host + address.path;
  };
  EXPECT_EQ(url({.bucket = "b"}), "https://b.s3.eu-west-1.amazonaws.com");
  EXPECT_EQ(url({.bucket = "a.b"}, "cn-north-1"), "https://s3.cn-north-1.amazonaws.com.cn/a.b");
  EXPECT_EQ(url({.bucket = "b", .endpoint = "http://[::1]:9000/"}), "http://[::1]:9000/b");
  EXPECT_EQ(url({.bucket = "b", .endpoint = "https://host", .is_path_style = false}), "https://b.host");
}

TEST_F(ScriptedS3, SendsASignedChecksumAndNeedsAnETag) {
  transfers.respond(200, "", {{"etag", "x"}});
  transfers.respond(200, "<html>");
  with_store([](ObjectStore& store) -> task<void> {
    co_await contract::put(store, "a b", "abc");
    const auto written = co_await store.put("key", Bytes());
    EXPECT_TRUE(fails_with(ErrorKind::misconfigured, written, "no ETag"));
  });
  EXPECT_THAT(transfers.requests[0], HasSubstr("PUT https://b.s3.us-east-1.amazonaws.com/p/a%20b\n"));
  EXPECT_THAT(transfers.requests[0], HasSubstr("content-md5: kAFQmDzST7DWlj99KOF/cg=="));
  EXPECT_THAT(transfers.requests[0], HasSubstr("SignedHeaders=content-md5;"));
}

TEST_F(ScriptedS3, TrustsContentRangeAndNotTheStatus) {
  transfers.respond(200, "234", {{"content-range", "bytes 2-4/10"}});
  EXPECT_EQ(get({2, 3}).value(), to_bytes("234"));
  transfers.respond(200, "012", {{"content-length", "3"}});
  EXPECT_EQ(get({2, 3}).value(), to_bytes("2"));
  transfers.respond(206, "23", {{"content-range", "bytes 2-4/10"}});
  transfers.respond(206, "23", {{"content-range", "bytes 2-3/10"}});
  transfers.respond(206, "012", {{"content-range", "bytes 0-2/10"}});
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, get({2, 3}), "answered bytes=2-4"));
}

TEST_F(ScriptedS3, RepeatsOnlyPassingFailures) {
  transfers.respond(503, error_xml("SlowDown"));
  transfers.respond(400, error_xml("ExpiredToken"));
  transfers.respond(416);
  EXPECT_TRUE(contract::succeeds(get({0, 1})));
  EXPECT_EQ(std::pair(counts.gets, counts.failures), std::pair(3UL, 2UL));
  transfers.respond(403, error_xml("AccessDenied"));
  EXPECT_TRUE(fails_with(ErrorKind::misconfigured, get({0, 1}), "s3:ListBucket"));
  EXPECT_EQ(counts.gets, 1);
}

TEST_F(ScriptedS3, ExplainsErrors) {
  transfers.respond(301, error_xml("PermanentRedirect"), {{"x-amz-bucket-region", "eu-north-1"}});
  EXPECT_TRUE(fails_with(ErrorKind::misconfigured, get({0, 1}), "moldau.remote.store.region=eu-north-1"));
  transfers.respond(403, error_xml("RequestTimeTooSkewed"), {{"date", "Fri, 24 May 2013 00:00:00 GMT"}});
  EXPECT_TRUE(fails_with(ErrorKind::misconfigured, get({0, 1}), "s ahead of the store's"));
  transfers.respond(404, "<html>Not Found</html>");
  EXPECT_TRUE(fails_with(ErrorKind::misconfigured, get({0, 1}), "moldau.remote.store.endpoint"));
  transfers.respond(507, error_xml("XMinioStorageFull"));
  EXPECT_TRUE(fails_with(ErrorKind::full, get({0, 1}), "cannot read s3://b/p/key: HTTP status 507"));
  transfers.respond(403, error_xml("AccessDenied", "not\na-long-secret-key"));
  EXPECT_TRUE(fails_with(ErrorKind::misconfigured, get({0, 1}), "(not [hidden])"));
}

TEST_F(ScriptedS3, SortsPagesAndNeverReturnsAPartialListing) {
  respond_with_page("p/z", "a/=");
  respond_with_page("p/a", "");
  const Listing listing = list().value();
  ASSERT_EQ(listing.objects.size(), 2);
  EXPECT_EQ(listing.objects[0].key, "a");
  EXPECT_THAT(transfers.requests[1], HasSubstr(".com/?continuation-token=a%2F%3D&"));

  respond_with_page("p/a", "next");
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, list(), "connection refused"));
  respond_with_page("p/a", "same");
  respond_with_page("p/a", "same");
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, list(), "loop"));
  respond_with_page("other/a", "");
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, list(), "invalid object"));
  transfers.respond(200, "<ListBucketResult><Contents>");
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, list(), "not a listing"));
}

}  // namespace
}  // namespace moldau::objects
