#include "objects/s3_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "objects/content_md5.h"
#include "objects/s3_client.h"
#include "objects/s3_responses.h"

namespace moldau::objects {
namespace {

using runtime::task;
using runtime::TransferResponse;

constexpr uint64_t max_object_bytes = 5ULL << 30;  // of one PUT
constexpr uint64_t max_page_bytes = 16 << 20;

// Some servers list in another order, and a page may repeat the last prefix of the page before.
void sort_listing(Listing& listing) {
  std::ranges::sort(listing.objects, {}, &ObjectInfo::key);
  listing.objects.erase(std::ranges::unique(listing.objects, {}, &ObjectInfo::key).begin(), listing.objects.end());
  std::ranges::sort(listing.prefixes);
  listing.prefixes.erase(std::ranges::unique(listing.prefixes).begin(), listing.prefixes.end());
}

class S3Store final : public ObjectStore {
 public:
  S3Store(runtime::Environment& environment, runtime::Transfers& transfers, const metadata::RemoteStoreConfig& config)
      : environment_(environment),
        bucket_(config.bucket),
        prefix_(config.prefix),
        client_(environment, transfers, config) {}

  task<store_result<>> put(std::string key, Body body) override {
    S3Request request{.method = "PUT", .key = prefix_ + key, .counter = &client_.counters.puts};
    if (const auto* const source = std::get_if<FilePrefix>(&body))
      request.body = {.file = source->file, .size_bytes = source->size_bytes};
    else
      request.body = {.bytes = std::get<Bytes>(body), .size_bytes = std::get<Bytes>(body).size()};
    const auto md5 = co_await content_md5(environment_, request.body, *client_.stop);
    if (!md5) co_return failed("write", key, md5.error());
    request.headers = {{"content-md5", *md5}, {"content-type", "application/octet-stream"}};
    request.accept = [](const TransferResponse& response) -> store_result<> {
      if (!response.header("etag").empty()) return {};
      return fail(
          Error{ErrorKind::misconfigured,
                "the response has no ETag; check that moldau.remote.store.endpoint is the address of an S3 API"});
    };
    const auto sent = co_await client_.send(request);
    if (!sent) co_return failed("write", key, sent.error());
    client_.counters.uploaded_bytes += request.body.size_bytes;
    co_return sent;
  }

  task<store_result<Bytes>> get(std::string key, ByteRange range) override {
    auto bytes = co_await read(key, range);
    if (!bytes) co_return failed("read", key, bytes.error());
    co_return bytes;
  }

  task<store_result<ObjectInfo>> head(std::string key) override {
    std::optional<ObjectInfo> info;
    S3Request request{.method = "HEAD", .key = prefix_ + key, .counter = &client_.counters.heads};
    request.is_expected = [](int status) { return status < 500 && status != 408 && status != 429; };
    request.accept = [&info](const TransferResponse& response) -> store_result<> {
      if (response.status / 100 != 2) return {};
      MOLDAU_TRY(info, parse_head(response));
      return {};
    };
    for (int round = 0; round < 2; ++round) {
      const auto sent = co_await client_.send(request);
      if (!sent) co_return failed("find", key, sent.error());
      if (info) co_return ObjectInfo{std::move(key), info->size_bytes, info->modified_ms};
      // The response to a HEAD has no body, so only a GET tells a missing object from a missing bucket.
      const auto probe = co_await read(key, {0, 1});
      if (!probe) co_return failed("find", key, probe.error());
    }
    co_return failed("find", key, {ErrorKind::unavailable, "the store refuses HEAD, but not GET"});
  }

  task<store_result<Listing>> list(std::string prefix, ListDepth depth) override {
    S3Request request{.method = "GET",
                      .query = {{"list-type", "2"}, {"encoding-type", "url"}, {"prefix", prefix_ + prefix}},
                      .max_response_bytes = max_page_bytes,
                      .counter = &client_.counters.lists};
    if (depth == ListDepth::one_level) request.query["delimiter"] = "/";
    Bytes body;
    request.accept = [&body](TransferResponse& response) {
      body = std::move(response.body);
      return store_result<>();
    };
    Listing listing;
    for (std::set<std::string> tokens;;) {
      const auto sent = co_await client_.send(request);
      if (!sent) co_return failed("list", prefix, sent.error());
      store_result<std::string> token;
      co_await environment_.run_low_priority([&] { token = add_page(body, prefix, listing); });
      if (token && token->empty()) co_return listing;
      if (token && !tokens.insert(*token).second) token = fail(Error{ErrorKind::unavailable, "the pages form a loop"});
      if (!token) {
        client_.counters.count_failure(token.error());
        co_return failed("list", prefix, token.error());
      }
      request.query["continuation-token"] = *token;
    }
  }

  task<store_result<>> remove(std::string key) override {
    const S3Request request{.method = "DELETE", .key = prefix_ + key, .counter = &client_.counters.deletes};
    const auto sent = co_await client_.send(request);
    if (!sent && sent.error().kind != ErrorKind::not_found) co_return failed("delete", key, sent.error());
    co_return store_result<>{};
  }

  void stop() override { *client_.stop = true; }
  [[nodiscard]] RequestCounts request_counts() const override { return client_.counters.read(); }
  [[nodiscard]] std::string location() const override { return fmt::format("s3://{}/{}", bucket_, prefix_); }

 private:
  task<store_result<Bytes>> read(std::string key, ByteRange range) {
    MOLDAU_ASSERT(range.size_bytes > 0);
    constexpr int range_not_satisfiable = 416;  // the object ends before the range
    Bytes bytes;
    S3Request request{.method = "GET",
                      .key = prefix_ + key,
                      .headers = {{"range", range_header(range)}},
                      .max_response_bytes = std::min(range.size_bytes, max_object_bytes),
                      .counter = &client_.counters.gets};
    request.is_expected = [](int status) { return status == range_not_satisfiable; };
    request.accept = [&bytes, range](TransferResponse& response) -> store_result<> {
      if (response.status == range_not_satisfiable) return {};
      MOLDAU_CHECK(trim_to_range(response, range));
      bytes = std::move(response.body);
      return {};
    };
    MOLDAU_CO_CHECK(co_await client_.send(request));
    client_.counters.downloaded_bytes += bytes.size();
    co_return bytes;
  }

  // Returns the token of the next page. After the last page, `listing` is sorted. Runs off the shard.
  store_result<std::string> add_page(ByteView body, const std::string& prefix, Listing& listing) const {
    MOLDAU_TRY(ListingPage page, parse_listing(body, prefix_ + prefix));
    for (const ObjectInfo& object : page.listing.objects)
      listing.objects.push_back({object.key.substr(prefix_.size()), object.size_bytes, object.modified_ms});
    for (const std::string& name : page.listing.prefixes) listing.prefixes.push_back(name.substr(prefix_.size()));
    if (page.next_token.empty()) sort_listing(listing);
    return std::move(page.next_token);
  }

  [[nodiscard]] std::unexpected<Error> failed(std::string_view verb, std::string_view key, const Error& cause) const {
    const bool may_be_missing = verb == "read" || verb == "find";
    const ErrorKind kind =
        cause.kind == ErrorKind::not_found && !may_be_missing ? ErrorKind::misconfigured : cause.kind;
    return fail(Error{kind, fmt::format("cannot {} {}{}: {}", verb, location(), key, cause.message)});
  }

  runtime::Environment& environment_;
  const std::string bucket_;
  const std::string prefix_;
  S3Client client_;
};

}  // namespace

StorePtr open_s3_store(runtime::Environment& environment, runtime::Transfers& transfers,
                       const metadata::RemoteStoreConfig& config) {
  return std::make_shared<S3Store>(environment, transfers, config);
}

}  // namespace moldau::objects
