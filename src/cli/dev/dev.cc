// `moldau dev`: a throwaway cluster for test suites, on free ports, with its data in memory. This process supervises
// one child for each node, and exits when its parent process does.
#include <arpa/inet.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <spawn.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/json/object.hpp>
#include <csignal>
#include <cstdio>

#include "base/text.h"
#include "cli/commands.h"
#include "cli/dev/dev_cluster.h"
#include "cli/dev/dev_node.h"
#include "cli/session.h"
#include "client/admin/topics.h"
#include "protocol/messages/metadata_request.h"

namespace moldau::cli {

namespace {

namespace fs = std::filesystem;

struct DevOptions {
  int32_t port = 0;
  int32_t nodes = 1;
  bool has_console = false;
  std::vector<std::string> topics;
  std::vector<std::string> overrides;
  std::string node_directory;  // set in a child
  int32_t node_id = 0;
};

// Whether the original parent has already exited and this process was reparented. A process starts in its parent's
// session and can leave that session only by becoming a session leader. So if this process is not a session leader and
// `parent` is in a different session, `parent` is not the original parent.
bool is_orphaned(pid_t parent) {
  const pid_t session = getsid(0);
  const pid_t parent_session = getsid(parent);
  return parent > 0 && parent_session >= 0 && session != getpid() && session != parent_session;
}

// Binds a loopback port until this process exits, without listening. A node can listen there, even after a restart, but
// nobody else is given the port. Returns 0 if it is taken.
uint16_t reserve_port(int32_t port) {
  const int socket_file = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in address{
      .sin_family = AF_INET, .sin_port = htons(static_cast<uint16_t>(port)), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  socklen_t size = sizeof address;
  const int yes = 1;
  const bool is_bound = setsockopt(socket_file, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes) == 0 &&
                        bind(socket_file, reinterpret_cast<sockaddr*>(&address), size) == 0 &&
                        getsockname(socket_file, reinterpret_cast<sockaddr*>(&address), &size) == 0;
  return is_bound ? ntohs(address.sin_port) : 0;
}

result<std::vector<client::NewTopic>, std::string> parse_dev_topics(const std::vector<std::string>& texts) {
  std::vector<client::NewTopic> topics;
  for (const std::string& text : texts) {
    const size_t colon = text.find(':');
    const auto partitions = colon == std::string::npos
                                ? std::optional(-1)
                                : parse_number<int32_t>(std::string_view(text).substr(colon + 1), 1);
    if (!partitions)
      return fail(fmt::format("'{}' is not a topic and its number of partitions, such as orders:6", text));
    topics.push_back({.name = text.substr(0, colon), .partitions = *partitions});
  }
  return topics;
}

// The settings of each node.
result<std::vector<ConfigSource>, std::string> configure_dev_nodes(const DevOptions& options,
                                                                   const fs::path& directory) {
  constexpr std::string_view per_node[] = {"node.id",
                                           "broker.id",
                                           "process.roles",
                                           "listeners",
                                           "advertised.listeners",
                                           "log.dirs",
                                           "log.dir",
                                           "metadata.log.dir",
                                           "controller.quorum.voters",
                                           "controller.quorum.bootstrap.servers",
                                           "controller.listener.names"};
  for (const std::string& text : options.overrides)
    if (const std::string_view key = trimmed(std::string_view(text).substr(0, text.find('=')));
        options.nodes > 1 && std::ranges::find(per_node, key) != std::end(per_node))
      return fail(fmt::format("{} cannot be overridden with --nodes, which sets it for each node", key));
    else if (key == "listeners" && options.port != 0)
      return fail(std::string("--port would have no effect, because listeners is overridden"));
  if (options.port + options.nodes - 1 > UINT16_MAX)
    return fail(std::string("--port leaves no room for the ports of the other nodes"));
  const int32_t voter_count = std::min(options.nodes, 3);
  std::vector<std::string> controllers;
  std::vector<std::string> voters;
  for (int32_t id = 1; id <= voter_count && options.nodes > 1; ++id) {
    controllers.push_back(fmt::format("127.0.0.1:{}", reserve_port(0)));
    voters.push_back(fmt::format("{}@{}", id, controllers.back()));
  }
  std::vector<ConfigSource> sources;
  for (int32_t id = 1; id <= options.nodes; ++id) {
    const int32_t port = options.port == 0 ? reserve_port(0) : options.port + id - 1;
    const bool is_voter = id <= std::ssize(controllers);
    std::vector<std::string>& settings = sources.emplace_back().overrides;
    settings = {fmt::format("listeners=PLAINTEXT://127.0.0.1:{}{}", port,
                            is_voter ? ",CONTROLLER://" + controllers[static_cast<size_t>(id - 1)] : ""),
                fmt::format("log.dirs={}/node-{}", directory.string(), id),
                options.has_console && id == 1 ? fmt::format("moldau.http.listener=127.0.0.1:{}", reserve_port(0))
                                               : "moldau.http.listener=",
                "moldau.shards=1",
                "offsets.topic.num.partitions=1",
                "transaction.state.log.num.partitions=1",
                "group.initial.rebalance.delay.ms=0"};
    if (options.nodes > 1) {
      settings.insert(
          settings.end(),
          {fmt::format("node.id={}", id), is_voter ? "process.roles=broker,controller" : "process.roles=broker",
           "controller.listener.names=CONTROLLER", fmt::format("controller.quorum.voters={}", fmt::join(voters, ",")),
           "share.coordinator.state.topic.num.partitions=1",
           // A test should not wait long for a failover, and a moved leader must stay.
           "broker.heartbeat.interval.ms=500", "broker.session.timeout.ms=3000", "auto.leader.rebalance.enable=false"});
      for (const char* key :
           {"default.replication.factor", "offsets.topic.replication.factor",
            "transaction.state.log.replication.factor", "share.coordinator.state.topic.replication.factor"})
        settings.push_back(fmt::format("{}={}", key, voter_count));
      for (const char* key :
           {"min.insync.replicas", "transaction.state.log.min.isr", "share.coordinator.state.topic.min.isr"})
        settings.push_back(fmt::format("{}={}", key, voter_count - 1));
    }
    settings.insert(settings.end(), options.overrides.begin(), options.overrides.end());
    if (id > 1) settings.emplace_back("moldau.http.listener=");
  }
  return sources;
}

class DevSupervisor {
 public:
  DevSupervisor(DevCluster& cluster, fs::path directory, std::vector<ConfigSource> sources, pid_t parent)
      : cluster_(cluster),
        directory_(std::move(directory)),
        sources_(std::move(sources)),
        parent_(parent),
        children_(sources_.size(), -1) {
    sigemptyset(&signals_);
    for (const int signal : {SIGTERM, SIGINT, SIGHUP}) sigaddset(&signals_, signal);
    sigprocmask(SIG_BLOCK, &signals_, nullptr);
  }

  // Only a single node can have been given a log.dirs that outlives it.
  ~DevSupervisor() {
    for (const pid_t child : children_)
      if (child > 0) kill(child, children_.size() == 1 ? SIGTERM : SIGKILL);
    for (const pid_t child : children_)
      if (child > 0) waitpid(child, nullptr, 0);
  }

  // These return the exit code if the cluster is to end.
  std::optional<ExitCode> run_until_ready() {
    const auto is_ready = [](const DevNode& node) { return node.state == DevNode::State::ready; };
    while (std::ranges::count_if(cluster_.nodes, is_ready) < cluster_.node_count)
      if (const auto exit_code = step(1)) return exit_code;
    return std::nullopt;
  }
  std::optional<ExitCode> step(int64_t wait_ms) {
    for (size_t index = 0; index < children_.size(); ++index)
      if (!reconcile(index)) return ExitCode::failed;
    const timespec wait{.tv_nsec = wait_ms * 1'000'000};
    return sigtimedwait(&signals_, nullptr, &wait) > 0 || getppid() != parent_ ? std::optional(ExitCode::ok)
                                                                               : std::nullopt;
  }

 private:
  // Returns false if the node has ended by itself.
  bool reconcile(size_t index) {
    DevNode& node = cluster_.nodes[index];
    pid_t& child = children_[index];
    const DevNode::TargetState target = node.target;
    if (child > 0 && waitpid(child, nullptr, WNOHANG) == child) {
      child = -1;
      node.state = DevNode::State::down;
      if (!signaled_.erase(index)) {
        if (children_.size() > 1) fmt::print(stderr, "moldau: node {} has ended, and so does the cluster\n", index + 1);
        return false;
      }
    }
    if (child < 0) return target != DevNode::TargetState::running || spawn(index);
    if (target != DevNode::TargetState::running &&
        (signaled_.insert(index).second || target == DevNode::TargetState::killed))
      kill(child, target == DevNode::TargetState::killed ? SIGKILL : SIGTERM);
    return true;
  }

  bool spawn(size_t index) {
    std::vector<std::string> words{"moldau",   "dev",       "--node-directory",
                                   directory_, "--node-id", std::to_string(index + 1)};
    for (const std::string& setting : sources_[index].overrides) words.insert(words.end(), {"--override", setting});
    std::vector<char*> argv;
    for (std::string& word : words) argv.push_back(word.data());
    argv.push_back(nullptr);
    // In a process group of its own, so that Ctrl-C reaches only the supervisor.
    posix_spawnattr_t attributes;
    posix_spawnattr_init(&attributes);
    sigset_t none;
    sigemptyset(&none);
    posix_spawnattr_setsigmask(&attributes, &none);
    posix_spawnattr_setflags(&attributes, POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETPGROUP);
    cluster_.nodes[index].state = DevNode::State::starting;
    const int error = posix_spawn(&children_[index], "/proc/self/exe", nullptr, &attributes, argv.data(), environ);
    posix_spawnattr_destroy(&attributes);
    if (error != 0) fmt::print(stderr, "moldau: cannot start a node: {}\n", std::strerror(error));
    return error == 0;
  }

  DevCluster& cluster_;
  fs::path directory_;
  std::vector<ConfigSource> sources_;
  pid_t parent_;
  std::vector<pid_t> children_;  // -1 while a node is down
  std::set<size_t> signaled_;
  sigset_t signals_{};
};

// Returns once the broker knows all nodes, and a leader for each partition of the topics.
task<client::client_result<>> await_dev_metadata(client::Cluster& cluster, client::BrokerPtr broker,
                                                 std::span<const client::NewTopic> topics, int32_t node_count) {
  protocol::MetadataRequest request;
  request.allow_auto_topic_creation = false;
  request.topics.emplace();
  for (const client::NewTopic& topic : topics) request.topics->emplace_back().name = topic.name;
  const auto is_served = [](const auto& topic) {
    return !topic.partitions.empty() &&
           std::ranges::all_of(topic.partitions, [](const auto& partition) { return partition.leader_id >= 0; });
  };
  for (const int64_t deadline_us = cluster.retry_deadline_us(); runtime::Shard::current().now_us() < deadline_us;) {
    MOLDAU_CO_TRY(const auto response, co_await broker->call<protocol::MetadataResponse>(request));
    if (std::ssize(response.message.brokers) == node_count && std::ranges::all_of(response.message.topics, is_served))
      co_return client::client_result<>{};
    co_await runtime::sleep_ms(2);
  }
  co_return fail(client::Error{.kind = client::Error::Kind::timed_out,
                               .message = "the nodes have not learned of each other and of the topics in time"});
}

// A client may ask any node, so all must know the topics.
task<client::client_result<>> create_dev_topics(client::Cluster& cluster, const std::vector<client::NewTopic>& topics,
                                                int32_t node_count) {
  MOLDAU_CO_TRY(const client::BrokerPtr first, co_await cluster.any_broker());
  MOLDAU_CO_CHECK(co_await await_dev_metadata(cluster, first, {}, node_count));
  for (const client::NewTopic& topic : topics) MOLDAU_CO_CHECK(co_await client::create_topic(cluster, topic));
  MOLDAU_CO_TRY(const auto metadata, co_await cluster.metadata(std::vector<std::string>()));
  for (const auto& node : metadata.brokers) {
    MOLDAU_CO_TRY(const client::BrokerPtr broker, co_await cluster.broker(node.node_id));
    MOLDAU_CO_CHECK(co_await await_dev_metadata(cluster, broker, topics, node_count));
  }
  co_return client::client_result<>{};
}

task<ExitCode> prepare_dev_cluster(const Context& context, const std::vector<client::NewTopic>& topics,
                                   int32_t node_count, client::Cluster& cluster) {
  const auto created = co_await create_dev_topics(cluster, topics, node_count);
  co_return created ? ExitCode::ok : fail_with(context, created.error());
}

ExitCode supervise_dev(Context context, const DevOptions& options, const fs::path& directory, pid_t parent) {
  const auto topics = parse_dev_topics(options.topics);
  auto sources = configure_dev_nodes(options, directory);
  if (!topics || !sources) {
    print_error(context, topics ? sources.error() : topics.error(), "See moldau dev --help");
    return ExitCode::usage;
  }
  sources->front().strict = true;
  const auto config = load_config(sources->front());
  DevCluster* cluster = DevCluster::open(directory);
  if (!config || cluster == nullptr) return ExitCode::usage;
  for (const std::string& warning : config->warnings) warn(context, warning);
  const metadata::MoldauConfig& extensions = config->node.extensions;
  if (options.has_console && extensions.http_port.value_or(0) == 0) {
    print_error(context, "--console needs the HTTP listener, with a port",
                "Leave out the override of moldau.http.listener");
    return ExitCode::usage;
  }
  cluster->supervisor_pid = getpid();
  cluster->node_count = options.nodes;
  DevSupervisor supervisor(*cluster, directory, *std::move(sources), parent);
  if (const auto exit_code = supervisor.run_until_ready()) return *exit_code;
  context.bootstrap = cluster->bootstrap_servers();
  if (options.nodes > 1 || !topics->empty()) {
    const ExitCode prepared = run_with_cluster(
        context, [&](client::Cluster& client) { return prepare_dev_cluster(context, *topics, options.nodes, client); });
    if (prepared != ExitCode::ok) return prepared;
  }
  const std::string console =
      options.has_console ? fmt::format("http://{}:{}", extensions.http_host, *extensions.http_port) : "";
  if (context.is_json)
    print_json(boost::json::object{{"bootstrap", context.bootstrap},
                                   {"console", options.has_console ? boost::json::value(console) : nullptr}});
  else
    fmt::print("{}\n{}{}", context.bootstrap, console, options.has_console ? "\n" : "");
  std::fflush(stdout);
  while (true)
    if (const auto exit_code = supervisor.step(20)) return *exit_code;
}

ExitCode run_dev(const DevOptions& options, bool is_json) {
  if (options.node_id > 0)
    return run_dev_node(options.node_directory, options.node_id, {.overrides = options.overrides});
  const pid_t parent = getppid();
  if (is_orphaned(parent)) {
    fmt::print(stderr, "moldau: the parent process has already exited; not starting the broker\n");
    return ExitCode::failed;
  }
  const auto directory = DevCluster::create_directory();
  if (!directory) {
    fmt::print(stderr, "moldau: {}\n", directory.error());
    return ExitCode::failed;
  }
  Context context;  // the user's profile is for another cluster
  context.is_json = is_json;
  const ExitCode exit_code = supervise_dev(context, options, *directory, parent);
  std::error_code ignored;
  fs::remove_all(*directory, ignored);
  return exit_code;
}

}  // namespace

void add_dev(Command app, Context& context) {
  const auto options = std::make_shared<DevOptions>();
  Command command = app.add_command(
      "dev",
      "Run a throwaway cluster for tests: prints its address, keeps its data in memory, exits with its parent process");
  command.add_option("--nodes N", options->nodes, "Number of nodes; topics get up to three replicas")
      .between(1, DevCluster::max_nodes)
      .show_default();
  command.add_option("--topic NAME[:PARTITIONS]", options->topics,
                     "Create this topic first, such as orders:6; may be repeated");
  command.add_flag("--console", options->has_console,
                   "Serve the console, /metrics and /ready, and print their address on a second line");
  command.add_option("--port PORT", options->port, "Listener port of the first node (default: any free ports)")
      .between(0, 65535);
  command.add_option("--override KEY=VALUE", options->overrides, "Override a node setting, KEY=VALUE; may be repeated");
  command.add_option("--node-directory", options->node_directory, "");  // for the child processes
  command.add_option("--node-id", options->node_id, "").between(0, DevCluster::max_nodes);
  command.set_handler([options, &context] { return run_dev(*options, context.is_json); });
}

}  // namespace moldau::cli
