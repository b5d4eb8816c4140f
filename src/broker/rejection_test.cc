#include "broker/rejection.h"

#include <gmock/gmock.h>

#include "base/log.h"
#include "runtime/simulated/simulated_environment.h"
#include "runtime/simulated/world.h"

namespace moldau::broker {
namespace {

using testing::AllOf;
using testing::ElementsAre;
using testing::HasSubstr;

TEST(RejectionLog, noisy_client_does_not_suppress_logs_about_others) {
  std::vector<std::string> lines;
  set_log_sink([&lines](LogLevel, std::string_view line) {
    if (line.starts_with("closed")) lines.emplace_back(line);
  });
  runtime::simulated::World world(1);
  bool done = false;
  world.boot(world.add_node("node"), [&](runtime::Environment&) -> runtime::task<void> {
    MetricRegistry metrics;
    RejectionLog rejections(metrics);
    const Rejection bob{RejectionKind::authentication, "authentication failed: wrong password for user bob"};
    const Rejection admin{RejectionKind::authentication, "authentication failed: wrong password for user admin"};
    for (int i = 0; i < 100; ++i) rejections.record(bob, "INSIDE", "10.0.0.1");
    rejections.record(bob, "OUTSIDE", "10.0.0.1");
    rejections.record(bob, "INSIDE", "10.6.6.6");
    rejections.record(admin, "INSIDE", "10.0.0.1");
    for (int i = 1; i < 4; ++i)
      rejections.record({RejectionKind::frame_size, fmt::format("invalid frame size -{}", i)}, "INSIDE", "10.0.0.1");
    EXPECT_THAT(lines, ElementsAre(AllOf(HasSubstr("10.0.0.1 on listener INSIDE"), HasSubstr("user bob")),
                                   HasSubstr("10.0.0.1 on listener OUTSIDE"), HasSubstr("10.6.6.6 on listener INSIDE"),
                                   HasSubstr("user admin"), HasSubstr("invalid frame size -1")));
    lines.clear();
    co_await runtime::sleep_ms(LogRateLimiter::interval_ms);
    rejections.record(admin, "INSIDE", "10.0.0.1");
    EXPECT_THAT(lines, ElementsAre(AllOf(HasSubstr("closed 99 more"), HasSubstr("user bob")),
                                   HasSubstr("closed 2 more connections from 10.0.0.1 on listener INSIDE: frame_size"),
                                   HasSubstr("user admin")));
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 100'000'000));
  set_log_sink(nullptr);
}

}  // namespace
}  // namespace moldau::broker
