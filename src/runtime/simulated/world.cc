#include "runtime/simulated/world.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/crc32c.h"
#include "base/work_meter.h"
#include "runtime/simulated/simulated_environment.h"

namespace moldau::runtime::simulated {

namespace {

// Killed processes. Their objects may be in any state, so they are never destroyed.
std::vector<std::unique_ptr<SimulatedEnvironment>>& killed_environments() {
  static auto* const environments = new std::vector<std::unique_ptr<SimulatedEnvironment>>;
  return *environments;
}

}  // namespace

World::World(uint64_t seed) : seed_(seed), random_(seed), trace_hash_(Random::mix(seed)), wire_(*this) {}

World::~World() {
  for (auto& [incarnation, environment] : running_) {
    if (environment->has_ended())
      environment.reset();
    else
      killed_environments().push_back(std::move(environment));
  }
}

Node& World::add_node(std::string host, int shards) {
  MOLDAU_ASSERT_MSG(node_of(host) == nullptr, "duplicate node address");
  nodes_.push_back(std::unique_ptr<Node>(new Node(std::move(host), shards)));
  return *nodes_.back();
}

Node* World::node_of(std::string_view host) const {
  for (const auto& node : nodes_)
    if (node->host == host) return node.get();
  return nullptr;
}

SimulatedEnvironment* World::environment_of(uint64_t incarnation) const {
  const auto found = running_.find(incarnation);
  return found == running_.end() ? nullptr : found->second.get();
}

void World::boot(Node& node, Main main) {
  MOLDAU_ASSERT_MSG(!node.is_running(), "the node is already running");
  const uint64_t incarnation = next_incarnation_++;
  ++node.boots_;
  trace("boot", node.host, incarnation);
  auto environment = std::make_unique<SimulatedEnvironment>(*this, node, incarnation, node.shard_count,
                                                            Random::mix(seed_ ^ Random::mix(incarnation)));
  node.environment_ = environment.get();
  environment->start(std::move(main));
  running_[incarnation] = std::move(environment);
}

void World::terminate_process(Node& node) {
  SimulatedEnvironment* const environment = std::exchange(node.environment_, nullptr);
  MOLDAU_ASSERT_MSG(environment != nullptr, "the node is not running");
  MOLDAU_ASSERT_MSG(Shard::current_or_null() == nullptr, "a node can be terminated only from outside all shards");
  const uint64_t incarnation = environment->incarnation();
  wire_.on_process_exit(incarnation);
  killed_environments().push_back(std::move(running_[incarnation]));
  running_.erase(incarnation);
}

void World::crash(Node& node) {
  trace("crash", node.host);
  terminate_process(node);
  node.disk.crash(random_);
  node.powered_on_at_us_ = now_us_;
}

void World::kill(Node& node) {
  trace("kill", node.host);
  terminate_process(node);
  node.disk.on_process_exit();
}

void World::replace_disk(Node& node) {
  if (node.is_running()) crash(node);
  trace("replace disk", node.host);
  node.disk = Disk();
}

void World::pause(Node& node, int64_t duration_us) {
  MOLDAU_ASSERT(node.is_running());
  trace("pause", node.host, static_cast<uint64_t>(duration_us));
  node.environment_->paused_until_us = now_us_ + duration_us;
}

void World::trace(std::string_view event, std::string_view subject, uint64_t a, uint64_t b) {
  ++events_;
  const auto hash_combine = [this](uint64_t value) {
    trace_hash_ = Random::mix(trace_hash_ ^ value) + 0x9E3779B97F4A7C15ULL;
  };
  hash_combine(static_cast<uint64_t>(now_us_));
  hash_combine(static_cast<uint64_t>(crc32c(as_bytes(event))) << 32 | crc32c(as_bytes(subject)));
  hash_combine(a);
  hash_combine(b);
  if (trace_sink_) trace_sink_(fmt::format("{:>12} {} {} {:x} {:x}", now_us_, event, subject, a, b));
}

void World::schedule(int64_t delay_us, uint64_t incarnation, Job job) {
  queue_.push_back({now_us_ + std::max<int64_t>(delay_us, 0), next_sequence_++, incarnation, std::move(job)});
  std::push_heap(queue_.begin(), queue_.end(), is_later);
}

bool World::step() {
  if (run_due_event()) return true;
  if (run_one_shard()) return true;
  return advance_time();
}

bool World::run_due_event() {
  if (queue_.empty() || queue_.front().at_us > now_us_) return false;
  std::pop_heap(queue_.begin(), queue_.end(), is_later);
  Event event = std::move(queue_.back());
  queue_.pop_back();
  if (event.incarnation == 0 || environment_of(event.incarnation) != nullptr) event.job();
  return true;
}

bool World::run_one_shard() {
  std::vector<std::pair<SimulatedEnvironment*, SimulatedShard*>> runnable;
  for (const auto& [incarnation, environment] : running_) {
    if (environment->paused_until_us > now_us_) continue;
    for (const auto& shard : environment->simulated_shards())
      if (shard->has_ready() || shard->next_deadline_us() <= now_us_)
        runnable.emplace_back(environment.get(), shard.get());
  }
  if (runnable.empty()) return false;
  const auto [environment, shard] = runnable[random_.below(runnable.size())];
  trace("turn", environment->node().host, static_cast<uint64_t>(shard->index()));
  current_node_ = &environment->node();
  work_steps = 0;
  shard->run_iteration();
  uint64_t& longest = environment->node().longest_iterations[shard->index()];
  longest = std::max(longest, work_steps);
  current_node_ = nullptr;
  // Each iteration takes some simulated time. Otherwise time would never advance while code yields in a loop.
  now_us_ += random_.between(1, 8);
  if (environment->has_ended()) {
    trace("end", environment->node().host);
    environment->node().environment_ended();
    environment->node().disk.on_process_exit();
    wire_.on_process_exit(environment->incarnation());
    running_.erase(environment->incarnation());
  }
  return true;
}

bool World::advance_time() {
  int64_t next_us = queue_.empty() ? INT64_MAX : queue_.front().at_us;
  for (const auto& [incarnation, environment] : running_) {
    for (const auto& shard : environment->simulated_shards()) {
      const int64_t due_us = shard->has_ready() ? now_us_ : shard->next_deadline_us();
      if (due_us != INT64_MAX) next_us = std::min(next_us, std::max(due_us, environment->paused_until_us));
    }
  }
  if (next_us == INT64_MAX) return false;
  now_us_ = std::max(now_us_, next_us);
  return true;
}

bool World::run_until(const std::function<bool()>& done, int64_t limit_us) {
  const int64_t end_us = now_us_ + limit_us;
  while (!done()) {
    if (now_us_ > end_us || !step()) return false;
  }
  return true;
}

void World::run_for(int64_t duration_us) {
  bool elapsed = false;
  after(duration_us, [&elapsed] { elapsed = true; });
  while (!elapsed && step()) {
  }
}

}  // namespace moldau::runtime::simulated
