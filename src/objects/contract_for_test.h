// The behavior that every ObjectStore must have. Unit tests run it on the simulator, and tests/programs/object_store on
// real servers.
#pragma once

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "objects/object_store.h"
#include "runtime/environment.h"
#include "runtime/scope.h"

namespace moldau::objects::contract {

using Names = std::vector<std::string>;
using runtime::task;

template <class T>
testing::AssertionResult succeeds(const store_result<T>& outcome) {
  return outcome ? testing::AssertionSuccess() : testing::AssertionFailure() << outcome.error().message;
}

template <class T>
testing::AssertionResult fails_with(ErrorKind kind, const store_result<T>& outcome, std::string_view text = "") {
  if (outcome) return testing::AssertionFailure() << "succeeded";
  if (outcome.error().kind == kind && outcome.error().message.contains(text)) return testing::AssertionSuccess();
  return testing::AssertionFailure() << "kind " << static_cast<int>(outcome.error().kind) << ": "
                                     << outcome.error().message;
}

inline task<void> put(ObjectStore& store, std::string key, std::string text) {
  const auto outcome = co_await store.put(std::move(key), to_bytes(text));
  EXPECT_TRUE(succeeds(outcome));
}

inline task<void> remove(ObjectStore& store, std::string key) {
  const auto outcome = co_await store.remove(std::move(key));
  EXPECT_TRUE(succeeds(outcome));
}

inline task<void> expect_text(ObjectStore& store, std::string key, ByteRange range, std::string expected) {
  const auto bytes = co_await store.get(key, range);
  EXPECT_TRUE(succeeds(bytes));
  EXPECT_TRUE(bytes && as_text(*bytes) == expected) << key << " at " << range.position;
}

// `expected` has the objects, followed by the prefixes.
inline task<void> expect_listing(ObjectStore& store, std::string prefix, ListDepth depth, Names expected) {
  const auto listing = co_await store.list(prefix, depth);
  EXPECT_TRUE(succeeds(listing));
  if (!listing) co_return;
  Names names;
  for (const ObjectInfo& object : listing->objects) names.push_back(object.key);
  names.insert(names.end(), listing->prefixes.begin(), listing->prefixes.end());
  EXPECT_EQ(names, expected) << "below '" << prefix << "'";
}

inline task<void> reads_ranges(runtime::Environment& environment, ObjectStore& store) {
  co_await put(store, "ranges/digits", "0123456789");
  co_await expect_text(store, "ranges/digits", {0, 10}, "0123456789");
  co_await expect_text(store, "ranges/digits", {3, 4}, "3456");
  co_await expect_text(store, "ranges/digits", {9, 1}, "9");
  co_await expect_text(store, "ranges/digits", {7, 100}, "789");
  co_await expect_text(store, "ranges/digits", {0, UINT64_MAX}, "0123456789");
  co_await expect_text(store, "ranges/digits", {10, 1}, "");
  co_await expect_text(store, "ranges/digits", {500, 5}, "");
  co_await put(store, "ranges/empty", "");
  co_await expect_text(store, "ranges/empty", {0, 5}, "");

  const ObjectInfo found = (co_await store.head("ranges/digits")).value_or(ObjectInfo());
  const Listing listing = (co_await store.list("ranges/", ListDepth::recursive)).value_or(Listing());
  EXPECT_EQ(found.key, "ranges/digits");
  EXPECT_EQ(listing.objects.size(), 2);
  for (const ObjectInfo& info : {found, listing.objects.empty() ? found : listing.objects[0]}) {
    EXPECT_EQ(info.size_bytes, 10);
    EXPECT_LT(std::abs(info.modified_ms - environment.wall_clock_ms()), 1'000'000);
  }
}

inline task<void> reports_missing_objects(ObjectStore& store) {
  co_await put(store, "missing/sub/object", "x");
  for (const Names keys{"missing/other", "missing/sub/object/below", "nowhere/object"}; const std::string& key : keys) {
    const auto bytes = co_await store.get(key, {0, 1});
    const auto info = co_await store.head(key);
    EXPECT_TRUE(fails_with(ErrorKind::not_found, bytes, key));
    EXPECT_TRUE(fails_with(ErrorKind::not_found, info, key));
  }
  co_await remove(store, "missing/other");
  co_await remove(store, "nowhere/object");
  co_await remove(store, "missing/sub/object");
  co_await remove(store, "missing/sub/object");
  co_await expect_listing(store, "missing/", ListDepth::recursive, {});
}

inline task<void> lists_in_byte_order(ObjectStore& store) {
  const Names keys{"order/B", "order/a-1/x", "order/a.b", "order/a/0/y", "order/a/z", "order/a0"};
  for (const std::string& key : keys) co_await put(store, key, "x");
  co_await put(store, "order-not/x", "x");
  co_await expect_listing(store, "order/", ListDepth::recursive, keys);
  const Names one_level{"order/B", "order/a.b", "order/a0", "order/a-1/", "order/a/"};
  co_await expect_listing(store, "order/", ListDepth::one_level, one_level);
  co_await expect_listing(store, "none/", ListDepth::one_level, {});
  const Listing top = (co_await store.list("", ListDepth::one_level)).value_or(Listing());
  EXPECT_THAT(top.prefixes, testing::IsSupersetOf({"order-not/", "order/"}));
  EXPECT_THAT(top.objects, testing::IsEmpty());
}

inline task<void> keeps_unusual_keys(ObjectStore& store) {
  const Names keys{"keys/..My_topic.v-1-_CSIzkonQOWi5z6pWDbs-A/0/00000000000000001024-w4sjYX2KSoWFPYAQab_H-g.log",
                   "keys/a b+c=d&e%41~<é>/f?g#h"};
  for (const std::string& key : keys) {
    co_await put(store, key, key);
    co_await expect_text(store, key, {0, 1000}, key);
    co_await expect_listing(store, key.substr(0, key.rfind('/') + 1), ListDepth::one_level, Names(1, key));
  }
  co_await expect_listing(store, "keys/", ListDepth::recursive, keys);
  for (const std::string& key : keys) co_await remove(store, key);
  co_await expect_listing(store, "keys/", ListDepth::recursive, {});
}

inline task<void> streams_files(runtime::Environment& environment, ObjectStore& store, std::string scratch_path) {
  std::string text;
  while (text.size() < 2'500'000) text += fmt::format("{:<999},", text.size());
  (void)co_await runtime::write_file_atomically(environment.files(), scratch_path, to_bytes(text));
  const auto file = co_await environment.files().open(scratch_path, runtime::OpenMode::read);
  const Body prefix = FilePrefix{file.value(), 2'400'001};
  const auto written = co_await store.put("files/prefix", prefix);
  EXPECT_TRUE(succeeds(written));
  co_await expect_text(store, "files/prefix", {0, 8 << 20}, text.substr(0, 2'400'001));

  const Body beyond_end = FilePrefix{file.value(), text.size() + 1};
  const auto too_long = co_await store.put("files/long", beyond_end);
  EXPECT_TRUE(fails_with(ErrorKind::unavailable, too_long, scratch_path));
  co_await expect_listing(store, "files/", ListDepth::recursive, Names(1, "files/prefix"));
}

inline task<void> put_get_and_remove(ObjectStore& store, std::string key) {
  for (int round = 0; round < 3; ++round) {
    co_await put(store, fmt::format("{}-{}", key, round), key);
    co_await expect_text(store, fmt::format("{}-{}", key, round), {0, 100}, key);
    co_await remove(store, fmt::format("{}-{}", key, round));
  }
}

inline task<void> works_concurrently(ObjectStore& store, int tasks) {
  runtime::Scope scope;
  for (int i = 0; i < tasks; ++i) scope.spawn(put_get_and_remove(store, fmt::format("busy/{}/{}", i % 2, i)));
  co_await scope.join();
  co_await expect_listing(store, "busy/", ListDepth::recursive, {});
}

// Expects every operation to fail in this way.
inline task<void> always_fails(ObjectStore& store, ErrorKind kind, std::string text) {
  const auto written = co_await store.put("a/b", to_bytes("x"));
  EXPECT_TRUE(fails_with(kind, written, text));
  const auto bytes = co_await store.get("a/b", {0, 1});
  EXPECT_TRUE(fails_with(kind, bytes, text));
  const auto info = co_await store.head("a/b");
  EXPECT_TRUE(fails_with(kind, info, text));
  const auto listing = co_await store.list("a/", ListDepth::recursive);
  EXPECT_TRUE(fails_with(kind, listing, text));
  const auto removed = co_await store.remove("a/b");
  EXPECT_TRUE(fails_with(kind, removed, text));
}

// `store` must be empty, and is stopped afterward.
inline task<void> check_all(runtime::Environment& environment, ObjectStore& store, std::string scratch_path) {
  co_await expect_listing(store, "", ListDepth::recursive, {});
  co_await reads_ranges(environment, store);
  co_await reports_missing_objects(store);
  co_await lists_in_byte_order(store);
  co_await keeps_unusual_keys(store);
  co_await streams_files(environment, store, std::move(scratch_path));
  co_await works_concurrently(store, 20);
  EXPECT_GT(store.request_counts().uploaded_bytes, 2'400'000);
  EXPECT_GT(store.request_counts().downloaded_bytes, 2'400'000);
  store.stop();
  co_await always_fails(store, ErrorKind::canceled, "stopped");
}

}  // namespace moldau::objects::contract
