// Checks an ObjectStore against a real server or directory, for tests/clients/tiers/test_object_stores.py.
//
// usage: object_store --gtest_filter=Store.CASE NAME=VALUE...
// The names are the fields of RemoteStoreConfig, and the arguments that each case reads.
#include <map>

#include "objects/contract_for_test.h"
#include "objects/open_store.h"
#include "runtime/real/test_world.h"

namespace moldau::objects {
namespace {

using runtime::Environment;
using runtime::task;

std::map<std::string, std::string> arguments;

void with_store(const std::function<task<void>(Environment&, ObjectStore&)>& body) {
  runtime::real::run_in_environment(2, [&](Environment& environment) -> task<void> {
    const StorePtr store =
        open_store(environment, {.directory = arguments["directory"],
                                 .bucket = arguments["bucket"],
                                 .prefix = arguments["prefix"],
                                 .endpoint = arguments["endpoint"],
                                 .region = arguments["region"],
                                 .access_key_id = arguments["access_key_id"],
                                 .secret_access_key = arguments["secret_access_key"],
                                 .trusted_certificates_path = arguments["trusted_certificates_path"]});
    co_await runtime::call_on(*environment.shards()[1], [&] { return body(environment, *store); });
  });
}

task<void> put_every(ObjectStore& store, const contract::Names& keys, size_t first, size_t step) {
  for (size_t i = first; i < keys.size(); i += step) co_await contract::put(store, keys[i], "x");
}

TEST(Store, contract) {
  const runtime::real::TemporaryDirectory scratch;
  with_store([&](Environment& environment, ObjectStore& store) {
    return contract::check_all(environment, store, scratch / "file");
  });
}

// S3 returns at most 1000 entries in a page.
TEST(Store, many_keys) {
  with_store([](Environment&, ObjectStore& store) -> task<void> {
    contract::Names keys;
    for (int i = 0; i < 1010; ++i) keys.push_back(fmt::format("many/{:04}", i));
    runtime::Scope scope;
    for (size_t i = 0; i < 16; ++i) scope.spawn(put_every(store, keys, i, 16));
    co_await scope.join();
    co_await contract::expect_listing(store, "many/", ListDepth::recursive, keys);
    co_await contract::expect_listing(store, "many/", ListDepth::one_level, keys);
  });
}

// Reads `key`, which must hold `text`.
TEST(Store, reads) {
  with_store([](Environment&, ObjectStore& store) {
    return contract::expect_text(store, arguments["key"], {0, 1 << 20}, arguments["text"]);
  });
}

TEST(Store, is_full) {
  with_store([](Environment&, ObjectStore& store) -> task<void> {
    const auto written = co_await store.put("full", Bytes(3 << 20));
    EXPECT_TRUE(contract::fails_with(ErrorKind::full, written));
  });
}

// In these two, every error must contain `text`.
TEST(Store, is_misconfigured) {
  with_store([](Environment&, ObjectStore& store) {
    return contract::always_fails(store, ErrorKind::misconfigured, arguments["text"]);
  });
}

TEST(Store, is_unavailable) {
  with_store([](Environment&, ObjectStore& store) {
    return contract::always_fails(store, ErrorKind::unavailable, arguments["text"]);
  });
}

}  // namespace
}  // namespace moldau::objects

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  for (const std::string argument : std::span(argv, static_cast<size_t>(argc)).subspan(1)) {
    const size_t equals = argument.find('=');
    moldau::objects::arguments[argument.substr(0, equals)] = argument.substr(equals + 1);
  }
  const int status = RUN_ALL_TESTS();
  return testing::UnitTest::GetInstance()->test_to_run_count() == 1 ? status : 2;
}
