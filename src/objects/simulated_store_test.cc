#include "objects/contract_for_test.h"
#include "objects/simulated_store_for_test.h"
#include "objects/test_machine.h"

namespace moldau::objects {
namespace {

struct SimulatedStore : testing::Test, TestMachine {
  SimulatedBucket bucket{world, 1};
};

TEST_F(SimulatedStore, KeepsTheContract) {
  run([&](runtime::Environment& environment) -> runtime::task<void> {
    const StorePtr store = bucket.connect(environment);
    co_await contract::check_all(environment, *store, "/scratch");
  });
}

TEST_F(SimulatedStore, ALatePutOutlivesItsNode) {
  bucket.faults.late = 1;
  run([&](runtime::Environment& environment) -> runtime::task<void> {
    const StorePtr store = bucket.connect(environment);
    const auto written = co_await store->put("key", to_bytes("x"));
    EXPECT_TRUE(contract::fails_with(ErrorKind::unavailable, written));
    EXPECT_TRUE(bucket.objects.empty());
  });
  world.run_for(bucket.faults.max_late_ms * 1000);
  EXPECT_TRUE(bucket.objects.contains("key"));
  EXPECT_EQ(bucket.late_requests(), 0);
}

}  // namespace
}  // namespace moldau::objects
