// These tests use real sockets on 127.0.0.1, with ports chosen by the kernel.
#include "runtime/real/socket.h"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/socket.h>

#include <cerrno>
#include <filesystem>
#include <set>

#include "runtime/real/addresses.h"
#include "runtime/real/test_world.h"
#include "runtime/scope.h"

namespace moldau::runtime::real {
namespace {

using ConnectionPtr = std::unique_ptr<Connection>;
const Address any_port{"127.0.0.1", 0};

// A listener that stores the connections it accepts.
struct TestListener {
  std::vector<ConnectionPtr> connections;
  Signal on_accept;
  std::unique_ptr<Listener> listener;

  explicit TestListener(Environment& environment) {
    listener = *environment.network().listen(any_port, [this](ConnectionPtr connection) {
      connections.push_back(std::move(connection));
      on_accept.notify_all();
    });
  }
  task<ConnectionPtr> next() {
    while (connections.empty()) co_await on_accept.wait();
    ConnectionPtr first = std::move(connections.front());
    connections.erase(connections.begin());
    co_return first;
  }
};

struct ConnectionPair {
  ConnectionPtr client;
  ConnectionPtr server;
};
task<ConnectionPair> connect_pair(Environment& environment) {
  TestListener accepted(environment);
  auto client = co_await environment.network().connect(accepted.listener->address(), 5000);
  EXPECT_TRUE(client);
  co_return ConnectionPair{std::move(*client), co_await accepted.next()};
}

task<std::string> read_exactly(Connection& connection, size_t size) {
  std::string text(size, '\0');
  size_t done = 0;
  while (done < size) {
    const auto n = co_await connection.read(std::as_writable_bytes(std::span(text)).subspan(done));
    if (!n || *n == 0) break;
    done += *n;
  }
  text.resize(done);
  co_return text;
}

task<void> write_text(Connection& connection, std::string text, io_result<>& outcome) {
  const OutputPart parts[] = {{.bytes = as_bytes(text)}};
  outcome = co_await connection.write(parts);
}

std::string pattern(size_t size) {
  std::string text(size, '\0');
  for (size_t i = 0; i < size; ++i) text[i] = static_cast<char>('a' + (i * 7 + i / 1000) % 26);
  return text;
}

TEST(Socket, transfers_bytes_both_ways_and_reports_eof) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    ConnectionPair pair = co_await connect_pair(environment);
    EXPECT_EQ(pair.client->peer(), pair.server->local());
    EXPECT_EQ(pair.client->local(), pair.server->peer());
    io_result<> outcome;
    co_await write_text(*pair.client, "ping", outcome);
    EXPECT_EQ(co_await read_exactly(*pair.server, 4), "ping");
    co_await write_text(*pair.server, "pong", outcome);
    pair.server->close();
    EXPECT_EQ(co_await read_exactly(*pair.client, 10), "pong");
    std::byte single_byte[1];
    EXPECT_EQ(*co_await pair.client->read(single_byte), 0u);
  });
}

TEST(Socket, a_write_larger_than_the_buffers_waits_for_the_reader) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    ConnectionPair pair = co_await connect_pair(environment);
    const std::string large = pattern(20u << 20);
    io_result<> outcome = fail(IoError{});
    Scope scope;
    scope.spawn(write_text(*pair.client, large, outcome));
    EXPECT_EQ(scope.running(), 1);
    EXPECT_EQ(co_await read_exactly(*pair.server, large.size()), large);
    co_await scope.join();
    EXPECT_TRUE(outcome);
  });
}

TEST(Socket, sends_bytes_and_file_ranges_small_and_large_in_order) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open(directory / "log", OpenMode::create);
    const std::string contents = pattern(3u << 20);
    const ByteView file_parts[] = {as_bytes(contents)};
    EXPECT_TRUE(co_await file->write_at(0, file_parts));
    ConnectionPair pair = co_await connect_pair(environment);
    const std::vector<OutputPart> parts = {{.bytes = as_bytes("head")},
                                           {.file = file, .file_position = 10, .file_size_bytes = 1000},
                                           {.bytes = {}},
                                           {.bytes = as_bytes("middle")},
                                           {.file = file, .file_position = 5, .file_size_bytes = 2'500'000},
                                           {.file = file},
                                           {.file = file, .file_position = 77, .file_size_bytes = 31'000},
                                           {.bytes = as_bytes("tail")}};
    const std::string expected = "head" + contents.substr(10, 1000) + "middle" + contents.substr(5, 2'500'000) +
                                 contents.substr(77, 31'000) + "tail";
    for (const bool cold : {false, true}) {
      if (cold) {
        EXPECT_TRUE(co_await file->sync());
        posix_fadvise(file->native_handle(), 0, 0, POSIX_FADV_DONTNEED);
      }
      io_result<> outcome = fail(IoError{});
      Scope scope;
      auto send = [](Connection& connection, std::span<const OutputPart> output, io_result<>& result) -> task<void> {
        result = co_await connection.write(output);
      };
      scope.spawn(send(*pair.server, parts, outcome));
      const std::string received = co_await read_exactly(*pair.client, expected.size());
      EXPECT_TRUE(received == expected);
      co_await scope.join();
      EXPECT_TRUE(outcome);
    }
  });
}

TEST(Socket, a_file_shorter_than_its_range_is_an_error) {
  TemporaryDirectory directory;
  run_in_environment(1, [&](Environment& environment) -> task<void> {
    const FilePtr file = *co_await environment.files().open(directory / "log", OpenMode::create);
    const std::string contents = pattern(50'000);
    const ByteView file_parts[] = {as_bytes(contents)};
    EXPECT_TRUE(co_await file->write_at(0, file_parts));
    for (const uint64_t range_bytes : {60'000, 10'000}) {
      ConnectionPair pair = co_await connect_pair(environment);
      const OutputPart parts[] = {{.file = file, .file_position = 45'000, .file_size_bytes = range_bytes}};
      EXPECT_EQ((co_await pair.server->write(parts)).error().error_number, EPROTO);
    }
  });
}

TEST(Socket, closing_cancels_pending_operations) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    ConnectionPair pair = co_await connect_pair(environment);
    int error_number = 0;
    auto wait_for_byte = [](Connection& connection, int& error) -> task<void> {
      std::byte single_byte[1];
      error = (co_await connection.read(single_byte)).error().error_number;
    };
    Scope scope;
    scope.spawn(wait_for_byte(*pair.client, error_number));
    pair.client->close();
    pair.client->close();
    co_await scope.join();
    EXPECT_EQ(error_number, ECANCELED);
    const OutputPart parts[] = {{.bytes = as_bytes("x")}};
    EXPECT_EQ((co_await pair.client->write(parts)).error().error_number, ECANCELED);
  });
}

TEST(Socket, writing_to_a_closed_peer_fails_without_sigpipe) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    ConnectionPair pair = co_await connect_pair(environment);
    pair.client.reset();
    io_result<> outcome;
    for (int i = 0; i < 100 && outcome; ++i) {
      co_await write_text(*pair.server, pattern(100'000), outcome);
      co_await sleep_ms(1);
    }
    EXPECT_FALSE(outcome);
  });
}

TEST(SocketNetwork, reports_connection_refused_and_resolves_hostnames) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    uint16_t port = 0;
    {
      TestListener accepted(environment);
      port = accepted.listener->address().port;
      const auto by_name = co_await environment.network().connect({"localhost", port}, 5000);
      EXPECT_TRUE(by_name);
      co_await accepted.next();
    }
    const auto refused = co_await environment.network().connect({"127.0.0.1", port}, 5000);
    EXPECT_EQ(refused.error().error_number, ECONNREFUSED);
    EXPECT_EQ(refused.error().subject, fmt::format("127.0.0.1:{}", port));
    const auto unknown = co_await environment.network().connect({"no-such-host.invalid", 1}, 5000);
    EXPECT_FALSE(unknown);
  });
}

TEST(SocketNetwork, wildcard_listener_is_dual_stack_and_bind_conflict_fails) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    const auto ignore = [](ConnectionPtr) {};
    const auto wildcard = environment.network().listen({"", 0}, ignore);
    EXPECT_TRUE(wildcard);
    const uint16_t port = (*wildcard)->address().port;
    EXPECT_EQ(environment.network().listen({"127.0.0.1", port}, ignore).error().error_number, EADDRINUSE);
    EXPECT_TRUE(co_await environment.network().connect({"127.0.0.1", port}, 5000));
  });
}

// Admits a limited number of concurrent connections, and can be made to reject peers.
struct FakeAdmission final : Admission {
  int free_slots = 1;
  bool admits_peers = true;
  Listener* listener = nullptr;

  int64_t wait_us() override { return free_slots > 0 ? 0 : until_notified; }
  std::shared_ptr<void> admit(const Address&) override {
    if (!admits_peers) return nullptr;
    --free_slots;
    return std::shared_ptr<void>(this, [](FakeAdmission* self) {
      ++self->free_slots;
      self->listener->recheck_admission();
    });
  }
};

TEST(SocketNetwork, admission_delays_connections_and_a_ticket_is_released_with_its_connection) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    FakeAdmission admission;
    std::vector<ConnectionPtr> accepted;
    Signal on_accept;
    auto listener = *environment.network().listen(any_port,
                                                  [&](ConnectionPtr connection) {
                                                    accepted.push_back(std::move(connection));
                                                    on_accept.notify_all();
                                                  },
                                                  {.admission = &admission});
    admission.listener = listener.get();
    const auto first = co_await environment.network().connect(listener->address(), 5000);
    const auto second = co_await environment.network().connect(listener->address(), 5000);
    while (accepted.empty()) co_await on_accept.wait();
    co_await sleep_ms(20);
    EXPECT_EQ(accepted.size(), 1u) << "only one connection is admitted";
    accepted.clear();
    co_await on_accept.wait();
    EXPECT_EQ(accepted.size(), 1u) << "the slot is free again";
    admission.admits_peers = false;
    admission.free_slots = 1;
    const auto third = co_await environment.network().connect(listener->address(), 5000);
    listener->recheck_admission();
    std::byte single_byte[1];
    const auto read_result = co_await (*third)->read(single_byte);
    EXPECT_TRUE(!read_result || *read_result == 0) << "closed immediately";
    EXPECT_EQ(accepted.size(), 1u);
    accepted.clear();
  });
}

// Reads an option of the server's socket for `client`; the server runs in this process.
int server_socket_option(const Connection& client, int option) {
  for (int descriptor = 3; descriptor < 1024; ++descriptor) {
    SocketAddress peer;
    peer.size = sizeof peer.storage;
    if (getpeername(descriptor, reinterpret_cast<sockaddr*>(&peer.storage), &peer.size) != 0) continue;
    if (to_address(peer) != client.local()) continue;
    int value = 0;
    socklen_t size = sizeof value;
    if (getsockopt(descriptor, SOL_SOCKET, option, &value, &size) == 0) return value;
  }
  return -1;
}

TEST(SocketNetwork, connections_inherit_the_listeners_buffer_sizes) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    std::vector<ConnectionPtr> accepted;
    Signal on_accept;
    auto listener = *environment.network().listen(any_port,
                                                  [&](ConnectionPtr connection) {
                                                    accepted.push_back(std::move(connection));
                                                    on_accept.notify_all();
                                                  },
                                                  {.send_buffer_bytes = 50'000, .receive_buffer_bytes = 30'000});
    const ConnectionPtr client = *co_await environment.network().connect(listener->address(), 5000);
    while (accepted.empty()) co_await on_accept.wait();
    EXPECT_EQ(server_socket_option(*client, SO_SNDBUF), 2 * 50'000)
        << "the kernel doubles the size to allow for its own overhead";
    EXPECT_EQ(server_socket_option(*client, SO_RCVBUF), 2 * 30'000);
    accepted.clear();
  });
}

TEST(SocketNetwork, spreads_connections_over_the_shards) {
  run_in_environment(4, [](Environment& environment) -> task<void> {
    struct Counts {
      std::atomic<int> per_shard[4];
    } counts;
    auto listener =
        *environment.network().listen(any_port, [&](ConnectionPtr) { ++counts.per_shard[Shard::current().index()]; });
    std::vector<ConnectionPtr> connections;
    for (int i = 0; i < 40; ++i)
      connections.push_back(*co_await environment.network().connect(listener->address(), 5000));
    for (const ConnectionPtr& connection : connections) {
      std::byte single_byte[1];
      EXPECT_EQ(*co_await connection->read(single_byte), 0u);  // the server closes each connection immediately
    }
    for (const auto& count : counts.per_shard) EXPECT_EQ(count, 10);
  });
}

// Reads a byte at a time until `timer_fired` is set or the stream ends; returns the number of reads. The data is always
// available.
task<size_t> read_bytewise(Connection& connection, const bool& timer_fired) {
  size_t count = 0;
  std::byte single_byte[1];
  while (!timer_fired) {
    const auto n = co_await connection.read(single_byte);
    if (!n || *n == 0) break;
    ++count;
  }
  co_return count;
}

task<void> write_and_close(Connection& connection, std::string text) {
  io_result<> outcome;
  co_await write_text(connection, std::move(text), outcome);
  connection.close();
}

TEST(Socket, a_reader_that_always_has_data_lets_other_tasks_run) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    ConnectionPair pair = co_await connect_pair(environment);
    const std::string text = pattern(200'000);
    Scope scope;
    scope.spawn(write_and_close(*pair.client, text));
    bool timer_fired = false;
    Shard::current().call_at(Shard::current().now_us() + 1, [&] { timer_fired = true; });
    const size_t count = co_await read_bytewise(*pair.server, timer_fired);
    EXPECT_TRUE(timer_fired);
    EXPECT_LT(count, text.size());
    pair.server->close();
    co_await scope.join();
  });
}

task<void> echo(ConnectionPtr connection, std::atomic<int>& open) {
  Bytes buffer(4096);
  while (true) {
    const auto n = co_await connection->read(buffer);
    if (!n || *n == 0) break;
    const OutputPart parts[] = {{.bytes = ByteView(buffer).first(*n)}};
    if (!co_await connection->write(parts)) break;
  }
  connection.reset();
  --open;
}
task<void> run_echo_client(Environment& environment, Address server, int rounds) {
  const auto connection = *co_await environment.network().connect(server, 5000);
  for (int i = 0; i < rounds; ++i) {
    const std::string text = pattern(100 + static_cast<size_t>(i) * 37 % 3000);
    io_result<> outcome;
    co_await write_text(*connection, text, outcome);
    EXPECT_TRUE(co_await read_exactly(*connection, text.size()) == text);
  }
}
task<void> run_echo_clients(Environment& environment, Address server) {
  Scope scope;
  for (int i = 0; i < 5; ++i) scope.spawn(run_echo_client(environment, server, 100));
  co_await scope.join();
}

// Each shard connects to an echo server on all shards, to give ThreadSanitizer something to check.
TEST(SocketNetwork, echoes_concurrently_across_four_shards) {
  run_in_environment(4, [](Environment& environment) -> task<void> {
    std::atomic<int> open{0};
    std::vector<std::unique_ptr<Scope>> scopes(4);
    for (auto& scope : scopes) scope = std::make_unique<Scope>();
    auto listener = *environment.network().listen(any_port, [&](ConnectionPtr connection) {
      ++open;
      scopes[static_cast<size_t>(Shard::current().index())]->spawn(echo(std::move(connection), open));
    });
    const Address address = listener->address();
    Scope clients;
    for (Shard* shard : environment.shards())
      clients.spawn(call_on(*shard, [&] { return run_echo_clients(environment, address); }));
    co_await clients.join();
    listener->close();
    for (size_t i = 0; i < 4; ++i) co_await call_on(*environment.shards()[i], [&] { return scopes[i]->join(); });
    EXPECT_EQ(open, 0);
  });
}

// Returns the highest open file descriptor. This includes the descriptor that the directory listing itself uses, which
// has the lowest free number.
int highest_descriptor() {
  int highest = -1;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd"))
    highest = std::max(highest, std::stoi(entry.path().filename().string()));
  return highest;
}

TEST(SocketNetwork, new_connections_wait_while_no_descriptor_is_free) {
  run_in_environment(1, [](Environment& environment) -> task<void> {
    TestListener accepted(environment);
    rlimit before{};
    getrlimit(RLIMIT_NOFILE, &before);
    // Fill all gaps in the descriptor table and lower the limit, so that the client's socket takes the last free
    // descriptor.
    std::vector<Descriptor> fillers;
    do fillers.emplace_back(open("/dev/null", O_RDONLY));
    while (fillers.back().get() + 1 < highest_descriptor());
    rlimit low_limit = before;
    low_limit.rlim_cur = static_cast<rlim_t>(fillers.back().get()) + 2;
    setrlimit(RLIMIT_NOFILE, &low_limit);
    auto client = co_await environment.network().connect(accepted.listener->address(), 5000);
    if (!client) {
      setrlimit(RLIMIT_NOFILE, &before);
      ADD_FAILURE() << "cannot connect";
      co_return;
    }
    co_await sleep_ms(20);
    EXPECT_TRUE(accepted.connections.empty());
    setrlimit(RLIMIT_NOFILE, &before);
    const ConnectionPtr server = co_await accepted.next();
    EXPECT_TRUE(server != nullptr);
  });
}

}  // namespace
}  // namespace moldau::runtime::real
