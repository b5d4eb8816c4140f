#include "runtime/simulated/world.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cerrno>

#include "runtime/simulated/simulated_environment.h"

namespace moldau::runtime::simulated {
namespace {

using ConnectionPtr = std::unique_ptr<Connection>;
constexpr int64_t second_us = 1'000'000;

task<std::string> read_some(Connection& connection, size_t size) {
  std::string text;
  while (text.size() < size) {
    std::byte buffer[700];
    const auto n = co_await connection.read(std::span(buffer).first(std::min(sizeof buffer, size - text.size())));
    if (!n || *n == 0) break;
    text += as_text(std::span(buffer).first(*n));
  }
  co_return text;
}
task<io_result<>> write_text(Connection& connection, std::string text) {
  const OutputPart parts[] = {{.bytes = as_bytes(text)}};
  co_return co_await connection.write(parts);
}

// A server that echoes its input until its node is killed.
task<void> echo(Environment&, ConnectionPtr connection) {
  Bytes buffer(1000);
  while (true) {
    const auto n = co_await connection->read(buffer);
    if (!n || *n == 0) break;
    const OutputPart parts[] = {{.bytes = ByteView(buffer).first(*n)}};
    if (!co_await connection->write(parts)) break;
  }
}
task<void> echo_server(Environment& environment) {
  std::vector<std::unique_ptr<Scope>> scopes;
  for (size_t i = 0; i < environment.shards().size(); ++i) scopes.push_back(std::make_unique<Scope>());
  const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
    scopes[static_cast<size_t>(Shard::current().index())]->spawn(echo(environment, std::move(connection)));
  });
  Signal never;
  co_await never.wait();
}
const Address server_address{"server", 9092};

// Admits one connection at a time.
struct SingleSlotAdmission final : Admission {
  bool taken = false;
  Listener* listener = nullptr;

  int64_t wait_us() override { return taken ? until_notified : 0; }
  std::shared_ptr<void> admit(const Address&) override {
    taken = true;
    return std::shared_ptr<void>(this, [](SingleSlotAdmission* self) {
      self->taken = false;
      self->listener->recheck_admission();
    });
  }
};

TEST(World, admission_delays_a_connection_until_another_one_closes) {
  World world(3);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  SingleSlotAdmission admission;
  std::vector<ConnectionPtr> accepted;
  bool freed = false;
  bool done = false;
  world.boot(server, [&](Environment& environment) -> task<void> {
    const auto listener = *environment.network().listen(
        {"", 9092}, [&](ConnectionPtr connection) { accepted.push_back(std::move(connection)); },
        {.admission = &admission});
    admission.listener = listener.get();
    while (accepted.empty()) co_await sleep_ms(1);
    co_await sleep_ms(1000);
    EXPECT_EQ(accepted.size(), 1u);
    EXPECT_NE(&environment.quorum_shard(), environment.shards().front());
    accepted.clear();
    while (accepted.empty()) co_await sleep_ms(1);
    freed = true;
    accepted.clear();
  });
  world.boot(client, [&](Environment& environment) -> task<void> {
    const auto first = *co_await environment.network().connect(server_address, 3000);
    const auto second = *co_await environment.network().connect(server_address, 3000);
    while (!freed) co_await sleep_ms(10);
    done = true;
  });
  EXPECT_TRUE(world.run_until([&] { return done; }, 10 * second_us));
}

struct EchoStats {
  int done = 0;
  int errors = 0;
};
task<void> echo_client(Environment& environment, EchoStats& stats, int rounds, size_t size) {
  for (int i = 0; i < rounds; ++i) {
    auto connection = co_await environment.network().connect(server_address, 3000);
    if (!connection) {
      ++stats.errors;
      continue;
    }
    const std::string text(size, static_cast<char>('a' + i % 26));
    const auto written = co_await write_text(**connection, text);
    if (!written || co_await read_some(**connection, size) != text)
      ++stats.errors;
    else
      ++stats.done;
  }
}

struct Result {
  uint64_t hash;
  uint64_t events;
  EchoStats stats;
};
Result run_echo_scenario(uint64_t seed, double reset = 0) {
  World world(seed);
  world.wire().faults.reset = reset;
  Node& server = world.add_node("server", 4);
  Node& client = world.add_node("client", 2);
  world.boot(server, echo_server);
  Result result{};
  world.boot(client, [&](Environment& environment) { return echo_client(environment, result.stats, 30, 3000); });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 600 * second_us));
  result.hash = world.trace_hash();
  result.events = world.events();
  return result;
}

TEST(World, connections_preserve_byte_order_despite_delays) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    const Result result = run_echo_scenario(seed);
    EXPECT_EQ(result.stats.done, 30);
    EXPECT_EQ(result.stats.errors, 0);
  }
}

TEST(World, trace_is_determined_by_seed) {
  for (uint64_t seed = 0; seed < 10; ++seed) {
    const Result first = run_echo_scenario(seed, 0.01);
    const Result again = run_echo_scenario(seed, 0.01);
    EXPECT_EQ(first.hash, again.hash);
    EXPECT_EQ(first.events, again.events);
    EXPECT_NE(first.hash, run_echo_scenario(seed + 1000, 0.01).hash);
  }
}

TEST(World, broken_connections_are_seen_as_errors) {
  int done = 0;
  int errors = 0;
  for (uint64_t seed = 0; seed < 20; ++seed) {
    const Result result = run_echo_scenario(seed, 0.02);
    done += result.stats.done;
    errors += result.stats.errors;
    EXPECT_EQ(result.stats.done + result.stats.errors, 30);
  }
  EXPECT_GT(done, 100);
  EXPECT_GT(errors, 20);
}

TEST(World, a_broken_connection_delivers_only_a_prefix_of_the_bytes_sent) {
  int truncated = 0;
  for (uint64_t seed = 0; seed < 50; ++seed) {
    World world(seed);
    world.wire().faults.reset = 0.02;
    Node& server = world.add_node("server");
    Node& client = world.add_node("client");
    world.boot(server, [](Environment& environment) -> task<void> {
      Scope sending;
      const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
        sending.spawn([](ConnectionPtr to) -> task<void> {
          for (int i = 0; i < 100; ++i)
            if (!co_await write_text(*to, fmt::format("{:03};", i))) break;
        }(std::move(connection)));
      });
      co_await sleep_ms(10'000);
      co_await sending.join();
    });
    std::string received;
    world.boot(client, [&](Environment& environment) -> task<void> {
      const auto connection = co_await environment.network().connect(server_address, 3000);
      if (connection) received = co_await read_some(**connection, 400);
    });
    EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
    std::string sent;
    for (int i = 0; i < 100; ++i) sent += fmt::format("{:03};", i);
    EXPECT_TRUE(sent.starts_with(received)) << "seed " << seed << ": " << received;
    if (received.size() < sent.size()) ++truncated;
  }
  EXPECT_GT(truncated, 10);
}

TEST(World, a_large_write_waits_for_a_slow_reader) {
  World world(5);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  bool written = false;
  size_t received = 0;
  ConnectionPtr accepted;
  world.boot(server, [&](Environment& environment) -> task<void> {
    Signal on_accept;
    const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
      accepted = std::move(connection);
      on_accept.notify_all();
    });
    co_await on_accept.wait();
    co_await sleep_ms(2000);
    EXPECT_FALSE(written);  // the send window is smaller than the data
    received = (co_await read_some(*accepted, 1 << 20)).size();
    accepted.reset();
  });
  world.boot(client, [&](Environment& environment) -> task<void> {
    const auto connection = *co_await environment.network().connect(server_address, 3000);
    EXPECT_TRUE(co_await write_text(*connection, std::string(1 << 20, 'x')));
    written = true;
    std::byte single_byte[1];
    EXPECT_EQ(*co_await connection->read(single_byte), 0u);
  });
  EXPECT_TRUE(world.run_until([&] { return !server.is_running() && !client.is_running(); }, 600 * second_us));
  EXPECT_EQ(received, size_t{1} << 20);
}

TEST(World, connect_reports_refused_unreachable_and_timed_out) {
  World world(1);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  world.boot(server, [](Environment&) -> task<void> { co_await sleep_ms(1'000'000); });
  std::vector<int> errors;
  world.boot(client, [&](Environment& environment) -> task<void> {
    errors.push_back((co_await environment.network().connect({"server", 1}, 1000)).error().error_number);
    errors.push_back((co_await environment.network().connect({"nowhere", 1}, 1000)).error().error_number);
    world.wire().block("server", "client");
    const int64_t start_us = Shard::current().now_us();
    errors.push_back((co_await environment.network().connect({"server", 1}, 1000)).error().error_number);
    EXPECT_GE(Shard::current().now_us() - start_us, 1'000'000);
  });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
  EXPECT_EQ(errors, (std::vector<int>{ECONNREFUSED, EHOSTUNREACH, ETIMEDOUT}));
}

TEST(World, network_partition_delays_bytes_until_healed) {
  World world(2);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  world.boot(server, echo_server);
  int64_t response_time_us = 0;
  world.boot(client, [&](Environment& environment) -> task<void> {
    const auto connection = *co_await environment.network().connect(server_address, 3000);
    world.wire().block_both("client", "server");
    world.after(20 * second_us, [&] { world.wire().heal(); });
    EXPECT_TRUE(co_await write_text(*connection, "hello"));
    EXPECT_EQ(co_await read_some(*connection, 5), "hello");
    response_time_us = Shard::current().now_us();
  });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
  EXPECT_GT(response_time_us, 20 * second_us);
}

TEST(World, network_partition_heals_independently_in_each_direction) {
  World world(3);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  world.boot(server, echo_server);
  int64_t response_time_us = 0;
  world.boot(client, [&](Environment& environment) -> task<void> {
    const auto connection = *co_await environment.network().connect(server_address, 3000);
    world.wire().block_both("client", "server");
    world.after(5 * second_us, [&] { world.wire().heal("client", "server"); });
    world.after(10 * second_us, [&] { world.wire().heal("server", "client"); });
    EXPECT_TRUE(co_await write_text(*connection, "hello"));
    EXPECT_EQ(co_await read_some(*connection, 5), "hello");
    response_time_us = Shard::current().now_us();
  });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
  EXPECT_GT(response_time_us, 10 * second_us);
}

TEST(World, a_single_direction_can_be_slow) {
  World world(4);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  world.boot(server, echo_server);
  std::vector<int64_t> latencies_us;
  world.boot(client, [&](Environment& environment) -> task<void> {
    const auto connection = *co_await environment.network().connect(server_address, 3000);
    for (int i = 0; i < 3; ++i) {
      if (i == 1)
        world.wire().set_faults("server", "client", {.min_latency_us = 5 * second_us, .max_latency_us = 6 * second_us});
      if (i == 2) world.wire().heal("server", "client");
      const int64_t start_us = Shard::current().now_us();
      EXPECT_TRUE(co_await write_text(*connection, "hello"));
      EXPECT_EQ(co_await read_some(*connection, 5), "hello");
      latencies_us.push_back(Shard::current().now_us() - start_us);
    }
  });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
  ASSERT_EQ(latencies_us.size(), 3u);
  EXPECT_LT(latencies_us[0], second_us);
  EXPECT_GE(latencies_us[1], 5 * second_us);
  EXPECT_LT(latencies_us[2], second_us);
}

TEST(World, after_a_crash_peers_see_a_reset_and_the_next_boot_serves_again) {
  for (uint64_t seed = 0; seed < 20; ++seed) {
    World world(seed);
    Node& server = world.add_node("server", 2);
    Node& client = world.add_node("client");
    world.boot(server, echo_server);
    bool was_reset = false;
    bool served_again = false;
    world.boot(client, [&](Environment& environment) -> task<void> {
      {
        const auto connection = *co_await environment.network().connect(server_address, 3000);
        EXPECT_TRUE(co_await write_text(*connection, "hello"));
        EXPECT_EQ(co_await read_some(*connection, 5), "hello");
        world.after(1000, [&] {
          world.crash(server);
          world.after(second_us, [&] { world.boot(server, echo_server); });
        });
        std::byte single_byte[1];
        was_reset = (co_await connection->read(single_byte)).error().error_number == ECONNRESET;
      }
      while (true) {
        auto connection = co_await environment.network().connect(server_address, 3000);
        if (!connection) continue;
        EXPECT_TRUE(co_await write_text(**connection, "again"));
        served_again = co_await read_some(**connection, 5) == "again";
        break;
      }
    });
    EXPECT_TRUE(world.run_until([&] { return !client.is_running(); }, 60 * second_us));
    EXPECT_TRUE(was_reset);
    EXPECT_TRUE(served_again);
    EXPECT_EQ(server.boots(), 2);
  }
}

// Counts destructor calls, to verify that a crash runs none.
struct DestructorCounter {
  int* count;
  ~DestructorCounter() { ++*count; }
};
TEST(World, crash_runs_no_destructors_or_pending_jobs) {
  World world(3);
  Node& node = world.add_node("node", 2);
  int destroyed = 0;
  int woken = 0;
  auto sleeper = [&](Environment& environment) -> task<void> {
    const DestructorCounter counter{&destroyed};
    environment.shards()[1]->post([&woken] { ++woken; });
    co_await sleep_ms(1000);
    ++woken;
  };
  world.boot(node, sleeper);
  world.run_for(second_us / 2);
  EXPECT_EQ(woken, 1);
  world.crash(node);
  world.run_for(10 * second_us);
  EXPECT_EQ(woken, 1);
  EXPECT_EQ(destroyed, 0);
  world.boot(node, sleeper);
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  EXPECT_EQ(destroyed, 1);
}

TEST(World, unsynced_data_survives_a_process_kill_but_may_not_survive_a_power_loss) {
  int lost = 0;
  for (uint64_t seed = 0; seed < 40; ++seed) {
    World world(seed);
    Node& node = world.add_node("node");
    const World::Main write = [](Environment& environment) -> task<void> {
      const FilePtr file = *co_await environment.files().open("f", OpenMode::create);
      EXPECT_TRUE(co_await environment.files().sync_directory("."));
      const ByteView parts[] = {as_bytes("hello, "), as_bytes("world")};
      EXPECT_TRUE(co_await file->write_at(0, parts));
      const auto lock = co_await environment.files().lock(".lock");
      EXPECT_TRUE(lock);
      EXPECT_EQ((co_await environment.files().lock(".lock")).error().error_number, EWOULDBLOCK);
      co_await sleep_ms(1'000'000);
    };
    std::string text;
    const World::Main read = [&](Environment& environment) -> task<void> {
      EXPECT_TRUE(co_await environment.files().lock(".lock"));
      text = as_text(*co_await read_file(environment.files(), "f"));
    };
    world.boot(node, write);
    world.run_for(10 * second_us);
    world.kill(node);
    world.boot(node, read);
    EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
    EXPECT_EQ(text, "hello, world");
    world.boot(node, [](Environment&) -> task<void> { co_await sleep_ms(1000); });
    world.crash(node);
    world.boot(node, read);
    EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
    if (text != "hello, world") ++lost;
  }
  EXPECT_GT(lost, 0);
  EXPECT_LT(lost, 40);
}

TEST(World, injects_configured_disk_faults) {
  World world(4);
  Node& node = world.add_node("node");
  world.boot(node, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open("f", OpenMode::create);
    const ByteView parts[] = {as_bytes("hello")};
    node.disk_faults.fail_next_syncs = 1;
    EXPECT_EQ((co_await file->sync()).error(), (IoError{EIO, "fsync", "f"}));
    EXPECT_TRUE(co_await file->sync());
    node.disk_faults.write_error = 1;
    EXPECT_EQ((co_await file->write_at(0, parts)).error().error_number, EIO);
    node.disk_faults.write_error = 0;
    node.disk_faults.read_error = 1;
    std::byte buffer[5];
    EXPECT_EQ((co_await file->read_at(0, buffer)).error().error_number, EIO);
    EXPECT_TRUE(co_await file->truncate(0));
    node.disk.capacity_bytes = 3;
    EXPECT_EQ((co_await file->write_at(0, parts)).error().error_number, ENOSPC);
    EXPECT_EQ(*co_await file->size(), 3u);
    EXPECT_EQ((co_await environment.files().space("."))->free_bytes, 0u);
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
}

TEST(World, synced_directories_survive_every_crash) {
  for (uint64_t seed = 0; seed < 50; ++seed) {
    World world(seed);
    Node& node = world.add_node("node");
    bool created = false;
    world.boot(node, [&](Environment& environment) -> task<void> {
      EXPECT_TRUE(co_await make_directories(environment.files(), "/a/b/c/"));
      EXPECT_TRUE(co_await make_directories(environment.files(), "/a/b"));
      created = true;
      co_await sleep_ms(1'000'000);
    });
    EXPECT_TRUE(world.run_until([&] { return created; }, 60 * second_us));
    world.crash(node);
    InodePtr found;
    EXPECT_EQ(node.disk.find("a/b/c", found), 0);
  }
}

TEST(World, a_replaced_disk_is_empty) {
  World world(9);
  Node& node = world.add_node("node");
  const World::Main write = [](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open("f", OpenMode::create_new);
    EXPECT_TRUE(co_await file->sync());
    EXPECT_TRUE(co_await environment.files().sync_directory(""));
    co_await sleep_ms(1'000'000);
  };
  for (int i = 0; i < 2; ++i) {
    world.boot(node, write);
    world.run_for(second_us);
    world.replace_disk(node);
    EXPECT_FALSE(node.is_running());
    EXPECT_TRUE(node.disk.files().empty());
  }
}

TEST(World, tracks_current_node) {
  World world(10);
  std::vector<const Node*> running;
  for (const char* host : {"a", "b"}) {
    world.boot(world.add_node(host), [&](Environment&) -> task<void> {
      co_await sleep_ms(1);
      running.push_back(world.current_node());
    });
    world.run_for(second_us);
    EXPECT_EQ(running.back(), world.node_of(host));
  }
  EXPECT_EQ(world.current_node(), nullptr);
}

TEST(World, file_operations_complete_inline_or_later) {
  World world(6);
  Node& node = world.add_node("node");
  int immediate = 0;
  int deferred = 0;
  world.boot(node, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open("f", OpenMode::create);
    for (int i = 0; i < 100; ++i) {
      const int64_t before_us = Shard::current().now_us();
      (void)co_await file->size();
      ++(Shard::current().now_us() == before_us ? immediate : deferred);
    }
  });
  EXPECT_TRUE(world.run_until([&] { return !node.is_running(); }, 60 * second_us));
  EXPECT_GT(immediate, 20);
  EXPECT_GT(deferred, 20);
}

TEST(World, paused_node_stalls_and_wall_clock_can_jump) {
  World world(7);
  Node& node = world.add_node("node");
  std::vector<int64_t> ticks_us;
  std::vector<int64_t> wall_ms;
  world.boot(node, [&](Environment& environment) -> task<void> {
    while (true) {
      co_await sleep_ms(100);
      ticks_us.push_back(Shard::current().now_us());
      wall_ms.push_back(environment.wall_clock_ms());
    }
  });
  world.run_for(second_us);
  world.pause(node, 5 * second_us);
  world.run_for(second_us);
  const size_t before = ticks_us.size();
  world.run_for(second_us);
  EXPECT_EQ(ticks_us.size(), before);
  node.clock_offset_ms = -3'600'000;
  world.run_for(10 * second_us);
  EXPECT_GT(ticks_us.size(), before);
  EXPECT_LT(wall_ms.back(), wall_ms.front());
}

TEST(World, sends_file_ranges_over_connections) {
  World world(8);
  Node& server = world.add_node("server");
  Node& client = world.add_node("client");
  world.boot(server, [&](Environment& environment) -> task<void> {
    Signal on_accept;
    ConnectionPtr accepted;
    const auto listener = *environment.network().listen({"", 9092}, [&](ConnectionPtr connection) {
      accepted = std::move(connection);
      on_accept.notify_all();
    });
    const FilePtr file = *co_await environment.files().open("f", OpenMode::create);
    const ByteView bytes[] = {as_bytes("0123456789")};
    EXPECT_TRUE(co_await file->write_at(0, bytes));
    if (!accepted) co_await on_accept.wait();
    const OutputPart parts[] = {{.bytes = as_bytes("head")}, {.file = file, .file_position = 2, .file_size_bytes = 5}};
    EXPECT_TRUE(co_await accepted->write(parts));
    const OutputPart past_eof[] = {{.file = file, .file_position = 8, .file_size_bytes = 5}};
    EXPECT_EQ((co_await accepted->write(past_eof)).error().error_number, EPROTO);
  });
  std::string text;
  world.boot(client, [&](Environment& environment) -> task<void> {
    auto connection = co_await environment.network().connect(server_address, 3000);
    while (!connection) connection = co_await environment.network().connect(server_address, 3000);
    text = co_await read_some(**connection, 9);
  });
  EXPECT_TRUE(world.run_until([&] { return !client.is_running() && !server.is_running(); }, 60 * second_us));
  EXPECT_EQ(text, "head23456");
}

}  // namespace
}  // namespace moldau::runtime::simulated
