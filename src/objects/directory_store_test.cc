#include "objects/contract_for_test.h"
#include "objects/open_store.h"
#include "objects/test_machine.h"

namespace moldau::objects {
namespace {

using contract::fails_with;
using runtime::Environment;
using runtime::task;

task<StorePtr> mounted_store(Environment& environment, std::string prefix = "") {
  (void)co_await runtime::make_directories(environment.files(), "/mnt/store");
  co_return open_store(environment, {.directory = "/mnt/store", .prefix = std::move(prefix)});
}

size_t entries_in(TestMachine& machine, const std::string& path) {
  std::vector<runtime::DirectoryEntry> entries;
  EXPECT_EQ(machine.node.disk.list(path, entries), 0);
  return entries.size();
}

TEST(DirectoryStore, KeepsTheContractWithAnyPrefix) {
  for (const char* prefix : {"", "cluster/one/", "a/name-"}) {
    TestMachine().run([&](Environment& environment) -> task<void> {
      const StorePtr store = co_await mounted_store(environment, prefix);
      co_await contract::check_all(environment, *store, "/scratch");
    });
  }
}

TEST(DirectoryStore, AMissingRootIsNeitherCreatedNorEmpty) {
  TestMachine machine;
  machine.run([](Environment& environment) -> task<void> {
    const StorePtr store = open_store(environment, {.directory = "/mnt/store"});
    co_await contract::always_fails(*store, ErrorKind::misconfigured, "mount or create it");
  });
  EXPECT_EQ(entries_in(machine, "/"), 0);
}

// Objects in a new root would be on the disk below the mount point, and hidden when the share is mounted again.
TEST(DirectoryStore, ARootThatVanishesDuringAPutIsNotCreated) {
  for (uint64_t seed = 0; seed < 100; ++seed) {
    TestMachine machine(seed);
    machine.node.disk_faults.deferred = 1;
    machine.world.boot(machine.node, [](Environment& environment) -> task<void> {
      const StorePtr store = co_await mounted_store(environment);
      while (co_await store->put("topic/0/object", to_bytes("x"))) {
      }
    });
    machine.world.run_for(machine.world.random().between(10'000, 30'000));
    ASSERT_EQ(machine.node.disk.rename("/mnt/store", "/unmounted"), 0);
    machine.world.run_for(100'000);
    ASSERT_EQ(entries_in(machine, "/mnt"), 0) << "seed " << seed;
  }
}

TEST(DirectoryStore, RemovesEmptyDirectoriesWithoutFailingAPut) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    TestMachine machine(seed);
    machine.run([](Environment& environment) -> task<void> {
      const StorePtr store = co_await mounted_store(environment);
      co_await contract::works_concurrently(*store, 4);
    });
    EXPECT_EQ(entries_in(machine, "/mnt/store"), 1);
    EXPECT_EQ(entries_in(machine, "/mnt/store/.moldau-uploads"), 0);
  }
}

TEST(DirectoryStore, APowerLossLeavesWholeObjectsAndNoLastingTemporaries) {
  for (uint64_t seed = 0; seed < 30; ++seed) {
    TestMachine machine(seed);
    const std::string text(5000, 'x');
    size_t acknowledged = 0;
    machine.world.boot(machine.node, [&](Environment& environment) -> task<void> {
      const StorePtr store = co_await mounted_store(environment);
      for (;; ++acknowledged) co_await contract::put(*store, fmt::format("t/{}/object", acknowledged), text);
    });
    machine.world.run_for(machine.world.random().between(5'000, 30'000));
    machine.world.crash(machine.node);
    machine.node.clock_offset_ms += 2 * 3'600'000;
    machine.run([&](Environment& environment) -> task<void> {
      const StorePtr store = co_await mounted_store(environment);
      const Listing listing = (co_await store->list("", ListDepth::recursive)).value();
      EXPECT_THAT(listing.objects.size(), testing::AnyOf(acknowledged, acknowledged + 1));
      for (const ObjectInfo& object : listing.objects)
        co_await contract::expect_text(*store, object.key, {0, 9999}, text);
      co_await contract::put(*store, "next", "x");
    });
    EXPECT_EQ(entries_in(machine, "/mnt/store/.moldau-uploads"), 0);
  }
}

TEST(DirectoryStore, ReportsAHungMountUntilItResponds) {
  TestMachine machine;
  machine.run([&](Environment& environment) -> task<void> {
    const StorePtr store = co_await mounted_store(environment);
    machine.node.disk_faults.sync_us = 600'000'000;
    co_await contract::always_fails(*store, ErrorKind::unavailable, "does not respond");
    machine.node.disk_faults.sync_us = 0;
    co_await runtime::sleep_ms(600'000);
    co_await contract::put(*store, "next", "x");
  });
}

TEST(DirectoryStore, RefusesKeysOutsideTheDirectory) {
  TestMachine().run([](Environment& environment) -> task<void> {
    const StorePtr store = co_await mounted_store(environment);
    const auto removed = co_await store->remove("a/../../file");
    EXPECT_TRUE(fails_with(ErrorKind::misconfigured, removed, "leads out"));
  });
}

}  // namespace
}  // namespace moldau::objects
